/** CompleteMultipartUpload: a single vote commits a version that references the parts. */
import { createHash } from "node:crypto";
import type { FileInfo } from "@quorumfs/client";
import { attributeOfEnvelope, QuorumError } from "@quorumfs/core";
import {
  attributeOfFacts,
  type Checksum,
  checksumAlgorithms,
  type ContentFacts,
  factsOf,
  loadChecksum,
  partRunsOf,
  partSumsOf,
} from "@quorumfs/platform";
import { checksumHeaderOf } from "../body/claimed-digests.js";
import { combineChecksums } from "../body/combine-checksums.js";
import { encryptedAttributesOf, type ObjectKey } from "../encryption/object-key.js";
import type { Answer, AnswerHeaders } from "../http/answer.js";
import { slowAnswer } from "../http/slow-answer.js";
import { text, xmlDocument } from "../http/xml.js";
import { malformed, parseXml, type XmlElement } from "../http/xml-request.js";
import { checksumXml } from "../objects/copy-object.js";
import { optionHeaders } from "../objects/object-options.js";
import { newVersionHeaders } from "../objects/object-version.js";
import { currentFile, storedVersion } from "../objects/stored-file.js";
import { findEarlierWrite, runConditional } from "../objects/write-condition.js";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { keyOfUpload, withOpenChecksum } from "./upload-key.js";
import { noSuchUpload, type OpenUpload, type StoredPart, uploadIdOf } from "./upload-records.js";

/** Room for ten thousand parts with an ETag and a checksum each. */
const bodyBytesMax = 4 * 1024 * 1024;
/** Applies to all parts but the last. */
const partBytesMin = 5 * 1024 * 1024;

export async function completeMultipartUpload(call: Call): Promise<Answer> {
  const { id: bucketId } = await call.bucketInfo();
  const content = await call.readDocument({ bytesMax: bodyBytesMax, isChecksumOfObject: true });
  // Clients differ in what they call the root, and MinIO takes any name.
  const listedParts = parseXml(content).all("Part");
  if (listedParts.length === 0) throw malformed();
  const uploadId = uploadIdOf(call);
  const target = { bucketId, key: call.key };
  const { uploads, log } = call.context;
  const resultOfRefusal = async (thrown: unknown) => {
    // An abort, or another completion, takes the parts away after it has closed the upload.
    const lacksParts = /^Invalid(Part|Argument)$/.test(S3Error.from(thrown).code);
    const refusal = lacksParts && !(await uploads.isOpen(target, uploadId)) ? noSuchUpload(uploadId) : thrown;
    const earlier =
      refusal instanceof S3Error && (await findEarlierCompletion(call, { uploadId, listedParts, refusal }));
    if (!earlier) throw refusal;
    return resultOf(call, earlier.facts, newVersionHeaders(earlier.file));
  };
  let completion: Completion;
  try {
    const upload = await uploads.find(target, uploadId);
    // As in S3, only checksums need the customer's key here. Many clients do not send it.
    const key = await keyOfUpload(call, upload, { isOptional: !upload.checksum });
    const parts = await chosenParts(call, listedParts, { uploadId, key });
    completion = { upload, key, parts, facts: await factsOfParts(call, upload, parts) };
  } catch (refusal) {
    return { status: 200, ...(await resultOfRefusal(refusal)) };
  }
  return slowAnswer(call, async () => {
    let file: FileInfo;
    try {
      file = await commitObject(call, completion);
    } catch (thrown) {
      if (S3Error.from(thrown).code !== "InvalidArgument") throw thrown;
      return resultOfRefusal(thrown);
    }
    // The object exists now, even if this fails. In the background, `UploadUpkeep` removes leftover records.
    await uploads.close(target, uploadId).catch((thrown: unknown) => {
      log.warn("s3.upload-not-forgotten", { uploadId, error: QuorumError.from(thrown) });
    });
    // Of two completions at once, the second finds the version of the first, which may have listed other parts.
    if (hasOtherParts(file, { uploadId, etag: completion.facts.etag })) throw noSuchUpload(uploadId);
    return resultOf(call, completion.facts, { ...newVersionHeaders(file), ...optionHeaders(call, completion.upload) });
  });
}

interface Completion {
  readonly upload: OpenUpload;
  readonly key: ObjectKey | undefined;
  readonly parts: readonly StoredPart[];
  /** What S3 clients will see of the object's content: its ETag, checksum and part sizes. */
  readonly facts: ContentFacts;
}

