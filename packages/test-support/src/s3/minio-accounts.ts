/**
 * Sets accounts up through MinIO's admin API. `mc` would encrypt each request with Argon2, which costs both sides a
 * quarter of a CPU second. The same calls also accept PBKDF2, as the builds of `mc` for FIPS use it.
 */
import { createCipheriv, pbkdf2Sync, randomBytes } from "node:crypto";
import type { KeyPair } from "@quorumfs/core";
import { s3At } from "./gateway.js";
import type { OtherStore } from "./other-stores.js";

type Store = Pick<OtherStore, "url" | "environment">;

/** Creates a user, or changes its secret. */
export async function addUser(store: Store, { accessKey, secretKey }: KeyPair, policy?: string): Promise<void> {
  await put(store, "add-user", { accessKey }, { secretKey, status: "enabled" });
  if (policy) await setPolicy(store, policy, { user: accessKey });
}

/** Creates a named policy, or replaces it. */
export function addPolicy(store: Store, name: string, policy: string): Promise<void> {
  return put(store, "add-canned-policy", { name }, policy);
}

/** Replaces the policies of a user or a group. */
export function setPolicy(store: Store, policyName: string, of: { user: string } | { group: string }): Promise<void> {
  const [userOrGroup] = Object.values(of);
  return put(store, "set-user-or-group-policy", { policyName, userOrGroup, isGroup: String("group" in of) });
}

export function addServiceAccount(
  store: Store,
  targetUser: string,
  account: KeyPair & { name?: string; expiration?: Date; policy?: object },
): Promise<void> {
  return put(store, "add-service-account", {}, { targetUser, ...account });
}

/** @param content an object is encrypted, and text is not */
async function put(
  { url, environment }: Store,
  call: string,
  query: Record<string, string>,
  content?: object | string,
) {
  const { AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey } = environment;
  const { host, hostname, protocol } = new URL(url);
  const [method, path, body] = [
    "PUT",
    `/minio/admin/v3/${call}`,
    typeof content === "object" ? sealed(content, secretKey) : content,
  ];
  const signer = await s3At(url, { accessKey, secretKey }).config.signer();
  const { headers } = await signer.sign({ method, protocol, hostname, path, query, body, headers: { host } });
  const response = await fetch(`${url}${path}?${new URLSearchParams(query).toString()}`, {
    method,
    body,
    headers: { ...headers, connection: "close" },
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${call} at ${url}: ${response.status} ${text}`);
}

/** A body of one fragment, in the format that the gateway's `sealed-body.ts` describes. */
function sealed(content: object, secretKey: string) {
  const [salt, nonce, suite, lastFragment] = [randomBytes(32), randomBytes(8), Buffer.of(2), Buffer.of(0x80)];
  const key = pbkdf2Sync(secretKey, salt, 8192, 32, "sha256");
  const fragment = (number: number, text: string, associated: Buffer) => {
    const cipher = createCipheriv("aes-256-gcm", key, Buffer.concat([nonce, Buffer.of(number)], 12)).setAAD(associated);
    return Buffer.concat([cipher.update(text), cipher.final(), cipher.getAuthTag()]);
  };
  const associated = Buffer.concat([lastFragment, fragment(0, "", Buffer.of())]);
  return Buffer.concat([salt, suite, nonce, fragment(1, JSON.stringify(content), associated)]);
}
