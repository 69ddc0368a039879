import type { AccessKeyInfo, QuorumFs } from "@quorumfs/client";

/**
 * Release 0.7.0 has not noted whether somebody chose MinIO's default pair. This assumes that nobody did, so only a
 * machine without MINIO_ROOT_USER may call it. The SuperNode cannot do it at open, since it does not see the variables.
 */
export async function migrateRootKey(keys: QuorumFs["keys"], { name, pairs }: AccessKeyInfo): Promise<void> {
  const pair = { accessKey: "minioadmin", secretKey: "minioadmin", loopbackOnly: true };
  if (!pairs.some((one) => one.accessKey === pair.accessKey && one.loopbackOnly === undefined)) return;
  // Secrets cannot be read, but a dry run tells whether this one would be a change.
  if ((await keys.set(name, { pair, dryRun: true })).changed.length === 0) await keys.set(name, { pair });
}
