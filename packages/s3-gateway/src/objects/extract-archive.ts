/**
 * A Snowball upload, as in MinIO: each file of a tar archive becomes an object. The signature and the checksums cover
 * only the whole archive, so it is first kept in the cluster. It is then read twice: to check every file, and to store
 * them.
 */
import { posix } from "node:path";
import { inlineBytesMax, KeyedQueue, checkPath, sharerOf } from "@quorumfs/core";
import { iteratedSource, objectKeyBytes } from "@quorumfs/platform";
import { factsOfHeaders } from "../auth/authorize.js";
import { latin1OfUtf8 } from "../auth/hoisted-headers.js";
import { bodyOfSource } from "../body/checked-body.js";
import { factsOfBody } from "../body/request-body.js";
import { type TarEntry, tarEntries } from "../body/tar-entries.js";
import { ObjectKey } from "../encryption/object-key.js";
import { requestedKey } from "../encryption/requested.js";
import { checkKey } from "../http/address.js";
import type { Answer } from "../http/answer.js";
import type { RequestHead } from "../http/request-head.js";
import type { Call } from "../operations/call.js";
import { checkHeaders, extractOperation, withoutEmptyHeaders } from "../operations/request-headers.js";
import { S3Error } from "../s3-error.js";
import { checksumHeaders } from "./object-headers.js";
import { lockOfRequest } from "./object-lock.js";
import { putEncrypted } from "./store-encrypted.js";
import { attributesOfRequest, storeObject } from "./store-object.js";

/** S3's limit for one PUT. It holds before and after decompression. */
const archiveBytesMax = 5 * 1024 ** 3;
const optionPrefix = "x-amz-meta-minio-snowball-";
const recordPrefix = "minio.metadata.";
/** Headers of the request that are meant for its files. Others, such as `Content-Type`, describe the archive. */
const inheritedHeaders =
  /^x-amz-(acl|tagging|storage-class|server-side-encryption.*|object-lock-.*|meta-(?!(minio-)?snowball-).*)$/;

interface ArchivedObject {
  readonly key: string;
  readonly headers: RequestHead["headers"];
  readonly entry: TarEntry;
}

export async function extractArchive(call: Call): Promise<Answer> {
  const { bucket, fs, signal } = call;
  const path = prefixOf(call) || call.key;
  await call.access.admitLate({ action: "s3:PutObject", bucket, path, facts: factsOfHeaders(call.headers) });
  await call.bucketInfo();
  // An archive of files that are to be encrypted is kept under a key that only this request has.
  const customerKey = requestedKey(call) && call.context.random.bytes(objectKeyBytes);
  const key = customerKey && (await ObjectKey.wrap(call, { kind: "customer", customerKey }));
  const body = call.openBody({ isSha256Given: !key, isRequired: true, bytesMax: archiveBytesMax });
  if (body.size === undefined) throw new S3Error("MissingContentLength", "An archive needs a Content-Length.");
  const { size } = body;
  return call.context.uploads.withScratchFile(call.requestId, async (name) => {
    const { file } = key
      ? await putEncrypted(call, name, { key, body, attributes: {} })
      : await fs.put(name, body, { size, signal, keepOnFailure: false });
    const { etag, checksum } = factsOfBody(body.check(file.etag));
    call.allowSilence();
    const objects = async function* () {
      yield* allowedObjects(call, tarEntries((await fs.read(name, { signal, customerKey })).body, archiveBytesMax));
    };
    for await (const _checked of objects());
    await call.context.fanOuts.run(sharerOf(call.identity), writesOf(call, objects()), (write) => write());
    return { status: 200, headers: { ETag: `"${etag}"`, ...checksumHeaders(checksum) } };
  });
}

function isOn(call: Call, option: string): boolean {
  return call.header(optionPrefix + option)?.toLowerCase() === "true";
}

/** Empty, or with a slash at its end. */
function prefixOf(call: Call): string {
  const given = Buffer.from(call.header(`${optionPrefix}prefix`) ?? "", "latin1").toString();
  const folder = cleaned(given);
  return folder && `${folder}/`;
}

