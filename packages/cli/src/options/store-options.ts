/** The flags for erasure coding in `bucket create` and `bucket set`, and how these settings are shown. */
import type { BucketInfo, BucketStoreChange, OperationOptions, QuorumFs } from "@quorumfs/client";
import { invalidArgument, parseDuration, parseScheme, schemeName } from "@quorumfs/core";
import { afterText } from "@quorumfs/diagnostics";

const text = { type: "string", requiresArg: true } as const;

export const storeOptions = {
  store: {
    ...text,
    describe:
      "How large files are stored: data and parity shards (4+2, 2+1), copies (2x), or default for the cluster's",
  },
  after: {
    ...text,
    describe: "How long new files remain N copies before they are converted; default: 1h, or 0s with a default scheme",
  },
  class: {
    ...text,
    array: true,
    describe:
      "Store an S3 storage class differently, as STANDARD_IA=8+3, or remove it with STANDARD_IA=none; repeatable",
  },
  yes: {
    alias: "y",
    type: "boolean",
    default: false,
    describe: "Do not ask before existing files are converted; required for that without a terminal",
  },
} as const;

/** @returns undefined if none of the flags is given @throws QuorumError `invalid_argument` */
export function storeChangeOf(values: {
  readonly store?: string | undefined;
  readonly after?: string | undefined;
  readonly class?: readonly string[] | undefined;
}): BucketStoreChange | undefined {
  const { store, after, class: classes } = values;
  if ((store ?? after ?? classes) === undefined) return undefined;
  return {
    ...(store !== undefined && { scheme: normalizeScheme(store) }),
    ...(after !== undefined && { afterMs: Math.round(parseDuration(after)) }),
    ...(classes && { classes: Object.fromEntries(classes.map(parseClass)) }),
  };
}

function parseClass(pair: string): [name: string, scheme: string | null] {
  const [, name, scheme] = /^([^=]+)=(.+)$/.exec(pair) ?? [];
  if (name && scheme) return [name, scheme === "none" ? null : normalizeScheme(scheme)];
  throw invalidArgument(`write --class as NAME=SCHEME, such as STANDARD_IA=4+2, got ${JSON.stringify(pair)}`);
}

function normalizeScheme(scheme: string): string {
  return scheme === "default" ? scheme : schemeName(parseScheme(scheme));
}

/** Replaces `default` by the cluster's default scheme, if it has one, so that the change compares with a bucket. */
export async function withDefaultScheme<Change extends BucketStoreChange>(
  cluster: QuorumFs,
  change: Change,
  options: OperationOptions,
): Promise<Change> {
  const { scheme, classes } = change;
  if (![scheme, ...Object.values(classes ?? {})].includes("default")) return change;
  const { defaultScheme = "default" } = await cluster.status(options);
  const named = (text: string | null) => (text === "default" ? defaultScheme : text);
  return {
    ...change,
    ...(scheme && { scheme: named(scheme) }),
    ...(classes && { classes: Object.fromEntries(Object.entries(classes).map(([name, text]) => [name, named(text)])) }),
  };
}

/** Whether the change would give any file another scheme. */
export function convertsFiles({ store }: BucketInfo, { scheme, classes = {} }: BucketStoreChange): boolean {
  if (scheme !== undefined && scheme !== (store?.scheme ?? "default")) return true;
  return Object.entries(classes).some(([name, classScheme]) => classScheme !== (store?.classes[name] ?? null));
}

/** `4+2`, `default, STANDARD_IA=8+3`. */
export function storeText({ store }: BucketInfo): string {
  return [store?.scheme ?? "default", ...Object.entries(store?.classes ?? {}).map((pair) => pair.join("="))].join(", ");
}

export function storeFacts(bucket: BucketInfo): [label: string, value: string][] {
  const { store } = bucket;
  return store ? [["store", `${storeText(bucket)}; ${afterText(store.afterMs)}`]] : [];
}
