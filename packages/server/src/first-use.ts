/** The access key and the buckets that the settings ask for, so that a container is usable without a second step. */
import type { QuorumFs } from "@quorumfs/client";
import type { Log } from "@quorumfs/core";
import type { ServerConfig } from "./config.js";

const keyName = "default";

/**
 * Creates what is missing, and changes nothing that exists: a key that was revoked must stay revoked. If several machines
 * do this at once, all but one fail, and succeed when they repeat it.
 */
export async function prepareFirstUse(cluster: QuorumFs, { firstKey, buckets }: ServerConfig, log: Log): Promise<void> {
  const known = new Set((await cluster.buckets.list()).map(({ name }) => name));
  for (const name of new Set(buckets)) if (!known.has(name)) await cluster.buckets.create(name);
  if (!firstKey) return;
  const pair = { accessKey: firstKey.accessKey, secretKey: firstKey.secretKey.reveal() };
  const isTaken = (await cluster.keys.list()).some(
    ({ name, pairs }) => name === keyName || pairs.some(({ accessKey }) => accessKey === pair.accessKey),
  );
  if (!isTaken) return void (await cluster.keys.create(keyName, { allow: ["all:*"], pair }));
  for await (const { credentials } of cluster.keys.watch()) {
    if (credentials.some((one) => one.accessKey === pair.accessKey && one.secretKey === pair.secretKey)) return;
    const reason = `the cluster has this key with another id or secret; to apply the settings, run \`quorumfs key delete ${keyName}\` and restart`;
    // The first update lists all keys.
    return log.warn("server.key-differs", { key: keyName, reason });
  }
}
