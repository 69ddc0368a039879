/** UploadPart and UploadPartCopy. */
import type { ReadResult } from "@quorumfs/client";
import { noop, plaintextSizeOf, type S3UploadTarget } from "@quorumfs/core";
import { downloading } from "@quorumfs/platform";
import { bodyOfSource } from "../body/checked-body.js";
import { type BodyOptions, factsOfBody, type RequestBody } from "../body/request-body.js";
import { encryptionHeaders } from "../encryption/headers.js";
import type { ObjectKey } from "../encryption/object-key.js";
import type { Answer } from "../http/answer.js";
import { slowAnswer } from "../http/slow-answer.js";
import { text, xmlDocument } from "../http/xml.js";
import { checkReadConditions } from "../objects/conditions.js";
import { copySourceOf, readSource, sourceHeaders } from "../objects/copy-source.js";
import { checksumXml } from "../objects/copy-object.js";
import { partNumberOf } from "../objects/object-parts.js";
import { checksumHeaders } from "../objects/object-headers.js";
import { rangeOfHeader } from "../objects/range.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { discardUpload } from "./abort-upload.js";
import { keyOfUpload } from "./upload-key.js";
import { noSuchUpload, type OpenUpload, uploadIdOf } from "./upload-records.js";

const partBytesMax = 5 * 1024 ** 3;

interface RequestedPart {
  readonly number: number;
  readonly target: S3UploadTarget;
  readonly upload: OpenUpload;
  readonly key: ObjectKey | undefined;
  /** The content is still read for its MD5, but the part may share the chunks of this read. */
  readonly copyOf?: ReadResult | undefined;
}

export async function uploadPart(call: Call): Promise<Answer> {
  const part = await requestedPart(call);
  const { etag, checksum } = await storePart(call, part, call.openBody({ isRequired: true, ...hashOptionsOf(part) }));
  return {
    status: 200,
    headers: { ETag: `"${etag}"`, ...checksumHeaders(checksum), ...encryptionHeaders(call, part.upload) },
  };
}

export async function uploadPartCopy(call: Call): Promise<Answer> {
  const part = await requestedPart(call);
  const source = await copySourceOf(call);
  const range = copyRange(call.header("x-amz-copy-source-range"));
  return slowAnswer(call, async () => {
    const { download } = await readSource(call, source, range);
    const { file, length } = download;
    return downloading(download, async (content) => {
      checkReadConditions(file, call.headers, { prefix: "x-amz-copy-source-" });
      if (range && length < range.length) {
        throw new S3Error(
          "InvalidRange",
          `Range specified is not valid for source object of size: ${plaintextSizeOf(file)}`,
        );
      }
      const { etag, checksum, modifiedAt } = await storePart(
        call,
        { ...part, copyOf: part.key ? undefined : download },
        bodyOfSource(content, { size: length, ...hashOptionsOf(part) }),
      );
      const result = xmlDocument(
        "CopyPartResult",
        text("LastModified", modifiedAt.toISOString()),
        text("ETag", `"${etag}"`),
        checksumXml(checksum),
      );
      return { headers: { ...sourceHeaders(file), ...encryptionHeaders(call, part.upload) }, body: result };
    });
  });
}

/** The SDK can compute the SHA-256 of what it stores. Unless that is ciphertext, `body.check` gets it from there. */
function hashOptionsOf({ upload, key }: RequestedPart): Pick<BodyOptions, "isSha256Given" | "checksum"> {
  return { isSha256Given: !key, checksum: upload.checksum?.algorithm };
}

/** A client that gives up aborts its upload while parts are still arriving, and nothing else would free those. */
async function storePart(call: Call, part: RequestedPart, body: RequestBody) {
  const { target, upload } = part;
  const storing = writePart(call, part, body);
  await storing.catch(noop);
  if (await call.context.uploads.isOpen(target, upload.uploadId).catch(() => true)) return storing;
  await discardUpload(call, target, upload.uploadId);
  throw noSuchUpload(upload.uploadId);
}

async function writePart(
  { name, signal, fs, context, holdMemory }: Call,
  { number, upload, key, copyOf }: RequestedPart,
  body: RequestBody,
) {
  const { uploadId, checksum: uploadChecksum } = upload;
  const { size } = body;
  if (size !== undefined && size > partBytesMax) {
    throw new S3Error("EntityTooLarge", "Your proposed upload exceeds the maximum allowed size");
  }
  if (key) holdMemory("encryption", size);
  const source = key?.encrypt(body, number) ?? { content: body, ...(size !== undefined && { size }) };
  // The first part may be the only one. Its hash is then the file's etag, which `sync` and `replicate` compare.
  const sha256 = body.awaitsSha256 || number === 1;
  const content = await fs.uploads.part(name, { uploadId, number, signal, sha256, copyOf, ...source });
  const digests = body.check(body.awaitsSha256 ? content.etag : undefined);
  const { checksum } = factsOfBody(digests);
  if (uploadChecksum && checksum && checksum.algorithm !== uploadChecksum.algorithm) {
    throw new S3Error(
      "InvalidRequest",
      `Checksum Type mismatch occurred, expected checksum Type: ${uploadChecksum.algorithm.toLowerCase()}, actual checksum ` +
        `Type: ${checksum.algorithm.toLowerCase()}`,
    );
  }
  const etag = key?.partEtagOf(digests.md5) ?? digests.md5;
  const sums = key ? { checksum: undefined, sealed: key.seal({ checksum }) } : { checksum: digests.checksum };
  const modifiedAt = await context.uploads.putPart(uploadId, {
    number,
    size: digests.size,
    md5: etag,
    ...sums,
    content,
  });
  return { etag, checksum, modifiedAt };
}

async function requestedPart(call: Call): Promise<RequestedPart> {
  const { id: bucketId } = await call.bucketInfo();
  const number = partNumberOf(call.parameter("partNumber"));
  const target = { bucketId, key: call.key };
  const upload = await call.context.uploads.find(target, uploadIdOf(call));
  return { number, target, upload, key: await keyOfUpload(call, upload) };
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
