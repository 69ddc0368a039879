import { isDeepStrictEqual } from "node:util";
import type { BucketSettings, QuorumFs } from "@quorumfs/client";
import { settingKindsIn } from "@quorumfs/core";
import type { BackupRun } from "./run.js";

interface SavedRules {
  readonly saved: BucketSettings;
  /** The bucket's name in the backup, and in the cluster. */
  readonly from: string;
  readonly bucket: string;
  /** The restore created the bucket, or rebuilds a whole cluster. Even then, rules that the bucket has are kept. */
  readonly mayChangeSettings: boolean;
}

/**
 * Restores lifecycle and notification rules. Call it after the files are written, so that restoring them sends no
 * notifications. A copy under another name gets no rules: it should not expire files or send the original's
 * notifications.
 */
export async function restoreRules({ call, reporter }: BackupRun, cluster: QuorumFs, rules: SavedRules): Promise<void> {
  const { saved, from, bucket, mayChangeSettings } = rules;
  for (const kind of settingKindsIn("rules")) {
    if (!saved[kind]) continue;
    const { revision, settings } = await cluster.buckets.settings(bucket, call);
    if (isDeepStrictEqual(settings[kind], saved[kind])) continue;
    if (!mayChangeSettings || from !== bucket || settings[kind]) {
      reporter.note(`${bucket} does not get the rules for ${kind} that ${from} has in the backup`);
      continue;
    }
    if (kind === "notifications") {
      const missingTargets = new Set(saved.notifications?.map(({ target }) => target));
      for (const name of await cluster.notificationTargets.list(call)) missingTargets.delete(name);
      for (const name of missingTargets) await cluster.notificationTargets.add(name, call);
    }
    await cluster.buckets.setSettings(bucket, { [kind]: saved[kind] }, { ...call, ifRevision: revision });
  }
}
