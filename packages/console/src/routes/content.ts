/**
 * Streams file contents between a browser and the cluster without storing them. Backpressure applies in both
 * directions, and a disconnect on either side cancels the other.
 *
 * Contents are untrusted, so they must never run in the console's origin: they are served as untyped, sandboxed
 * attachments. A preview has a type, but only one of a few that no browser treats as a page, whatever
 * type is stored.
 */
import type { IncomingMessage } from "node:http";
import type { GetOptions, QuorumFs, ReadResult } from "@quorumfs/client";
import { type ByteSink, type ByteSource, invalidArgument, plaintextSizeOf, QuorumError, Shares } from "@quorumfs/core";
import { contentTypeOfName, downloading, lendOnce, readerGone, streamSink } from "@quorumfs/platform";
import { fragmentsOf, Refusal } from "@quorumfs/service/http";
import type { DeletedFile, StoredFile } from "../api/index.js";
import { pdfHeaders, previewTypeOf } from "../files/preview.js";
import { fileView, voteView } from "../views/file-view.js";
import type { RequestContext, Routes } from "./route.js";

/** Transfers share the client's memory. These limits leave half of the console's connections to its pages. */
export const uploadsMax = 96;
export const downloadsMax = 128;
const retryAfterMs = 2_000;
/** For larger uploads, the condition is also checked up front, so that it does not fail only after gigabytes. */
const precheckBytes = 1024 * 1024;

/** A parsed Range header. */
type ByteRange =
  | { readonly from: number; readonly length: number | undefined }
  /** A number of bytes at the end. */
  | { readonly suffixBytes: number };

export function contentRoutes(): Routes {
  const uploads = transferLimit(uploadsMax);
  const downloads = transferLimit(downloadsMax);
  return {
    "GET /api/files/content": (context) => downloads.run(context.sharer, () => download(context)),
    "GET /api/files/preview": (context) => downloads.run(context.sharer, () => download(context, { isPreview: true })),
    "PUT /api/files/content": (context) => uploads.run(context.sharer, () => upload(context)),
    "DELETE /api/files/content": remove,
  };
}

/** Limits concurrent transfers. Extra ones are rejected rather than queued, since a waiting browser looks hung. */
export function transferLimit(transfersMax: number): Shares {
  const message = `${transfersMax} transfers of this kind are already running; try again when one has ended`;
  return new Shares(transfersMax, { message, details: { retryAfterMs } });
}

export async function download(context: RequestContext, { isPreview = false } = {}): Promise<undefined> {
  const { request, response, signal } = context;
  const name = fileNameOf(context);
  const client = await context.client();
  const call = { versionId: context.query.text("versionId"), dataKey: context.namedKeys.dataKeyOf, signal };
  const { result, isPartial } = await readRange(client, name, request, call);
  const { file, offset, length } = result;
  // Any other file stays an attachment.
  const previewType = isPreview ? previewTypeOf(file) : undefined;
  return sendBody(context, async (sink) => {
    response.setHeader("Content-Type", previewType ?? "application/octet-stream");
    response.setHeader("Content-Disposition", attachmentHeader(file.path));
    response.setHeader("Content-Security-Policy", "sandbox; default-src 'none'");
    if (previewType === "application/pdf") {
      response.setHeader("Content-Disposition", attachmentHeader(file.path).replace("attachment", "inline"));
      for (const [header, value] of Object.entries(pdfHeaders)) response.setHeader(header, value);
    }
    response.setHeader("Content-Length", length);
    response.setHeader("Accept-Ranges", "bytes");
    response.setHeader("ETag", versionTag(file.version));
    response.setHeader("Last-Modified", file.modifiedAt.toUTCString());
    if (isPartial) {
      response.statusCode = 206;
      response.setHeader("Content-Range", `bytes ${offset}-${offset + length - 1}/${plaintextSizeOf(file)}`);
    }
    if (request.method === "HEAD") await result.body.cancel();
    else await downloading(result, (content) => content.writeTo(sink));
  });
}