/** Handles a retry: an earlier completion's response was lost, or it is still deleting the upload's records. */
async function findEarlierCompletion(
  { fs, name }: Call,
  {
    uploadId,
    listedParts,
    refusal,
  }: { readonly uploadId: string; readonly listedParts: readonly XmlElement[]; readonly refusal: S3Error },
): Promise<{ readonly file: Pick<FileInfo, "versionId">; readonly facts: ContentFacts } | undefined> {
  const file = await currentFile(fs, name);
  const facts = file && factsOf(file);
  const listedEtag = () => etagOfParts(withoutDuplicates(listedParts).map(([, element]) => md5Of(element)));
  if (file && facts?.upload === uploadId) return facts.etag === listedEtag() ? { file, facts } : undefined;
  // The upload may have completed, and its object been overwritten since. `findEarlierWrite` detects that by sending a
  // dummy write with the upload's request id. That may keep a real completion, which has the same id, from ever taking
  // effect, so call it only if the upload is already gone.
  const replaced = refusal.code === "NoSuchUpload" ? await findEarlierWrite(fs, name, uploadId) : undefined;
  if (!replaced) return undefined;
  const etag = listedEtag();
  return hasOtherParts(await storedVersion(fs, replaced), { uploadId, etag })
    ? undefined
    : { file: replaced, facts: { etag } };
}

/** Whether a completion with another list of parts has made this version. */
function hasOtherParts(file: FileInfo, { uploadId, etag }: Readonly<Record<"uploadId" | "etag", string>>): boolean {
  const stored = factsOf(file);
  return stored.upload === uploadId && stored.etag !== etag;
}

async function chosenParts(
  call: Call,
  listedParts: readonly XmlElement[],
  { uploadId, key }: { readonly uploadId: string; readonly key: ObjectKey | undefined },
): Promise<readonly StoredPart[]> {
  const stored = new Map<number, StoredPart>();
  for await (const part of call.context.uploads.parts(uploadId)) stored.set(part.number, withOpenChecksum(part, key));
  let previousNumber = 0;
  const chosen = withoutDuplicates(listedParts).map(([number, element]) => {
    if (number < previousNumber) {
      const message = "The list of parts was not in ascending order. Parts must be ordered by part number.";
      throw new S3Error("InvalidPartOrder", message);
    }
    previousNumber = number;
    const part = stored.get(number);
    if (!part || !matchesListedPart(part, element)) throw invalidPart(number);
    return part;
  });
  const undersizedPart = chosen.slice(0, -1).find(({ size }) => size < partBytesMin);
  if (!undersizedPart) return chosen;
  throw new S3Error("EntityTooSmall", "Your proposed upload is smaller than the minimum allowed size", {
    elements: {
      ProposedSize: String(undersizedPart.size),
      MinSizeAllowed: String(partBytesMin),
      PartNumber: String(undersizedPart.number),
      ETag: undersizedPart.md5,
    },
  });
}

/** A client that has sent a part twice may list both; the later one wins. */
function withoutDuplicates(listedParts: readonly XmlElement[]): readonly (readonly [number: number, XmlElement])[] {
  const numbered = listedParts.map((element) => {
    const number = Number(element.text("PartNumber"));
    if (!Number.isInteger(number)) throw malformed();
    return [number, element] as const;
  });
  return numbered.filter(([number], index) => numbered[index + 1]?.[0] !== number);
}

/** The ETag must match. A listed checksum is compared only if the part was stored with the same algorithm. */
function matchesListedPart({ md5, checksum }: StoredPart, element: XmlElement): boolean {
  const sums = checksumAlgorithms.flatMap((algorithm) => {
    const value = element.text(`Checksum${algorithm}`);
    return value === undefined ? [] : [{ algorithm, value }];
  });
  return (
    md5Of(element) === md5 &&
    sums.every((sum) => checksum?.algorithm !== sum.algorithm || checksum.value === sum.value.trim())
  );
}

function md5Of(element: XmlElement): string {
  return (element.text("ETag") ?? "").trim().replace(/^"(.*)"$/, "$1");
}

function etagOfParts(md5s: readonly string[]): string {
  const hash = createHash("md5");
  for (const md5 of md5s) hash.update(md5, "hex");
  return `${hash.digest("hex")}-${md5s.length}`;
}

function invalidPart(number: number): S3Error {
  const message =
    "One or more of the specified parts could not be found. The part may not have been uploaded, or the specified entity " +
    "tag may not match the part's entity tag.";
  return new S3Error("InvalidPart", message, { elements: { PartNumber: String(number) } });
}

