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
  { view, random }: Pick<TransferContext, "view" | "random">,
  { mutation, ownUpload, ciphertext }: Pick<PutOptions, "ownUpload" | "ciphertext"> & { readonly mutation: Mutation },
): UploadIds {
  const shared = { upload: mutation.requestId, finalMutation: () => mutation };
  if (!ownUpload) return shared;
  const id = newOwnUpload(mutation.requestId, random, { isFinal: !ownUpload.fingerprint });
  const upload = ownUpload.storageClass === undefined ? id : withStorageClass(id, ownUpload.storageClass);
  if (view().acceptsOwnUploads) return { upload, finalMutation: () => withFingerprint(mutation, ownUpload) };
  // Each attempt has other ciphertext, which a shared upload would refuse.
  return ciphertext ? { upload, finalMutation: () => ({ ...mutation, requestId: upload }) } : shared;
}

export function withFingerprint(mutation: Mutation, ownUpload: OwnUpload | undefined): Mutation {
  if (!ownUpload?.fingerprint) return mutation;
  const stem = mutation.requestId.subarray(0, requestStemBytes);
  const hash = sha256(Buffer.from(ownUpload.fingerprint()));
  return { ...mutation, requestId: Buffer.concat([stem, hash], mutation.requestId.length) };
}
