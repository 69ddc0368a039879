/** UploadPart and UploadPartCopy. */
import { noop } from "@quorumfs/core";
import type { Answer } from "../http/answer.js";
import { slowAnswer } from "../http/slow-answer.js";
import { text, xmlDocument } from "../http/xml.js";
import { contentHashes } from "../body/content-hashes.js";
import { checkReadConditions } from "../objects/conditions.js";
import { copySourceOf, readSource, sourceHeaders } from "../objects/copy-source.js";
import { checksumXml } from "../objects/copy-object.js";
import { partNumberOf } from "../objects/object-parts.js";
import { checksumHeaders } from "../objects/object-headers.js";
import { encryptionHeaders } from "../objects/object-options.js";
import { rangeOfHeader } from "../objects/range.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { type OpenUpload, uploadIdOf } from "./upload-records.js";

const partBytesMax = 5 * 1024 ** 3;

interface RequestedPart {
  readonly number: number;
  readonly upload: OpenUpload;
}

export async function uploadPart(call: Call): Promise<Answer> {
  const { number, upload } = await requestedPart(call);
  const { uploadId, checksum: uploadChecksum } = upload;
  // `isSha256Given`: the SDK computes the SHA-256 while it stores the part, and `body.check` gets it from there.
  const body = call.openBody({ isSha256Given: true, isRequired: true, checksum: uploadChecksum?.algorithm });
  const { size } = body;
  if (size !== undefined && size > partBytesMax) {
    throw new S3Error("EntityTooLarge", "Your proposed upload exceeds the maximum allowed size");
  }
  const { name, signal, fs, context } = call;
  const content = await fs.uploads.part(name, {
    uploadId,
    number,
    content: body,
    ...(size !== undefined && { size }),
    signal,
  });
  // The cluster's ETag of a part is its SHA-256.
  const { md5, checksum } = body.check(content.etag);
  if (uploadChecksum && checksum && checksum.algorithm !== uploadChecksum.algorithm) {
    throw new S3Error(
      "InvalidRequest",
      `Checksum Type mismatch occurred, expected checksum Type: ${uploadChecksum.algorithm.toLowerCase()}, actual checksum ` +
        `Type: ${checksum.algorithm.toLowerCase()}`,
    );
  }
  await context.uploads.putPart(uploadId, { number, size: content.size, md5, checksum, content });
  return {
    status: 200,
    headers: {
      ETag: `"${md5}"`,
      ...checksumHeaders(checksum && { ...checksum, type: "FULL_OBJECT" }),
      ...encryptionHeaders(call, upload),
    },
  };
}

export async function uploadPartCopy(call: Call): Promise<Answer> {
  const { number, upload } = await requestedPart(call);
  const source = await copySourceOf(call);
  const range = copyRange(call.header("x-amz-copy-source-range"));
  const { name, signal, fs, context, headers } = call;
  return slowAnswer(call, async () => {
    const { file, body, length } = await readSource(call, source, range);
    try {
      checkReadConditions(file, headers, { prefix: "x-amz-copy-source-" });
      if (range && length < range.length) {
        throw new S3Error("InvalidRange", `Range specified is not valid for source object of size: ${file.size}`);
      }
      const { uploadId } = upload;
      const hashes = contentHashes({ checksum: upload.checksum?.algorithm });
      const hashedBody = hashes.through(body);
      const content = await fs.uploads.part(name, { uploadId, number, content: hashedBody, size: length, signal });
      const { md5, checksum } = hashes.digest(content.etag);
      const modifiedAt = await context.uploads.putPart(uploadId, { number, size: length, md5, checksum, content });
      const result = xmlDocument(
        "CopyPartResult",
        text("LastModified", modifiedAt.toISOString()),
        text("ETag", `"${md5}"`),
        checksumXml(checksum && { ...checksum, type: "FULL_OBJECT" }),
      );
      return { headers: { ...sourceHeaders(file), ...encryptionHeaders(call, upload) }, body: result };
    } catch (thrown) {
      await body.cancel().catch(noop);
      throw thrown;
    }
  });
}

async function requestedPart(call: Call): Promise<RequestedPart> {
  const { id: bucketId } = await call.bucketInfo();
  const number = partNumberOf(call.parameter("partNumber"));
  const upload = await call.context.uploads.find({ bucketId, key: call.key }, uploadIdOf(call));
  return { number, upload };
}

function copyRange(header: string | undefined): { readonly offset: number; readonly length: number } | undefined {
  if (header === undefined) return undefined;
  const range = rangeOfHeader(header);
  if (range?.kind === "from" && range.length !== undefined) return { offset: range.offset, length: range.length };
  throw new S3Error(
    "InvalidArgument",
    "The x-amz-copy-source-range value must be of the form bytes=first-last where first and last are the zero-based " +
      "offsets of the first and last bytes to copy",
  );
}
