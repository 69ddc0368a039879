/** Names a write's upload and its mutation. Both have the request id, unless the caller has asked for an `OwnUpload`. */
import { newOwnUpload, requestStemBytes, withStorageClass } from "@quorumfs/core";
import type { Mutation } from "@quorumfs/proto";
import { sha256 } from "../../files/content-hash.js";
import type { OwnUpload, PutOptions } from "../../options.js";
import type { TransferContext } from "../context.js";

interface UploadIds {
  readonly upload: Uint8Array;
  /** The mutation to vote on. Call this when the attributes are final. */
  readonly finalMutation: () => Mutation;
}

export function uploadIdsOf(
  { random }: Pick<TransferContext, "random">,
  { mutation, ownUpload }: Pick<PutOptions, "ownUpload"> & { readonly mutation: Mutation },
): UploadIds {
  if (!ownUpload) return { upload: mutation.requestId, finalMutation: () => mutation };
  const id = newOwnUpload(mutation.requestId, random, { isFinal: !ownUpload.fingerprint });
  const upload = ownUpload.storageClass === undefined ? id : withStorageClass(id, ownUpload.storageClass);
  return { upload, finalMutation: () => withFingerprint(mutation, ownUpload) };
}

export function withFingerprint(mutation: Mutation, ownUpload: OwnUpload | undefined): Mutation {
  if (!ownUpload?.fingerprint) return mutation;
  const stem = mutation.requestId.subarray(0, requestStemBytes);
  const hash = sha256(Buffer.from(ownUpload.fingerprint()));
  return { ...mutation, requestId: Buffer.concat([stem, hash], mutation.requestId.length) };
}
