/** The access keys in a snapshot. Encrypted ones are a compact JWE (RFC 7516), which any JOSE library can open. */
import { createCipheriv, createDecipheriv } from "node:crypto";
import type { ExportedAccessKey, QuorumFs } from "@quorumfs/client";
import {
  anonymousName,
  type CopyJudgement,
  countText,
  invalidArgument,
  isGatewayKeyName,
  QuorumError,
  type Random,
} from "@quorumfs/core";
import type { SavedKeys, Snapshot } from "./format.js";
import type { BackupRun } from "./run.js";

/** What to do with the secrets: omit them, store them unencrypted, or encrypt them with the given key. */
export type Secrets = "omitted" | "plain" | Uint8Array;

const jweHeader = Buffer.from(JSON.stringify({ alg: "dir", enc: "A256GCM" })).toString("base64url");

type SavedAccess = Pick<Snapshot, "keys" | "policies" | "groups">;

/** Reads the keys, with the policies and groups. `hasPolicies`: there is more than keys with rules. */
export async function saveKeys(
  run: BackupRun,
  cluster: QuorumFs,
  { secrets, judgement }: { readonly secrets: Secrets; readonly judgement: CopyJudgement },
): Promise<{ readonly saved: SavedAccess; readonly hasPolicies: boolean }> {
  const allKeys: readonly ExportedAccessKey[] =
    secrets === "omitted"
      ? (await cluster.keys.list(run.call)).map(({ createdAt, expiresAt, lastUsedAt: _, isGateway: _is, ...key }) => {
          const times = { createdAtMs: createdAt.getTime(), expiresAtMs: expiresAt?.getTime(), revokedAtMs: 0 };
          return { ...key, ...times, pairs: [] };
        })
      : await cluster.keys.export(run.call);
  // Read after the keys, so that they include those that were created for one of the keys a moment ago.
  const groups = await cluster.access.groups(run.call);
  const policies = await cluster.access.policies(run.call);
  // Gateway keys are not backed up: each is tied to a certificate that no other cluster accepts.
  const list = allKeys.filter(({ name }) => !isGatewayKeyName(name));
  const withSecrets = list.filter(({ name }) => name !== anonymousName);
  if (secrets === "omitted" && withSecrets.length > 0) {
    const message = "the backup lacks the secrets; add --secrets-key FILE to keep them";
    judgement.lose({ part: "users", subject: countText(withSecrets.length, "access key"), message });
  }
  const keys: SavedKeys =
    typeof secrets === "string"
      ? { secrets, list }
      : { secrets: "encrypted", jwe: encrypt(JSON.stringify(list), secrets, run.random) };
  return {
    saved: { keys, ...(policies.length > 0 && { policies }), ...(groups.length > 0 && { groups }) },
    hasPolicies:
      policies.length + groups.length > 0 ||
      list.some((key) => key.groups ?? key.policies ?? key.parent ?? key.limit ?? key.trust),
  };
}

/** For `catch`: adds advice to a `permission_denied` error. */
export function addPermissionAdvice(cause: unknown): never {
  const { code, message } = QuorumError.from(cause);
  if (code !== "permission_denied") throw cause;
  throw new QuorumError({ code, message: `${message}; access keys need operate:*, and --no-keys skips them`, cause });
}

export function encrypt(text: string, key: Uint8Array, random: Random): string {
  const iv = Buffer.from(random.bytes(12));
  const cipher = createCipheriv("aes-256-gcm", key, iv).setAAD(Buffer.from(jweHeader));
  const encrypted = Buffer.concat([cipher.update(text), cipher.final()]);
  return [jweHeader, "", ...[iv, encrypted, cipher.getAuthTag()].map((part) => part.toString("base64url"))].join(".");
}

/** @throws QuorumError `invalid_argument` if they are encrypted and `key` is missing or wrong */
export function openKeys(saved: SavedKeys, key: Uint8Array | undefined): readonly ExportedAccessKey[] {
  return saved.secrets === "encrypted" ? (JSON.parse(decrypt(saved.jwe, key)) as ExportedAccessKey[]) : saved.list;
}

/** @throws QuorumError `invalid_argument` if `key` is missing or wrong */
export function decrypt(jwe: string, key: Uint8Array | undefined): string {
  if (!key) throw invalidArgument("the access keys are encrypted; add --secrets-key FILE, or --no-keys to skip them");
  const [header = "", , iv = "", encrypted = "", tag = ""] = jwe.split(".");
  try {
    const cipher = createDecipheriv("aes-256-gcm", key, Buffer.from(iv, "base64url"));
    cipher.setAAD(Buffer.from(header)).setAuthTag(Buffer.from(tag, "base64url"));
    return Buffer.concat([cipher.update(encrypted, "base64url"), cipher.final()]).toString();
  } catch {
    throw invalidArgument("--secrets-key is not the key that the snapshot was created with");
  }
}
