/**
 * What a run mixes. To add an operation, write a function that acts as a user would, compares each answer with the
 * model, and updates the model; then give it a row here. It prepares what it needs, and leaves a cluster that works.
 */
import { checkContents, checkListings } from "../checks/contents.js";
import { checkDoctorIsContent } from "../checks/doctor.js";
import { checkSpace } from "../checks/space.js";
import type { User } from "../user.js";
import { deleteInBatches } from "./batches.js";
import {
  expireFiles,
  expireOlderVersions,
  reachQuota,
  replaceBucket,
  switchEncryption,
  switchVersioning,
} from "./buckets.js";
import { rotateKeys } from "./keys.js";
import { fillDisks, restartAll, restartOne } from "./machines.js";
import {
  cancelPut,
  copy,
  failCondition,
  get,
  overwriteOften,
  purgeAny,
  put,
  putEncrypted,
  putWithWrongChecksum,
  race,
  remove,
} from "./objects.js";
import { dropConnection, loseCopyAnswer, losePutAnswer } from "./retries.js";
import { checkCopy, switchSites } from "./sites.js";
import { deleteSnapshot, restoreSnapshot, takeSnapshot } from "./snapshots.js";
import { abortUpload, beginUpload, completeUpload, failCompletion, repeatPart } from "./uploads.js";

export interface Operation {
  readonly name: string;
  /** How often it occurs in a round. */
  readonly times: number;
  readonly run: (user: User) => Promise<unknown>;
}

export const operations: readonly Operation[] = [
  { name: "put", times: 30, run: put },
  { name: "put-encrypted", times: 5, run: putEncrypted },
  { name: "overwrite-often", times: 1, run: overwriteOften },
  { name: "get", times: 15, run: get },
  { name: "list", times: 5, run: (user) => checkListings(user, user.bucket()) },
  { name: "copy", times: 5, run: copy },
  { name: "delete", times: 8, run: remove },
  { name: "purge", times: 5, run: purgeAny },
  { name: "batch-deletes", times: 1, run: deleteInBatches },
  { name: "fail-condition", times: 6, run: failCondition },
  { name: "race", times: 3, run: race },
  { name: "wrong-checksum", times: 2, run: putWithWrongChecksum },
  { name: "cancel-put", times: 1, run: cancelPut },
  { name: "drop-connection", times: 2, run: dropConnection },
  { name: "lose-put-answer", times: 8, run: losePutAnswer },
  { name: "lose-copy-answer", times: 2, run: loseCopyAnswer },
  { name: "begin-upload", times: 4, run: beginUpload },
  { name: "repeat-part", times: 3, run: repeatPart },
  { name: "fail-completion", times: 2, run: failCompletion },
  { name: "complete-upload", times: 5, run: completeUpload },
  { name: "abort-upload", times: 2, run: abortUpload },
  { name: "versioning", times: 1, run: switchVersioning },
  { name: "encryption", times: 1, run: switchEncryption },
  { name: "take-snapshot", times: 2, run: takeSnapshot },
  { name: "restore-snapshot", times: 1, run: restoreSnapshot },
  { name: "delete-snapshot", times: 2, run: deleteSnapshot },
  { name: "expire-files", times: 1, run: expireFiles },
  { name: "expire-versions", times: 1, run: expireOlderVersions },
  { name: "quota", times: 1, run: reachQuota },
  { name: "replace-bucket", times: 1, run: replaceBucket },
  { name: "restart-one", times: 1, run: restartOne },
  { name: "restart-all", times: 1, run: restartAll },
  { name: "fill-disks", times: 1, run: fillDisks },
  { name: "rotate-keys", times: 1, run: rotateKeys },
  { name: "rest", times: 1, run: checkAtRest },
];

/** These join the others in a run with a second site. */
export const siteOperations: readonly Operation[] = [
  { name: "read-copy", times: 3, run: checkCopy },
  { name: "switch-sites", times: 2, run: switchSites },
];

export async function checkAtRest(user: User): Promise<void> {
  await checkSpace(user);
  await checkDoctorIsContent(user);
  // Last, so that it finds what a cleanup has wrongly deleted.
  await checkContents(user);
  await checkCopy(user);
  const copy = user.atOtherSite();
  if (copy) await checkSpace(copy);
}
