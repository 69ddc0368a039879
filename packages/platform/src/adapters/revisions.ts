/**
 * The revisions by which a change says what its author has seen. Each is a digest of the thing itself, so nothing is
 * stored for it, and whoever has read the thing can compute it. It leaves out what changes by itself, such as last use.
 */
import { hash } from "node:crypto";
import type { RoleTrust } from "@quorumfs/core";

/** Milliseconds since 1970, or a date. */
type Time = number | { valueOf(): number };

interface KeyFacts {
  readonly allow: readonly string[];
  readonly enabled: boolean;
  readonly createdAt: Time;
  readonly expiresAt?: Time | undefined;
  /** Only the newest counts, since the others expire. */
  readonly pairs: readonly { readonly accessKey: string; readonly createdAt: Time }[];
  readonly groups?: readonly string[];
  readonly policies?: readonly string[];
  readonly limit?: string;
  readonly trust?: RoleTrust | undefined;
}

interface GroupFacts {
  readonly allow: readonly string[];
  readonly policies: readonly string[];
  readonly disabled?: boolean | undefined;
}

function digestOf(...facts: readonly unknown[]): string {
  return hash("sha256", JSON.stringify(facts)).slice(0, 32);
}

export const revisionOf = {
  /** Of a group or a policy that does not exist. */
  nothing: "none",
  key({ allow, enabled, createdAt, expiresAt = 0, pairs: [pair], ...grants }: KeyFacts): string {
    const { groups = [], policies = [], limit = "", trust } = grants;
    const times = [createdAt, expiresAt, pair?.createdAt].map(Number);
    return digestOf(allow, enabled, times, pair?.accessKey, groups, policies, limit, trust);
  },
  group: ({ allow, policies, disabled = false }: GroupFacts): string => digestOf(allow, policies, disabled),
  policy: (text: string): string => digestOf(text),
  /** @param setting `off`, `writes` or `all` */
  audit: (setting: string): string => digestOf(setting),
  store: (store: { readonly scheme: string; readonly afterMs: number } | undefined): string =>
    digestOf(store?.scheme, store?.afterMs),
  file: (version: number, attributes: Readonly<Record<string, string>>): string =>
    digestOf(
      version,
      Object.entries(attributes).sort(([a], [b]) => (a < b ? -1 : 1)),
    ),
  jobRate: (bytesPerSecond: number | "auto"): string => digestOf(bytesPerSecond),
} as const;
