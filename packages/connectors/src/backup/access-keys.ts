/** The access keys in a snapshot. Encrypted ones are a compact JWE (RFC 7516), which any JOSE library can open. */
import { createCipheriv, createDecipheriv } from "node:crypto";
import type { ExportedAccessKey, QuorumFs } from "@quorumfs/client";
import { invalidArgument, QuorumError, type Random } from "@quorumfs/core";
import type { SavedKeys } from "./format.js";
import type { BackupRun } from "./run.js";

/** What to do with the secrets: omit them, store them unencrypted, or encrypt them with the given key. */
export type Secrets = "omitted" | "plain" | Uint8Array;

const jweHeader = Buffer.from(JSON.stringify({ alg: "dir", enc: "A256GCM" })).toString("base64url");

/** Gateway keys are not backed up: each is tied to a certificate that no other cluster accepts. */
const gatewayKey = /^gateway-[\da-f]{16}$/;

export async function saveKeys(run: BackupRun, cluster: QuorumFs, secrets: Secrets): Promise<SavedKeys> {
  const allKeys =
    secrets === "omitted"
      ? (await cluster.keys.list(run.call)).map(({ name, allow, enabled, createdAt, expiresAt }) => {
          const times = { createdAtMs: createdAt.getTime(), expiresAtMs: expiresAt?.getTime(), revokedAtMs: 0 };
          return { name, allow, enabled, ...times, pairs: [] };
        })
      : await cluster.keys.export(run.call);
  const list = allKeys.filter(({ name }) => !gatewayKey.test(name));
  if (secrets === "omitted" && list.length > 0) {
    run.reporter.note("the secrets of the access keys are not backed up; add --secrets-key FILE to keep them");
  }
  if (typeof secrets === "string") return { secrets, list };
  return { secrets: "encrypted", jwe: encrypt(JSON.stringify(list), secrets, run.random) };
}

/** For `catch`: adds advice to a `permission_denied` error. */
export function addPermissionAdvice(cause: unknown): never {
  const { code, message } = QuorumError.from(cause);
  if (code !== "permission_denied") throw cause;
  throw new QuorumError({ code, message: `${message}; access keys need operate:*, and --no-keys skips them`, cause });
}

function encrypt(text: string, key: Uint8Array, random: Random): string {
  const iv = Buffer.from(random.bytes(12));
  const cipher = createCipheriv("aes-256-gcm", key, iv).setAAD(Buffer.from(jweHeader));
  const encrypted = Buffer.concat([cipher.update(text), cipher.final()]);
  return [jweHeader, "", ...[iv, encrypted, cipher.getAuthTag()].map((part) => part.toString("base64url"))].join(".");
}

/** @throws QuorumError `invalid_argument` if they are encrypted and `key` is missing or wrong */
export function openKeys(saved: SavedKeys, key: Uint8Array | undefined): readonly ExportedAccessKey[] {
  if (saved.secrets !== "encrypted") return saved.list;
  if (!key) throw invalidArgument("the access keys are encrypted; add --secrets-key FILE, or --no-keys to skip them");
  const [header = "", , iv = "", encrypted = "", tag = ""] = saved.jwe.split(".");
  try {
    const cipher = createDecipheriv("aes-256-gcm", key, Buffer.from(iv, "base64url"));
    cipher.setAAD(Buffer.from(header)).setAuthTag(Buffer.from(tag, "base64url"));
    const text = Buffer.concat([cipher.update(encrypted, "base64url"), cipher.final()]).toString();
    return JSON.parse(text) as ExportedAccessKey[];
  } catch {
    throw invalidArgument("--secrets-key is not the key that the snapshot was created with");
  }
}

/**
 * Creates the keys that the cluster lacks, and leaves existing ones unchanged. A new cluster has its own `admin`, so a
 * key whose name is taken gets the suffix `-restored`, or `-restored-2` and so on if the cluster or the backup has that
 * name too.
 *
 * @returns the names of the new keys
 */
export async function restoreKeys(
  { call, reporter }: BackupRun,
  cluster: QuorumFs,
  { keys, dryRun }: { readonly keys: readonly ExportedAccessKey[]; readonly dryRun: boolean },
): Promise<string[]> {
  const existingKeys = await cluster.keys.list(call);
  const byName = new Map(existingKeys.map((key) => [key.name, key]));
  const existingIds = new Set(existingKeys.flatMap(({ pairs }) => pairs.map(({ accessKey }) => accessKey)));
  const takenNames = new Set([...existingKeys, ...keys].map(({ name }) => name));
  const restoredNames: string[] = [];
  for (const key of keys) {
    const sameNameKey = byName.get(key.name);
    // This is the same key, perhaps rotated or revoked since the backup, so leave it alone.
    if (sameNameKey?.createdAt.getTime() === key.createdAtMs) continue;
    if (key.pairs.some(({ accessKey }) => existingIds.has(accessKey))) continue;
    // An earlier run has renamed it, and it has been rotated or revoked since.
    const wasRenamed = existingKeys.some(
      ({ name, createdAt }) => createdAt.getTime() === key.createdAtMs && isReplacementName(name, key.name),
    );
    if (sameNameKey && (key.pairs.length === 0 || wasRenamed)) {
      reporter.note(`access key ${key.name} exists already, and stays as it is`);
      continue;
    }
    let name = key.name;
    if (sameNameKey) for (let count = 1; takenNames.has(name); count += 1) name = replacementName(key.name, count);
    takenNames.add(name);
    if (!dryRun) await cluster.keys.import({ ...key, name }, call);
    if (sameNameKey)
      reporter.note(`another access key is named ${key.name}, so the one from the backup becomes ${name}`);
    // "anonymous" holds the rules for requests without a key, so it needs no secret.
    if (key.pairs.length === 0 && name !== "anonymous") {
      reporter.note(`access key ${name} has no secret; \`quorumfs key rotate ${name}\` gives it one`);
    }
    restoredNames.push(name);
  }
  return restoredNames;
}

function replacementName(original: string, count: number): string {
  const suffix = count === 1 ? "-restored" : `-restored-${count}`;
  // A name has at most 64 characters, including the suffix.
  return original.slice(0, 64 - suffix.length) + suffix;
}

function isReplacementName(name: string, original: string): boolean {
  return name === replacementName(original, Number(/-(\d+)$/.exec(name)?.[1] ?? 1));
}