/** Ends the response after `write`. If that fails, the response breaks off, so that it cannot pass for a whole one. */
export async function sendBody(
  { response, signal }: RequestContext,
  write: (sink: ByteSink) => Promise<void>,
): Promise<undefined> {
  try {
    await write(streamSink(response));
    response.end();
    return undefined;
  } catch (thrown) {
    // A client that has disconnected needs no error; one that is still there sees the truncated response.
    response.destroy();
    if (signal.aborted || thrown === readerGone) return undefined;
    throw thrown;
  }
}

export async function readRange(
  client: QuorumFs,
  name: string,
  { headers }: IncomingMessage,
  call: Pick<GetOptions, "versionId" | "dataKey" | "signal">,
): Promise<{ readonly result: ReadResult; readonly isPartial: boolean }> {
  const range = parseByteRange(headers.range);
  const readWhole = async () => ({ result: await client.read(name, call), isPartial: false });
  if (!range) return readWhole();
  const { file } = await client.stat(name, call);
  // The file has changed since the download began, so send all of it.
  const ifRange = headers["if-range"];
  if (ifRange !== undefined && ifRange !== versionTag(file.version)) return readWhole();
  const size = plaintextSizeOf(file);
  const offset = "suffixBytes" in range ? Math.max(0, size - range.suffixBytes) : range.from;
  const length = "suffixBytes" in range ? size - offset : range.length;
  if (offset >= size || length === 0) {
    throw new Refusal(
      416,
      "invalid_argument",
      `the range starts at byte ${offset}, past the end of the file (${size} bytes)`,
    );
  }
  const part = await client.read(name, { offset, ...(length !== undefined && { length }), ...call });
  if (part.file.version === file.version) return { result: part, isPartial: true };
  // The file was overwritten after the stat, so this range would not fit the bytes that the browser has.
  await part.body.cancel();
  return readWhole();
}

export async function upload(context: RequestContext): Promise<StoredFile> {
  const { request, response, query, signal } = context;
  const bucket = query.required("bucket");
  const name = fileNameOf(context);
  const size = sizeOf(request);
  const condition = conditionOf(request);
  const client = await context.client();
  if (condition.kind !== "none" && (size ?? Infinity) > precheckBytes) await precheck(client, name, condition, signal);
  const type = contentTypeOf(name, request);
  const stored = await context.namedKeys.put(client, name, contentOf(request), {
    ...(type !== undefined && { attributes: { "content-type": type } }),
    ...(size !== undefined && { size }),
    ...(condition.kind === "absent" && { ifAbsent: true }),
    ...(condition.kind === "version" && { ifVersion: condition.version }),
    signal,
  });
  response.statusCode = condition.kind === "absent" ? 201 : 200;
  response.setHeader("ETag", versionTag(stored.file.version));
  return { bucket, file: fileView(stored.file), vote: voteView(stored) };
}

async function remove(context: RequestContext): Promise<DeletedFile> {
  const condition = conditionOf(context.request);
  if (condition.kind === "absent") throw invalidArgument("a delete accepts only If-Match");
  const deleted = await (
    await context.client()
  ).delete(fileNameOf(context), {
    ...(condition.kind === "version" && { ifVersion: condition.version }),
    signal: context.signal,
  });
  return { version: deleted.version, vote: voteView(deleted) };
}

export function fileNameOf({ query }: RequestContext): string {
  return `${query.required("bucket")}/${query.required("path")}`;
}

type Condition =
  | { readonly kind: "none" }
  | { readonly kind: "absent" }
  | { readonly kind: "version"; readonly version: number };

