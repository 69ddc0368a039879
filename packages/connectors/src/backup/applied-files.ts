/** A grant travels with the names of the files that declare it, or `quorumfs apply` could not end it after a restore. */
import type { QuorumFs } from "@quorumfs/client";
import { type CopyJudgement, QuorumError } from "@quorumfs/core";
import { type Grant, readRecords, storeRecord } from "../applied-files.js";
import { decrypt, encrypt, type Secrets } from "./access-keys.js";
import type { Snapshot } from "./format.js";
import type { BackupRun } from "./run.js";

type SavedFiles = NonNullable<Snapshot["appliedFiles"]>;

export function isOfKey({ kind }: Grant): boolean {
  return kind === "key" || kind === "role";
}

/** The names and rules of keys are encrypted whenever the keys are. @param saved.secrets undefined without the keys */
export async function saveAppliedFiles(
  { call, random }: BackupRun,
  cluster: QuorumFs,
  { buckets, secrets }: { readonly buckets: readonly string[]; readonly secrets: Secrets | undefined },
): Promise<Pick<Snapshot, "appliedFiles" | "appliedKeys">> {
  const records = [...(await readRecords({ cluster, call })).values()];
  const filesWith = (isWanted: (grant: Grant) => boolean): SavedFiles =>
    records
      .map(({ name, grants }) => ({ name, grants: grants.filter(isWanted) }))
      .filter(({ grants }) => grants.length > 0);
  const key = typeof secrets === "string" ? undefined : secrets;
  const plain = filesWith((grant) =>
    grant.kind === "bucket" ? buckets.includes(grant.name) : secrets !== undefined && !(key && isOfKey(grant)),
  );
  const ofKeys = filesWith(isOfKey);
  return {
    ...(plain.length > 0 && { appliedFiles: plain }),
    ...(key && ofKeys.length > 0 && { appliedKeys: encrypt(JSON.stringify(ofKeys), key, random) }),
  };
}

/** @throws QuorumError `invalid_argument` if some are encrypted and `key` is missing or wrong */
export function openAppliedFiles(
  { appliedFiles = [], appliedKeys }: Snapshot,
  key: Uint8Array | undefined,
): SavedFiles {
  return [...appliedFiles, ...(appliedKeys ? (JSON.parse(decrypt(appliedKeys, key)) as SavedFiles) : [])];
}

/**
 * Adds the restored grants to the records of their files. What a record already says about a grant is newer, and stays.
 *
 * @param restored.nameOf the name that a grant of that file has in the cluster; undefined if it was not restored
 */
export async function restoreAppliedFiles(
  { call }: BackupRun,
  cluster: QuorumFs,
  restored: {
    readonly files: Snapshot["appliedFiles"];
    readonly judgement: CopyJudgement;
    readonly nameOf: (grant: Grant, file: string) => string | undefined;
  },
): Promise<void> {
  const { files = [], judgement, nameOf } = restored;
  for (const { name, grants: saved } of files) {
    const grants = saved.flatMap((grant) => [nameOf(grant, name) ?? []].flat().map((one) => ({ ...grant, name: one })));
    if (grants.length === 0) continue;
    const { grants: present = [], ids = [] } = (await readRecords({ cluster, call })).get(name) ?? {};
    const added = grants.filter((grant) => !present.some((one) => one.kind === grant.kind && one.name === grant.name));
    if (added.length === 0) continue;
    await storeRecord({ cluster, call }, { name, grants: [...present, ...added], ids }).catch((thrown: unknown) => {
      const { code, message } = QuorumError.from(thrown);
      if (code !== "permission_denied" && code !== "precondition_failed") throw thrown;
      judgement.lose({ part: "settings", subject: `the record of the applied file ${name}`, message });
    });
  }
}
