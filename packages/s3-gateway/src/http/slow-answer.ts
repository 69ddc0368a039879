/**
 * Responses to operations that may take minutes, such as completing an upload of ten thousand parts. Clients give up
 * after a minute of silence, so the response starts after a few seconds and sends spaces until the result is ready. An
 * error then arrives with status 200, which SDKs expect for these operations.
 */
import { within } from "@quorumfs/core";
import type { Call } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { type Answer, type AnswerHeaders, errorDocument } from "./answer.js";

const silentMs = 5_000;
/**
 * The delay is longer in a versioned bucket, because the version id is a header and cannot be sent once the response
 * has started. Backup programs fail without it.
 */
const silentIfVersionedMs = 45_000;
const spaceEveryMs = 10_000;
const declaration = '<?xml version="1.0" encoding="UTF-8"?>\n';

interface Result {
  /** Sent only if the work ends before the response starts. */
  readonly headers?: AnswerHeaders;
  readonly body: string;
}

/** @param work can ask whether the status 200 has been sent */
export async function slowAnswer(
  call: Call,
  work: (hasStarted: () => boolean) => Promise<Result>,
  startAfterMs = call.context.buckets.find(call.bucket)?.versioning ? silentIfVersionedMs : silentMs,
): Promise<Answer> {
  const { clock } = call.context;
  let hasStarted = false;
  const pendingResult = work(() => hasStarted);
  const earlyResult = await within(clock, startAfterMs, pendingResult, undefined);
  if (earlyResult !== undefined) return { status: 200, ...earlyResult };
  hasStarted = true;
  // Catch here, because nothing awaits this promise if the client disconnects.
  const finalBody = pendingResult.then(
    ({ body }) => body,
    (thrown: unknown) => errorText(call, thrown),
  );
  async function* answer(): AsyncGenerator<Uint8Array, void, undefined> {
    yield Buffer.from(declaration);
    for (;;) {
      const text = await within(clock, spaceEveryMs, finalBody, undefined);
      if (text !== undefined) return yield Buffer.from(text.replace(declaration, ""));
      yield Buffer.from(" ");
    }
  }
  return { status: 200, headers: { "Content-Type": "application/xml" }, body: answer() };
}

/** The error document for a response that has already started. */
function errorText(call: Call, thrown: unknown): string {
  const { requestId, head, context } = call;
  const failure = S3Error.from(thrown);
  if (failure.status >= 500) context.log.warn("s3.request-failed", { requestId, code: failure.code, error: failure });
  return errorDocument(failure, { resource: head.path, requestId });
}
