/**
 * A copy takes its source's envelope when it begins. A rewrap cannot see it until its vote, and may call that envelope's
 * key unneeded meanwhile. But then it has rewrapped the source, whose new wrapping fits the copy too.
 */
import { envelopeOf, QuorumError, s3SealedAttribute } from "@quorumfs/core";
import type { FileInfo } from "../model/file.js";
import type { CopyOptions } from "../options.js";
import type { QuorumFs } from "../quorumfs.js";
import { ignore } from "./key-record.js";
import { replaceWrapping } from "./wrapped-objects.js";

/** Call it between the vote on a copy and its acknowledgement. @throws QuorumError `unknown_outcome` */
export async function followSourceWrapping(
  cluster: QuorumFs,
  { from, copy }: { readonly from: string; readonly copy: FileInfo },
  { fromVersionId: versionId, timeoutMs, signal }: CopyOptions,
): Promise<void> {
  const envelope = envelopeOf(copy);
  if (envelope?.key === undefined) return;
  const call = { ...(timeoutMs !== undefined && { timeoutMs }), ...(signal && { signal }) };
  try {
    const source = (await cluster.stat(from, { ...call, versionId }).catch(ignore("not_found")))?.file;
    if (!source || source.attributes[s3SealedAttribute] !== copy.attributes[s3SealedAttribute]) return;
    const latest = envelopeOf(source);
    if (latest?.key !== envelope.key || latest.context !== envelope.context) return;
    if (latest.wrapped !== envelope.wrapped) await replaceWrapping({ cluster, call }, { file: copy, envelope }, latest);
  } catch (cause) {
    const reason = QuorumError.from(cause).message;
    const message = `${copy.name} was stored, but may need an old version of the key ${envelope.key} (${reason}); copy it again`;
    throw new QuorumError({ code: "unknown_outcome", message, cause });
  }
}
