/** A browser upload: a form whose last field is the file, and whose other fields take the place of headers. */
import type { IncomingMessage } from "node:http";
import { Busboy, type BusboyFileStream, type BusboyInstance } from "@fastify/busboy";
import { type Clock, noop } from "@quorumfs/core";
import { latin1OfUtf8 } from "../auth/hoisted-headers.js";
import type { RequestHead } from "../http/request-head.js";
import { S3Error } from "../s3-error.js";
import { CheckedBody, type SizeRange } from "./checked-body.js";
import { claimedDigestsOf } from "./claimed-digests.js";
import { type BodySink, IncomingBytes } from "./incoming-bytes.js";
import type { BodyOptions, RequestBody } from "./request-body.js";

export interface PostForm {
  /** The fields before the file: names in lower case, `${filename}` in `key` replaced. */
  readonly fields: ReadonlyMap<string, string>;
  /** The fields as Latin-1 headers; for example, `acl` becomes `x-amz-acl`. */
  readonly headers: RequestHead["headers"];
  /** @throws S3Error `InvalidRequest`, `InvalidDigest` */
  openFile(options?: FileOptions): RequestBody;
  /** Discards the file if it is not needed. Idempotent. */
  close(): void;
}

export interface FileOptions extends Pick<BodyOptions, "isSha256Given" | "checksum"> {
  /** What the policy allows. */
  readonly sizeRange?: SizeRange | undefined;
}

// S3 allows 20 KB for all fields together, most of it for the policy.
const fieldBytesMax = 20 * 1024;
const fieldsMax = 100;
const partHeaderBytesMax = 4096;

/**
 * Resolves when the file begins.
 *
 * @throws S3Error `MalformedPOSTRequest`, `InvalidArgument`: no file; `IncompleteBody`, `RequestTimeout`
 */
export async function readForm(
  request: IncomingMessage,
  head: RequestHead,
  { clock }: { readonly clock: Clock },
): Promise<PostForm> {
  const parser = parserOf(head);
  const source = new IncomingBytes(request, clock);
  const fields = new Map<string, string>();
  const file = new Promise<FilePart>((resolve, reject) => {
    parser.on("field", (name, value, isNameTruncated, isValueTruncated) => {
      if (isNameTruncated || isValueTruncated) reject(malformed(`field ${name} has more than ${fieldBytesMax} bytes`));
      fields.set(name.toLowerCase(), value);
    });
    parser.on("fieldsLimit", () => reject(malformed(`it has more than ${fieldsMax} fields`)));
    parser.on("file", (_, stream, filename) => {
      // Otherwise, the reader of the file would wait forever.
      parser.on("error", (cause) => stream.destroy(refusalOf(cause)));
      // Without a listener, an error before the first read would end the process. That read still gets the error.
      stream.on("error", noop);
      resolve({ stream, filename });
    });
    parser.on("finish", () =>
      reject(new S3Error("InvalidArgument", "POST requires exactly one file upload per request.")),
    );
    parser.on("error", (cause) => reject(refusalOf(cause)));
  });
  const close = (): void => {
    source.close();
    parser.destroy();
  };
  void feed(parser, source);
  try {
    const { stream, filename } = await file;
    const key = fields.get("key");
    if (key !== undefined) fields.set("key", withFilename(key, filename));
    const headers = headersOf(fields);
    const openFile = (options?: FileOptions): RequestBody =>
      new CheckedBody({
        ...options,
        size: undefined,
        claimed: claimedDigestsOf(headers),
        source: { writeTo: (sink) => pushFile(stream, sink).finally(close) },
      });
    return { fields, headers, openFile, close };
  } catch (thrown) {
    close();
    throw thrown;
  }
}

/** @throws S3Error `MalformedPOSTRequest` */
function withFilename(key: string, filename: string): string {
  const fragments = key.split("${filename}");
  // A small form could otherwise make a key of megabytes.
  if ((fragments.length - 1) * filename.length > fieldBytesMax)
    throw malformed(`field key has more than ${fieldBytesMax} bytes`);
  return fragments.join(filename);
}

interface FilePart {
  readonly stream: BusboyFileStream;
  readonly filename: string;
}

/** @throws S3Error `MalformedPOSTRequest` */
function parserOf({ headers }: RequestHead): BusboyInstance {
  try {
    return new Busboy({
      headers: { "content-type": headers["content-type"] ?? "" },
      // Some clients give every field a file name, so the file is recognized by its field name instead.
      isPartAFile: (name) => name?.toLowerCase() === "file",
      limits: {
        fields: fieldsMax,
        fieldSize: fieldBytesMax,
        files: 1,
        headerSize: partHeaderBytesMax,
        headerPairs: 20,
      },
    });
  } catch (cause) {
    throw malformed("its Content-Type names no boundary", cause);
  }
}

/** Feeds the parser only as fast as the file is read. */
async function feed(parser: BusboyInstance, source: IncomingBytes): Promise<void> {
  try {
    await source.writeTo((bytes) => (parser.write(bytes) ? undefined : drained(parser)));
    parser.end();
  } catch (thrown) {
    parser.destroy(S3Error.from(thrown));
  }
}

function drained(parser: BusboyInstance): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      parser.off("drain", done).off("close", done);
      resolve();
    };
    parser.on("drain", done).on("close", done);
  });
}

async function pushFile(stream: BusboyFileStream, sink: BodySink): Promise<void> {
  try {
    for await (const bytes of stream as AsyncIterable<Buffer>) await sink(bytes);
  } catch (cause) {
    throw refusalOf(cause);
  }
}

function headersOf(fields: ReadonlyMap<string, string>): RequestHead["headers"] {
  const nameOf = (field: string): string => (field === "acl" ? "x-amz-acl" : field);
  return Object.fromEntries([...fields].map(([name, value]) => [nameOf(name), latin1OfUtf8(value)]));
}

function refusalOf(cause: unknown): S3Error {
  return cause instanceof S3Error ? cause : malformed("its parts are incomplete or cannot be parsed", cause);
}

function malformed(fault: string, cause?: unknown): S3Error {
  const message = `The body of your POST request is not well-formed multipart/form-data: ${fault}.`;
  return new S3Error("MalformedPOSTRequest", message, { cause });
}
