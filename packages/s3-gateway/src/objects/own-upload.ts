import type { FileInfo, OwnUpload } from "@quorumfs/client";
import type { Call } from "../operations/call.js";
import { storageClassOf } from "./storage-class.js";

/**
 * Keeps the chunks of this attempt apart from those of others under the same request id, which may still be running, or
 * be cleaning up after a broken connection.
 *
 * @param contentHash tells a retry from a request with other bytes; called once the body has been read
 */
export function ownUploadOf(call: Call, object: Pick<FileInfo, "attributes">, contentHash?: () => string): OwnUpload {
  const storageClass = storageClassOf(object);
  const { invocationId } = call;
  // Request ids are logged and stored. These two values are not, so the id reveals nothing about encrypted content.
  const salt = [invocationId, call.header("x-amz-server-side-encryption-customer-key")];
  return {
    storageClass: storageClass === "STANDARD" ? undefined : storageClass,
    fingerprint: contentHash && invocationId !== undefined ? () => JSON.stringify([salt, contentHash()]) : undefined,
  };
}
