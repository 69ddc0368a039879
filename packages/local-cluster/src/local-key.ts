import type { QuorumFs } from "@quorumfs/client";
import type { KeyPair } from "@quorumfs/core";

const name = "local";

/** An access key with full access, so that S3 clients work at once. Reuses the key from an earlier start. */
export async function localAccessKey(client: QuorumFs): Promise<KeyPair> {
  for await (const { credentials } of client.keys.watch()) {
    const existingKey = credentials.find((key) => key.name === name && key.expiresAtMs === undefined);
    if (existingKey) return existingKey;
    // The first update lists all keys, so there is no need to wait for more.
    break;
  }
  return await client.keys.create(name, { allow: ["all:*"] });
}
