/**
 * Writes a snapshot, or a part of it, to a cluster: the access keys, and then each bucket with its files. Whatever was
 * asked for and does not arrive goes to the judgement.
 */
import type { QuorumFs } from "@quorumfs/client";
import { KeyRecord } from "@quorumfs/client/keys";
import { comparePaths, type CopyJudgement, type KeyVersion, keyVersionText } from "@quorumfs/core";
import { judgeRoom, type PlannedBytes } from "../room.js";
import { unlessDenied, unlessMissing } from "../unless-missing.js";
import { addPermissionAdvice, openKeys } from "./access-keys.js";
import { openAppliedFiles, restoreAppliedFiles } from "./applied-files.js";
import { chooseSnapshot } from "./choose-snapshot.js";
import { liveNotes, type Page, totalOf } from "./format.js";
import { notFoundError, Repository } from "./repository.js";
import type { Restoration, RestoreOptions, RestoreResult } from "./restoration.js";
import { restoreAccess } from "./restore-access.js";
import { closureFor } from "./restore-exposure.js";
import { restoreFiles } from "./restore-files.js";
import { RestoredKeys } from "./restore-keys.js";
import { isInterimPolicy } from "./restore-policy.js";
import { SettingsRestorer } from "./restore-settings.js";
import { type BackupRun, countSkipped } from "./run.js";

/** A failure that is no loss of single files or settings ends the restore. */
export async function restoreSnapshot(
  run: BackupRun,
  cluster: QuorumFs,
  options: RestoreOptions,
): Promise<RestoreResult> {
  const { part, dryRun, judgement } = options;
  const { call, clock, reporter } = run;
  const repository = await Repository.open(run.backend);
  const { id, snapshot } = await chooseSnapshot(repository, { id: options.snapshot, bucket: part?.bucket });
  const path = part?.path ?? "";
  const mayContainPath = ({ first, last }: Page): boolean =>
    comparePaths(last, path) >= 0 && (comparePaths(first, path) <= 0 || first.startsWith(path));
  const buckets = snapshot.buckets
    .filter(({ name }) => !part || name === part.bucket)
    .map((bucket) => ({ ...bucket, pages: options.files ? bucket.pages.filter(mayContainPath) : [] }));
  const scope = snapshot.selection.length > 0 && !part ? `, which has only ${snapshot.selection.join(", ")}` : "";
  reporter.note(`using snapshot ${id} of ${snapshot.startedAt}${scope}`);
  for (const note of liveNotes(buckets)) reporter.note(note);
  const status = await cluster.status(call);
  const isSameCluster = status.clusterId === snapshot.clusterId;
  const isRebuild = !part && !isSameCluster;
  const result: RestoreResult = {
    ...{ snapshot: id, buckets: [], keys: [], policies: [], groups: [] },
    ...{ restored: 0, bytes: 0, unchanged: 0, conflicts: 0, damaged: 0, refused: 0 },
  };

  if (options.keys && !snapshot.keys) throw notFoundError(`snapshot ${id} has no access keys`);
  const hasKeys = snapshot.keys !== undefined && (options.keys ?? isRebuild);
  if (snapshot.keys && hasKeys) {
    const [keys, files] = [openKeys(snapshot.keys, options.secretsKey), openAppliedFiles(snapshot, options.secretsKey)];
    const access = { snapshot, keys, files, isRebuild, dryRun, judgement };
    Object.assign(result, await restoreAccess(run, cluster, access).catch(addPermissionAdvice));
  } else if (snapshot.keys && !part && options.keys === undefined) {
    reporter.note("the snapshot is of this cluster, so deleted access keys come back only with --keys");
  }

  const allPages = buckets.flatMap(({ pages }) => pages);
  if (path === "") run.progress.totalBytes = totalOf(allPages, "bytes");
  const namedKeys = new RestoredKeys(new KeyRecord({ cluster, clock, call }), {
    dryRun,
    tell: (text) => reporter.note(text),
  });
  const planned: PlannedBytes[] = [];
  for (const saved of buckets) {
    const bucket = part?.to ?? saved.name;
    const before = await unlessMissing(cluster.buckets.info(bucket, call));
    const settingsBefore = before && (await unlessDenied(cluster.buckets.settings(bucket, call)))?.settings;
    const isNewerThanSnapshot = !before || before.createdAt.toISOString() > snapshot.startedAt;
    const isOriginal = isSameCluster && bucket === saved.name && !isNewerThanSnapshot;
    const restoration: Restoration = {
      ...{ run, cluster, options, result, saved, bucket, before, settingsBefore },
      ...{ isOriginal, isNewerThanSnapshot, isRebuild },
    };
    const closure = await closureFor(restoration, { snapshot, isSameCluster, hasKeys, ownKey: status.key?.name });
    if (closure === "left out") {
      result.refused += totalOf(saved.pages, "files");
      countSkipped(run, totalOf(saved.pages, "bytes"), totalOf(saved.pages, "files"));
      continue;
    }
    const settings = new SettingsRestorer(restoration, status);
    const target = await settings.prepare(closure);
    // A copy under another name gets no grants.
    if (!dryRun && bucket === saved.name && (isRebuild || !before || isInterimPolicy(settingsBefore?.policy))) {
      await restoreAppliedFiles(run, cluster, {
        ...{ files: snapshot.appliedFiles, judgement },
        nameOf: ({ kind, name }) => (kind === "bucket" && name === bucket ? name : undefined),
      });
    }
    const bytesBefore = result.bytes;
    await restoreFiles(restoration, { repository, namedKeys, target });
    planned.push({
      bucket,
      bytes: result.bytes - bytesBefore,
      scheme: before ? undefined : saved.settings.store?.scheme,
    });
    await settings.finish();
  }
  const room = dryRun && (await judgeRoom(cluster, planned, call));
  if (room && room.part) judgement.lose({ ...room, part: room.part });
  else if (room) judgement.remark(room);

  if (path !== "" && options.files && run.progress.files + result.damaged === 0) {
    const message = `snapshot ${id} has no file or directory ${part?.bucket}/${path}; choose another with --snapshot`;
    throw notFoundError(message);
  }
  if (result.damaged > 0 && (await repository.isPruned(id)))
    throw notFoundError(`snapshot ${id} was pruned during the restore, so the backup is not damaged; restore another`);
  const missingKeys = await judgeNamedKeys(namedKeys, { judgement, isSameCluster });
  return missingKeys.length > 0 ? { ...result, missingKeys } : result;
}

/** Nobody can read a file whose key the gateways lack. If no gateway runs yet, that is only a remark. */
async function judgeNamedKeys(
  namedKeys: RestoredKeys,
  { judgement, isSameCluster }: { readonly judgement: CopyJudgement; readonly isSameCluster: boolean },
): Promise<readonly KeyVersion[]> {
  const missing = await namedKeys.missing();
  const isUnknown = missing.length > 0 && !isSameCluster && !(await namedKeys.mayAsk());
  const unknown = "this cluster may lack it, and only a key with the right observe can tell";
  for (const { lackedBy, ...version } of missing) {
    const subject = `files need ${keyVersionText(version)}`;
    const message = `it is missing at the gateway at ${lackedBy.join(" and at ")}, and no backup contains it`;
    if (lackedBy.length > 0) judgement.lose({ part: "content", subject, message });
    else if (isUnknown) judgement.lose({ part: "settings", subject, message: unknown });
    else judgement.remark({ subject, message: "the gateways must have it, and no backup contains it" });
  }
  return missing;
}