function conditionOf({ headers }: IncomingMessage): Condition {
  const ifAbsent = headers["if-none-match"];
  const ifVersion = headers["if-match"];
  if (ifAbsent === undefined && ifVersion === undefined) return { kind: "none" };
  if (ifAbsent !== undefined && ifVersion !== undefined)
    throw invalidArgument("If-None-Match and If-Match cannot be used together");
  if (ifAbsent !== undefined) {
    if (ifAbsent.trim() === "*") return { kind: "absent" };
    throw invalidArgument("If-None-Match accepts only *, which means that the file must not exist");
  }
  const version = Number(/^"?(\d+)"?$/.exec((ifVersion ?? "").trim())?.[1]);
  if (Number.isSafeInteger(version)) return { kind: "version", version };
  throw invalidArgument('If-Match must be the version of the file in quotes, for example "17"');
}

/**
 * Checks the condition before the upload. The commit still decides, but a condition that fails now will almost
 * certainly fail then.
 */
async function precheck(client: QuorumFs, name: string, condition: Condition, signal: AbortSignal): Promise<void> {
  const currentVersion = await client.stat(name, { signal }).then(
    ({ file }) => file.version,
    (thrown: unknown) => {
      const error = QuorumError.from(thrown);
      if (error.code === "not_found") return 0;
      if (error.code === "permission_denied") return undefined;
      throw error;
    },
  );
  // A key that may only write leaves the condition to the put.
  if (currentVersion === undefined) return;
  const conditionHolds = condition.kind === "version" ? currentVersion === condition.version : currentVersion === 0;
  if (conditionHolds) return;
  throw new QuorumError({
    code: "precondition_failed",
    message: currentVersion === 0 ? `${name} does not exist` : `${name} is at version ${currentVersion}`,
    details: { currentVersion },
  });
}

/** The name comes first, because browsers ask their system, and Windows calls a CSV file an Excel sheet. */
function contentTypeOf(name: string, { headers }: IncomingMessage): string | undefined {
  const sent = headers["content-type"] ?? "";
  // These two are what programs send when they know nothing.
  const isVague = /^application\/(octet-stream|x-www-form-urlencoded)\b/i.test(sent);
  return contentTypeOfName(name) ?? (!isVague && /^[\w.+-]+\/[ -~]{1,200}$/.test(sent) ? sent : undefined);
}

function sizeOf({ headers }: IncomingMessage): number | undefined {
  const header = headers["content-length"];
  if (header === undefined) return undefined;
  const size = Number(header);
  if (Number.isSafeInteger(size)) return size;
  throw invalidArgument(`${JSON.stringify(header.slice(0, 40))} is not a valid Content-Length`);
}

/** Throws if the client disconnects before the end of the body, which Node.js reports only if we check. */
function contentOf(request: IncomingMessage): ByteSource {
  return {
    async writeTo(sink) {
      for await (const fragment of fragmentsOf(request)) await lendOnce([fragment], sink);
      if (!request.complete) throw new QuorumError({ code: "cancelled", message: "the upload ended early" });
    },
  };
}

function versionTag(version: number): string {
  return `"${version}"`;
}

/**
 * A Content-Disposition for the last segment of a path, in a form that every browser accepts. @see RFC 6266, RFC 8187
 */
export function attachmentHeader(path: string): string {
  const name = path.slice(path.lastIndexOf("/") + 1);
  const asciiName = name.replace(/[^\w.\- ]/g, "_").slice(0, 200);
  const encodedName = encodeURIComponent(name).replace(
    /['()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  );
  return `attachment; filename="${asciiName}"; filename*=UTF-8''${encodedName}`;
}

/** @returns undefined for several ranges or an invalid one; the whole file is then sent (RFC 9110, 14.1.2) */
function parseByteRange(header: string | undefined): ByteRange | undefined {
  const match = /^bytes=(\d*)-(\d*)$/.exec((header ?? "").trim());
  if (!match) return undefined;
  const [from, to] = [numberIn(match[1]), numberIn(match[2])];
  if (from === undefined) return to === undefined ? undefined : { suffixBytes: to };
  if (to === undefined) return { from, length: undefined };
  return to < from ? undefined : { from, length: to - from + 1 };
}

function numberIn(digits: string | undefined): number | undefined {
  const value = digits === undefined || digits === "" ? NaN : Number(digits);
  return Number.isSafeInteger(value) ? value : undefined;
}
