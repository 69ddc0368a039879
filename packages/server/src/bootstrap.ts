/** The access key and the buckets that the settings ask for, so that a container is usable without a second step. */
import type { QuorumFs } from "@quorumfs/client";
import { isMinioDefaultPair, type Log, QuorumError } from "@quorumfs/core";
import type { ServerConfig } from "./config.js";
import { createDefaultBuckets } from "./minio/default-buckets.js";
import { setOpenIdRoles } from "./minio/openid.js";
import { setRootUser } from "./minio/root-user.js";
import type { MinioSettings } from "./minio/settings.js";

const keyName = "default";

/** Creates the buckets and the key if they are missing, and updates the key's secret unless the key was revoked. */
export async function createKeyAndBuckets(cluster: QuorumFs, config: ServerConfig, log: Log): Promise<void> {
  // If several machines create the same thing at once, all but one are refused. Only a refusal that recurs is a fault.
  for (const refusals = new Set<string>(); ;) {
    try {
      return await createMissing(cluster, config, log);
    } catch (thrown) {
      const { code, message } = QuorumError.from(thrown);
      if (code !== "precondition_failed" || refusals.has(message)) throw thrown;
      refusals.add(message);
    }
  }
}

async function createMissing(cluster: QuorumFs, { firstKey, buckets, minio }: ServerConfig, log: Log): Promise<void> {
  if (minio) await applyMinioSettings(cluster, minio, log);
  const existingBuckets = new Set((await cluster.buckets.list({ internal: true })).map(({ name }) => name));
  for (const name of new Set(buckets)) if (!existingBuckets.has(name)) await cluster.buckets.create(name);
  if (!firstKey) return;
  const given = { accessKey: firstKey.accessKey, secretKey: firstKey.secretKey.reveal() };
  const pair = { ...given, ...(isMinioDefaultPair(given) && { loopbackOnly: false }) };
  const keys = await cluster.keys.list();
  const skip = (reason: string) => log.warn("server.key-not-set", { key: keyName, reason });
  const owner = keys.find(
    ({ name, pairs }) => name !== keyName && pairs.some((one) => one.accessKey === pair.accessKey),
  );
  if (owner) return skip(`--access-key belongs to the key ${owner.name}`);
  if (!keys.some(({ name }) => name === keyName))
    return void (await cluster.keys.create(keyName, { allow: ["all:*"], pair }));
  try {
    await cluster.keys.set(keyName, { pair });
  } catch (thrown) {
    const { code, message } = QuorumError.from(thrown);
    // `precondition_failed`: the key was revoked, or another key has this pair. A retry would not help.
    if (code !== "precondition_failed") throw thrown;
    skip(message);
  }
}

async function applyMinioSettings(cluster: QuorumFs, minio: MinioSettings, log: Log): Promise<void> {
  await setRootUser(cluster, minio.root, log);
  await setOpenIdRoles(cluster, minio, log);
  await createDefaultBuckets(cluster, minio.buckets);
  for (const { name } of minio.webhooks) await cluster.notificationTargets.add(name);
}
