/** An operation's response. All responses are written here. */
import type { ServerResponse } from "node:http";
import type { ReadResult } from "@quorumfs/client";
import { readerGone, streamSink } from "@quorumfs/platform";
import type { S3Error } from "../s3-error.js";
import { text } from "./xml.js";

export type AnswerHeaders = Record<string, string | number | undefined>;

export interface Answer {
  readonly status: number;
  readonly headers?: AnswerHeaders;
  /** A string is XML. For a stream, the length must be in `headers`. */
  readonly body?: string | Uint8Array | AsyncIterable<Uint8Array> | Download;
}

/** An object's content, which the SDK pushes to the response. That is cheaper than iterating over it. */
type Download = Pick<ReadResult, "writeTo">;

export const noContent: Answer = { status: 204 };

interface FailedRequest {
  readonly resource: string;
  readonly requestId: string;
}

export function errorAnswer(error: S3Error, request: FailedRequest): Answer {
  const { status, headers } = error;
  return status === 304 ? { status, headers } : { status, headers, body: errorDocument(error, request) };
}

export function errorDocument({ code, message, elements }: S3Error, { resource, requestId }: FailedRequest): string {
  const extraElements = Object.entries(elements).map(([name, value]) => text(name, value));
  return (
    `<?xml version="1.0" encoding="UTF-8"?>\n<Error>${text("Code", code)}${text("Message", message)}${extraElements.join("")}` +
    `${text("Resource", resource)}${text("RequestId", requestId)}${text("HostId", requestId)}</Error>`
  );
}

export interface WriteOptions {
  readonly isHead: boolean;
  /** Headers for any response to this request, written after the response's own. */
  readonly extraHeaders: AnswerHeaders;
  readonly onFirstByte: () => void;
  /** Sends the response immediately but delays ending it, since Node.js may close the connection when it ends. */
  readonly endAfter?: Promise<void> | undefined;
}

/**
 * Resolves once this process has sent the response. Rejects if a stream's source fails. The headers of a stream wait
 * for its first byte, so that an error can still take their place.
 */
export async function writeAnswer(
  response: ServerResponse,
  { status, headers = {}, body }: Answer,
  { isHead, extraHeaders, onFirstByte, endAfter }: WriteOptions,
): Promise<void> {
  const isWhole = typeof body === "string" || body instanceof Uint8Array;
  // A flat list goes to the socket directly, whereas setHeader would check and store each header.
  const lines: string[] = [];
  addLines(lines, headers);
  addLines(lines, extraHeaders);
  if (typeof body === "string" && headers["Content-Type"] === undefined) lines.push("Content-Type", "application/xml");
  const hasLength = headers["Content-Length"] !== undefined || status === 204 || status === 304;
  if (!hasLength && (isWhole || isHead || body === undefined)) {
    lines.push("Content-Length", String(isWhole ? Buffer.byteLength(body) : 0));
  }
  if (isHead || isWhole || body === undefined) {
    response.writeHead(status, lines);
    const content = isHead || !isWhole ? undefined : body;
    if (endAfter) {
      if (content === undefined) response.flushHeaders();
      else response.write(content);
      void endAfter.then(() => response.end());
    } else response.end(content);
    onFirstByte();
    return;
  }
  await streamBody(body, response, () => {
    response.writeHead(status, lines);
    onFirstByte();
  });
}

function addLines(lines: string[], headers: AnswerHeaders): void {
  for (const name in headers) {
    const value = headers[name];
    if (value !== undefined) lines.push(name, typeof value === "string" ? value : String(value));
  }
}

async function streamBody(
  body: AsyncIterable<Uint8Array> | Download,
  response: ServerResponse,
  begin: () => void,
): Promise<void> {
  const send = streamSink(response);
  const write = (bytes: Uint8Array): Promise<void> => {
    if (!response.headersSent && !response.destroyed) begin();
    return send(bytes);
  };
  try {
    if ("writeTo" in body) await body.writeTo(write);
    else for await (const bytes of body) await write(bytes);
  } catch (thrown) {
    if (thrown !== readerGone) throw thrown;
    // A write can fail before the socket reports its close, and the response would then look complete.
    response.destroy();
    return;
  }
  if (!response.headersSent) begin();
  response.end();
}
