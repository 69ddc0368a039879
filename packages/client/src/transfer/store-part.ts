/** Stores the content of one part as chunks of its upload. */
import { type Extent, QuorumError } from "@quorumfs/core";
import { ContentProof } from "@quorumfs/security";
import { toHex } from "../model/hex.js";
import type { UploadedPart } from "../model/uploaded-part.js";
import type { ContentReader } from "./content-reader.js";
import { partBytesMax, partTooLargeError } from "./part-checks.js";
import { describeChunks, firstIndexOf, checksumListOf } from "./part-chunks.js";
import { type PartScope, uploadOf } from "./part-scope.js";
import type { TransferContext } from "./transfer-context.js";
import type { Upload } from "./upload.js";
import { type NextPiece, incrementalSha256, uploadContent } from "./upload-content.js";

/** @throws QuorumError `unavailable` also if the part collided with an earlier one: send it again */
export async function storePart(
  context: TransferContext,
  scope: PartScope,
  { number, reader }: { readonly number: number; readonly reader: ContentReader },
): Promise<UploadedPart> {
  if ((reader.size ?? 0) > partBytesMax) throw partTooLargeError(number);
  const upload = uploadOf(context, scope);
  const hash = incrementalSha256();
  const first = firstIndexOf(number, context.random);
  let contentFailed = false;
  const contentProof = new ContentProof();
  const next = withProof(
    withSizeLimit(reader, number, () => (contentFailed = true)),
    contentProof,
  );
  try {
    const { extent, size } = await uploadContent(upload, next, { first, hash, size: reader.size });
    const listProof = new ContentProof();
    const list = await storeChecksumList(upload, extent, listProof);
    const proof = contentProof.text ?? listProof.text;
    return { number, size, etag: toHex(hash.digest()), chunks: describeChunks(extent, list), ...(proof && { proof }) };
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    if (contentFailed || error.code !== "invalid_argument") throw error;
    // The chunk indices collided with an earlier part's. With the largest parts, this happens in 1 % of resends.
    const message = `part ${number} of ${scope.name} collided with an earlier upload of the same part; send it again`;
    throw new QuorumError({ code: "unavailable", message, cause: error });
  }
}

async function storeChecksumList(
  upload: Upload,
  extent: Extent | undefined,
  proof: ContentProof,
): Promise<Extent | undefined> {
  const list = extent && checksumListOf(extent);
  if (!list) return undefined;
  proof.add(list);
  const pieces = [list];
  const first = extent.first + extent.checksums.length;
  return (await uploadContent(upload, async () => pieces.shift(), { first, size: list.length })).extent;
}

function withProof(next: NextPiece, proof: ContentProof): NextPiece {
  return async () => {
    const piece = await next();
    if (piece) proof.add(piece);
    return piece;
  };
}

/** @param onError called if the failure is caused by the content */
function withSizeLimit(reader: ContentReader, number: number, onError: () => void): NextPiece {
  let bytes = 0;
  return async () => {
    try {
      const piece = await reader.next();
      bytes += piece?.length ?? 0;
      if (bytes > partBytesMax) throw partTooLargeError(number);
      return piece;
    } catch (thrown) {
      onError();
      throw thrown;
    }
  };
}
