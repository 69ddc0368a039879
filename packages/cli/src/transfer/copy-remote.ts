/** What `cp`, `mv` and `sync` carry within a cluster: the current content, its metadata, tags, ACL and encryption. */
import type { FileInfo, PutOptions, PutResult } from "@quorumfs/client";
import {
  type CopyJudgement,
  type CopyLoss,
  ignore,
  QuorumError,
  s3AclAttribute,
  s3TagsAttribute,
} from "@quorumfs/core";
import { type Context, operationOptions } from "../context.js";
import { notWhole } from "./judgement.js";
import type { FileMeter } from "./transfer-meter.js";

export interface RemoteCopy {
  /** Both `bucket/path`. */
  readonly from: string;
  readonly to: string;
  readonly meter: FileMeter;
  /** Conditions on the target. With `attributes`, the copy gets exactly those, or is not made. */
  readonly options: PutOptions;
  readonly judgement: CopyJudgement;
}

type AttributeLoss = CopyLoss & { readonly attribute: string };

/**
 * Copies one version of a file with its attributes, within a bucket or between buckets.
 *
 * @throws Reported if the judgement has listed a loss, whether or not a copy was written; QuorumError
 */
export async function copyRemote(context: Context, job: RemoteCopy): Promise<PutResult> {
  const { from, to, meter, judgement } = job;
  const cluster = await context.cluster();
  const copy = (more: PutOptions = {}): Promise<PutResult> =>
    cluster.copy(from, to, {
      ...operationOptions(context),
      ...job.options,
      ...more,
      onProgress: (progress) => meter.progress(progress),
    });
  try {
    // The cluster refuses a copy that would lack the tags or the ACL.
    return await copy();
  } catch (thrown) {
    if (QuorumError.from(thrown).code !== "permission_denied" || job.options.attributes) throw thrown;
    const { file } = await cluster.stat(from, operationOptions(context));
    const losses = await lossesOf(context, file, to);
    if (losses.length === 0) throw thrown;
    let isWhole = true;
    for (const loss of losses) {
      const verdict = judgement.lose(loss);
      if (verdict === "left out") throw notWhole();
      isWhole &&= verdict === "allowed";
    }
    const kept = Object.entries(file.attributes).filter(([name]) => !losses.some((one) => one.attribute === name));
    const result = await copy({ attributes: Object.fromEntries(kept) });
    if (!isWhole) throw notWhole();
    return result;
  }
}

/** What this key cannot give to a copy. Empty if it may not write the copy at all. */
async function lossesOf(context: Context, file: FileInfo, to: string): Promise<AttributeLoss[]> {
  const cluster = await context.cluster();
  const mayPut = async (attributes: Record<string, string>): Promise<boolean> => {
    const check = cluster.checkPut(to, { ...operationOptions(context), attributes });
    return (await check.then(() => true, ignore("permission_denied"))) ?? false;
  };
  const { name: subject, hasHiddenAttributes } = file;
  const { [s3TagsAttribute]: tags, [s3AclAttribute]: acl } = file.attributes;
  if ((hasHiddenAttributes ?? tags ?? acl) === undefined || !(await mayPut({}))) return [];

  const losses: AttributeLoss[] = [];
  // Only an operator could rule out a Deny that tests them, since named policies can have one too.
  const loseTags = (message: string) => losses.push({ subject, part: "denials", attribute: s3TagsAttribute, message });
  const loseAcl = (message: string) => losses.push({ subject, part: "acl", attribute: s3AclAttribute, message });
  if (tags === undefined) {
    if (hasHiddenAttributes)
      loseTags("it may have tags that a Deny tests; this key needs s3:GetObjectTagging and s3:GetObjectAcl for it");
  } else if (!(await mayPut({ [s3TagsAttribute]: tags })))
    loseTags(`a Deny may test its tags; this key needs s3:PutObjectTagging for ${to}`);
  if (acl === undefined) {
    if (hasHiddenAttributes && tags !== undefined) loseAcl("its copy lacks the ACL; this key needs s3:GetObjectAcl");
  } else if (!(await mayPut({ [s3AclAttribute]: acl })))
    loseAcl(`its copy lacks the ACL, which this key may not set for ${to}`);
  return losses;
}
