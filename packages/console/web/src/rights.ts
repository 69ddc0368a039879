/**
 * The rights of the logged-in access key. The page uses them to hide controls; the cluster enforces them.
 * Without TLS there is no key, and everything is allowed.
 */
import type { AccessRule } from "../../src/api/index.js";
import { linkTo } from "./router.js";
import { ownKey } from "./store.js";

export type Right = AccessRule["rights"][number];

/** The rights that `all` stands for. */
export const bucketRights = ["read", "write", "delete", "list", "admin", "purge"] as const satisfies readonly Right[];

/** The real bucket of each snapshot that has been opened, by the name that the snapshot is read as. */
export const snapshotSources = new Map<string, string>();

/** @param target omit `path` to ask about the whole bucket */
export function may(rights: Right | readonly Right[], target: { bucket: string; path?: string }): boolean {
  const source = snapshotSources.get(target.bucket);
  if (source && [rights].flat().some((right) => right !== "read" && right !== "list")) return false;
  const [bucket, path] = [source ?? target.bucket, target.path ?? ""];
  const rules = ownKey()?.rules.filter((rule) => [bucket, "*"].includes(rule.bucket) && path.startsWith(rule.prefix));
  return [rights].flat().every((right) => rules?.some((rule) => rule.rights.includes(right)) ?? true);
}

/** Also true if the key may write only some names in the folder, such as those that begin with `ci-`. */
export function mayWriteIn({ bucket, prefix }: { bucket: string; prefix: string }): boolean {
  const rulePrefixes = (ownKey()?.rules ?? [])
    .map((rule) => rule.prefix)
    .filter((path) => path.replace(/[^/]*$/, "") === prefix);
  return [prefix, ...rulePrefixes].some((path) => may("write", { bucket, path }));
}

export function mayInCluster(right: "observe" | "operate"): boolean {
  return ownKey()?.rules.some(({ rights }) => rights.includes(right) || rights.includes("operate")) ?? true;
}

export function mayCreateBuckets(): boolean {
  return ownKey()?.rules.some(({ rights }) => rights.includes("admin")) ?? true;
}

/** The folder to open for a bucket: the deepest one that contains everything that the key may list there. */
export function homeFolder(bucket: string, readAs = bucket): string {
  const rules = ownKey()?.rules.filter((rule) => [bucket, "*"].includes(rule.bucket) && rule.rights.includes("list"));
  const folders = (rules?.[0]?.prefix ?? "").split("/").slice(0, -1);
  while (folders.length > 0 && !rules?.every(({ prefix }) => prefix.startsWith(`${folders.join("/")}/`))) folders.pop();
  return linkTo("files", readAs, ...folders, "");
}

/** The first page after logging in: the overview, or for a key that has only rights to files, those files. */
export function homePage(): string {
  if (mayInCluster("observe")) return linkTo("overview");
  const [firstBucket = "*", ...otherBuckets] = new Set(ownKey()?.rules.map(({ bucket }) => bucket));
  return firstBucket === "*" || otherBuckets.length > 0 ? linkTo("files") : homeFolder(firstBucket);
}
