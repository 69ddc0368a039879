/** Stores the content of one part as chunks of its upload. */
import { type Extent, QuorumError } from "@quorumfs/core";
import { toHex } from "../model/hex.js";
import type { UploadedPart } from "../model/uploaded-part.js";
import type { ContentReader } from "./content-reader.js";
import { partBytesMax, partTooLarge } from "./part-checks.js";
import { describeChunks, firstIndexOf, listOf } from "./part-chunks.js";
import { type PartScope, uploadOf } from "./part-scope.js";
import type { TransferContext } from "./transfer-context.js";
import type { Upload } from "./upload.js";
import { type NextPiece, sha256Running, uploadContent } from "./upload-content.js";

/** @throws QuorumError `unavailable` also if the part collided with an earlier one: send it again */
export async function storePart(
  context: TransferContext,
  scope: PartScope,
  { number, reader }: { readonly number: number; readonly reader: ContentReader },
): Promise<UploadedPart> {
  if ((reader.size ?? 0) > partBytesMax) throw partTooLarge(number);
  const upload = uploadOf(context, scope);
  const hash = sha256Running();
  const first = firstIndexOf(number, context.random);
  let hasFailed = false;
  const next = limited(reader, number, () => (hasFailed = true));
  try {
    const { extent, size } = await uploadContent(upload, next, { first, hash, size: reader.size });
    const list = await storeList(upload, extent);
    return { number, size, etag: toHex(hash.digest()), chunks: describeChunks(extent, list) };
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    if (hasFailed || error.code !== "invalid_argument") throw error;
    // The chunk indices collided with an earlier part's. With the largest parts, this happens in 1 % of resends.
    const message = `part ${number} of ${scope.name} could not be stored beside an earlier one; send it again`;
    throw new QuorumError({ code: "unavailable", message, cause: error });
  }
}

async function storeList(upload: Upload, extent: Extent | undefined): Promise<Extent | undefined> {
  const list = extent && listOf(extent);
  if (!list) return undefined;
  const pieces = [list];
  const first = extent.first + extent.checksums.length;
  return (await uploadContent(upload, async () => pieces.shift(), { first, size: list.length })).extent;
}

/** @param onError called if the failure is caused by the content */
function limited(reader: ContentReader, number: number, onError: () => void): NextPiece {
  let bytes = 0;
  return async () => {
    try {
      const piece = await reader.next();
      bytes += piece?.length ?? 0;
      if (bytes > partBytesMax) throw partTooLarge(number);
      return piece;
    } catch (thrown) {
      onError();
      throw thrown;
    }
  };
}