/** `./a//b/` becomes `a/b`, and `.` becomes empty. @throws S3Error `InvalidArgument` */
function cleaned(name: string): string {
  const parts = posix.normalize(name).split("/");
  if (parts[0] === "..") throw new S3Error("InvalidArgument", "A name in an archive must not lead out of it.");
  return parts.filter((part) => part !== "" && part !== ".").join("/");
}

async function* allowedObjects(call: Call, entries: AsyncIterable<TarEntry>): AsyncGenerator<ArchivedObject> {
  const prefix = prefixOf(call);
  const inherited = Object.entries(call.headers).filter(([name]) => inheritedHeaders.test(name));
  for await (const entry of entries) {
    call.signal.throwIfAborted();
    if (entry.kind === "special" || (entry.kind === "directory" && isOn(call, "ignore-dirs"))) continue;
    let object: ArchivedObject;
    try {
      if (!entry.isNameUtf8) throw new S3Error("InvalidArgument", "Its name is not in UTF-8.");
      const name = cleaned(entry.name);
      if (name === "" && entry.kind === "directory") continue;
      const key = checkKey(prefix + checkPath(name) + (entry.kind === "directory" ? "/" : ""));
      object = { key, headers: withoutEmptyHeaders(Object.fromEntries([...inherited, ...headersOf(entry)])), entry };
      await checkObject(call, object);
    } catch (thrown) {
      const { code, status, message } = S3Error.from(thrown);
      if (isOn(call, "ignore-errors") && (status < 500 || code === "NotImplemented")) continue;
      const file = JSON.stringify(entry.name.slice(0, 200));
      throw new S3Error(code, `The file ${file} of the archive cannot be stored: ${message}`, { cause: thrown });
    }
    yield object;
  }
}

function headersOf({ records }: TarEntry): (readonly [name: string, value: string])[] {
  return [...records].flatMap(([name, value]) =>
    name.startsWith(recordPrefix)
      ? [[name.slice(recordPrefix.length).toLowerCase(), latin1OfUtf8(value)] as const]
      : [],
  );
}

/** Applies the checks of a PutObject. */
async function checkObject(call: Call, object: ArchivedObject): Promise<void> {
  const { key, headers, entry } = object;
  if (entry.kind === "unreadable") {
    throw new S3Error("NotImplemented", "Hard links and sparse files are not supported.");
  }
  if (entry.records.has("minio.versionId")) throw new S3Error("NotImplemented", "A version id cannot be chosen.");
  await call.access.require({ action: "s3:PutObject", bucket: call.bucket, path: key, facts: factsOfHeaders(headers) });
  checkHeaders(extractOperation, headers);
  if (requestedKey(call, headers) && !requestedKey(call)) {
    throw new S3Error("NotImplemented", "A file can ask for encryption only if the request for its archive does.");
  }
  await attributesOfRequest(call, object);
  await lockOfRequest(call, object);
}

/** Yields a write for each small file, whose content it has read. It stores a large one itself, as that streams by. */
async function* writesOf(call: Call, objects: AsyncIterable<ArchivedObject>): AsyncGenerator<() => Promise<unknown>> {
  // Of two files with one name, the later one must win.
  const queueByKey = new KeyedQueue();
  let steps = 0;
  for await (const { key, headers, entry } of objects) {
    const { size } = entry;
    const mutation = call.step((steps += 1));
    const store = (fragments: AsyncIterable<Uint8Array> | readonly Uint8Array[]) => {
      const openBody = () => bodyOfSource(iteratedSource(fragments), { size });
      return queueByKey.run(key, () => storeObject(call, { key, headers, openBody, mutation }));
    };
    if (size > inlineBytesMax) {
      await store(entry.content);
      continue;
    }
    const fragments: Uint8Array[] = [];
    for await (const fragment of entry.content) fragments.push(fragment);
    yield () => store(fragments);
  }
}