/** @throws S3Error `BadDigest`, `InvalidRequest`: the parts do not match the declared checksum or size */
async function factsOfParts(call: Call, upload: OpenUpload, parts: readonly StoredPart[]): Promise<ContentFacts> {
  const checksum = upload.checksum && (await checksumOfParts(upload.checksum, parts));
  await checkClaimedChecksum(call, checksum, parts);
  const size = parts.reduce((sum, part) => sum + part.size, 0);
  const claimedSize = call.header("x-amz-mp-object-size");
  if (claimedSize !== undefined && Number(claimedSize) !== size) {
    const message = `The provided 'x-amz-mp-object-size' header value ${claimedSize} does not match what was computed: ${size}`;
    throw new S3Error("InvalidRequest", message);
  }
  return {
    etag: etagOfParts(parts.map(({ md5 }) => md5)),
    checksum,
    parts: partRunsOf(parts.map((part) => part.size)),
    partSums:
      checksum &&
      partSumsOf(
        parts.map((part) => part.checksum?.value ?? ""),
        upload.attributes,
      ),
    upload: upload.uploadId,
  };
}

/** @param checksum computed with the algorithm chosen when the upload was created, if any */
async function checkClaimedChecksum(
  call: Call,
  checksum: Checksum | undefined,
  parts: readonly StoredPart[],
): Promise<void> {
  const claimedType = call.header("x-amz-checksum-type");
  if (checksum && claimedType !== undefined && claimedType !== checksum.type) {
    throw new S3Error("InvalidRequest", `The upload was created with the checksum type ${checksum.type}.`);
  }
  for (const algorithm of checksumAlgorithms) {
    const claimed = call.header(checksumHeaderOf(algorithm));
    if (claimed === undefined) continue;
    if (!parts.every((part) => part.checksum?.algorithm === algorithm)) {
      const message = `The ${algorithm} of an upload can be checked only if CreateMultipartUpload names that algorithm.`;
      throw new S3Error("NotImplemented", message);
    }
    // If the upload was created without a checksum algorithm, the type has to be inferred from the request.
    const isComposite = claimedType === "COMPOSITE" || /-\d+$/.test(claimed) || !algorithm.startsWith("CRC");
    const { value } =
      checksum ?? (await checksumOfParts({ algorithm, type: isComposite ? "COMPOSITE" : "FULL_OBJECT" }, parts));
    // The SDKs omit the `-N` suffix with the number of parts.
    if (claimed === value || claimed === value.replace(/-\d+$/, "")) continue;
    throw new S3Error(
      "BadDigest",
      `The ${algorithm.toLowerCase()} you specified did not match the calculated checksum.`,
    );
  }
}

async function checksumOfParts(
  { algorithm, type }: Omit<Checksum, "value">,
  parts: readonly StoredPart[],
): Promise<Checksum> {
  await loadChecksum(algorithm);
  const sums = parts.map((part) => ({ size: part.size, value: part.checksum?.value ?? "" }));
  return { algorithm, type, value: combineChecksums(algorithm, type, sums) };
}

async function commitObject(call: Call, { upload, key, parts, facts }: Completion): Promise<FileInfo> {
  const { name, headers, fs } = call;
  const { uploadId, lock, partsKey } = upload;
  const describe = (hash: string) =>
    partsKey === undefined
      ? attributeOfFacts(hash, facts)
      : encryptedAttributesOf(hash, facts, { partsKey, parts, sums: key?.seal(facts) });
  await key?.renew(call.context);
  const { file } = await runConditional(call, {
    name,
    ifMatch: headers["if-match"],
    ifNoneMatch: headers["if-none-match"],
    // An earlier attempt, here or through another gateway, used the same id.
    mutation: { requestId: uploadId, mayHaveRun: true },
    isRepeatable: true,
    run: (writeOptions) =>
      fs.uploads.complete(name, {
        ...writeOptions,
        ...(lock && { lock }),
        uploadId,
        mayHaveRun: true,
        parts: parts.map(({ content }) => content),
        ciphertext: partsKey !== undefined,
        attributes: ({ etag }) => ({
          ...upload.attributes,
          ...(key && attributeOfEnvelope(key.envelope)),
          ...describe(etag),
        }),
      }),
  });
  return file;
}

function resultOf(call: Call, { etag, checksum }: ContentFacts, headers: AnswerHeaders) {
  const { bucket, key } = call;
  const location = call.origin + call.head.path;
  const body = xmlDocument(
    "CompleteMultipartUploadResult",
    text("Location", location),
    text("Bucket", bucket),
    text("Key", key),
    text("ETag", `"${etag}"`),
    checksumXml(checksum),
  );
  // Unlike S3, MinIO has the ETag in a header too.
  return { headers: { ...headers, ETag: `"${etag}"` }, body };
}
