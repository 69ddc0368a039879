/** A grant travels with the names of the files that declare it, or `quorumfs apply` could not end it after a restore. */
import type { AppliedFile, QuorumFs } from "@quorumfs/client";
import { type CopyJudgement, QuorumError } from "@quorumfs/core";
import type { Snapshot } from "./format.js";
import type { BackupRun } from "./run.js";

type Grant = AppliedFile["grants"][number];

export async function saveAppliedFiles(
  { call }: BackupRun,
  { access }: QuorumFs,
  isSaved: (grant: Grant) => boolean,
): Promise<Pick<Snapshot, "appliedFiles">> {
  const appliedFiles = [...(await access.appliedFiles(call)).values()]
    .filter(({ isNamed }) => isNamed)
    .map(({ name, grants }) => ({ name, grants: grants.filter(isSaved) }))
    .filter(({ grants }) => grants.length > 0);
  return appliedFiles.length > 0 ? { appliedFiles } : {};
}

/**
 * Adds the restored grants to the records of their files. What a record already says about a grant is newer, and stays.
 *
 * @param restored.nameOf the name that a grant has in the cluster; undefined if it was not restored
 */
export async function restoreAppliedFiles(
  { call }: BackupRun,
  { access }: QuorumFs,
  restored: {
    readonly snapshot: Snapshot;
    readonly judgement: CopyJudgement;
    readonly nameOf: (grant: Grant) => string | undefined;
  },
): Promise<void> {
  const { snapshot, judgement, nameOf } = restored;
  for (const { name, grants: saved } of snapshot.appliedFiles ?? []) {
    const grants = saved.flatMap((grant) => [nameOf(grant) ?? []].flat().map((one) => ({ ...grant, name: one })));
    if (grants.length === 0) continue;
    const records = [...(await access.appliedFiles(call))].filter(([, one]) => one.isNamed && one.name === name);
    const present = records.flatMap(([, one]) => one.grants);
    const added = grants.filter((grant) => !present.some((one) => one.kind === grant.kind && one.name === grant.name));
    if (added.length === 0) continue;
    const file = { name, isNamed: true, place: "", buckets: [], grants: [...present, ...added] };
    await access.setAppliedFile(file, { ...call, replaces: records.map(([id]) => id) }).catch((thrown: unknown) => {
      const { code, message } = QuorumError.from(thrown);
      if (code !== "permission_denied" && code !== "precondition_failed") throw thrown;
      judgement.lose({ part: "settings", subject: `the record of the applied file ${name}`, message });
    });
  }
}
