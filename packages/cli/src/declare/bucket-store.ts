/**
 * A bucket's erasure coding, as declared by its `store` field in a file for `quorumfs apply`. The field is either a
 * scheme such as `4+2`, or a map of `scheme`, `after` (the delay before new files are coded) and `classes` (a scheme
 * for each storage class).
 */
import { isDeepStrictEqual } from "node:util";
import type { BucketStoreChange, BucketStoreInfo } from "@quorumfs/client";
import { parseDuration, parseScheme, schemeName } from "@quorumfs/core";
import type { Entry } from "./entry.js";

export type DeclaredStore = Partial<BucketStoreInfo>;

/** @throws QuorumError `invalid_argument` */
export function readStore(entry: Entry): DeclaredStore {
  if (!entry.isMap) return { scheme: readScheme(entry) };
  const { scheme, after, classes } = entry.fields(["scheme", "after", "classes"]);
  return {
    ...(scheme && { scheme: readScheme(scheme) }),
    ...(after && { afterMs: after.check(() => parseDuration(after.word())) }),
    ...(classes && {
      classes: Object.fromEntries(classes.entries().map(([name, schemeEntry]) => [name, readScheme(schemeEntry)])),
    }),
  };
}

function readScheme(entry: Entry): string {
  return entry.word() === "default" ? "default" : entry.check(() => schemeName(parseScheme(entry.word())));
}

/** Undefined if the bucket already matches. Declared classes replace all of the bucket's classes. */
export function storeChange(
  declared: DeclaredStore,
  current: DeclaredStore = { scheme: "default", classes: {} },
): BucketStoreChange | undefined {
  if (isDeepStrictEqual({ ...current, ...declared }, current)) return undefined;
  const removedClasses = Object.fromEntries(Object.keys(current.classes ?? {}).map((name) => [name, null]));
  return { ...declared, ...(declared.classes && { classes: { ...removedClasses, ...declared.classes } }) };
}

/** The inverse of {@link readStore}. The cluster's default is not named, or applying the file would undo a later one. */
export function declaredStore(
  { scheme, afterMs, classes }: BucketStoreInfo,
  defaultScheme: string | undefined,
): object {
  const declared = (text: string) => (text === defaultScheme ? "default" : text);
  const pairs = Object.entries(classes).map(([name, text]) => [name, declared(text)] as const);
  return {
    scheme: declared(scheme),
    after: exactDuration(afterMs),
    ...(pairs.length > 0 && { classes: Object.fromEntries(pairs) }),
  };
}

/** Formats a duration without rounding, in the largest unit that divides it. */
export function exactDuration(ms: number): string {
  const unit = ["d", "h", "min", "s"].find((candidate) => ms % parseDuration(`1${candidate}`) === 0) ?? "ms";
  return `${ms / parseDuration(`1${unit}`)}${unit}`;
}
