/**
 * Logs failed and slow operations with their request id. Everything fails during an outage, so lines are rate-limited;
 * the next line says how many were dropped.
 */
import { type Clock, type Log, parseEntryPath, type QuorumError } from "@quorumfs/core";
import { Hex } from "../hex.js";
import { outcomeOf } from "../operation-meter.js";

/** Operations slower than this are logged. It is far above normal latency. */
export const slowOperationMs = 1000;
/** Votes of this node's replica that are slower than this are logged. */
export const slowVoteMs = 500;

const linesPerSecondMax = 20;

/** The log fields that identify an operation. */
export interface LoggedOperation {
  readonly operation: string;
  readonly bucket: string;
  readonly path: string;
  /** 16 bytes, or empty if the operation has no request id. */
  readonly requestId: Uint8Array;
}

export class OperationLog {
  readonly #clock: Clock;
  readonly #log: Log;
  #currentSecond = -1;
  #linesThisSecond = 0;
  #droppedLines = 0;

  constructor(options: { readonly clock: Clock; readonly log: Log }) {
    this.#clock = options.clock;
    this.#log = options.log;
  }

  /** Logs a failed operation. Errors that occur in normal use go to `debug`. */
  failed(operation: LoggedOperation, error: QuorumError, tookMs: number): void {
    const { code, message: reason } = error;
    const fields = { ...operation, requestId: new Hex(operation.requestId), code, reason, tookMs: Math.round(tookMs) };
    if (outcomeOf(code) !== "failed") this.#log.debug("file.failed", fields);
    else this.#warn("file.failed", fields);
  }

  /** Logs a successful operation that took longer than {@link slowOperationMs}. */
  slow(operation: LoggedOperation, tookMs: number): void {
    this.#warn("file.slow", { ...operation, requestId: new Hex(operation.requestId), tookMs: Math.round(tookMs) });
  }

  /** Logs a vote that took longer than {@link slowVoteMs}. */
  slowVote(
    fields: { readonly vote: string; readonly from: number; readonly path: string; readonly requestId: Uint8Array },
    tookMs: number,
  ): void {
    this.#warn("vote.slow", {
      ...fields,
      ...fileFields(fields.path),
      requestId: new Hex(fields.requestId),
      tookMs: Math.round(tookMs),
    });
  }

  #warn(event: string, fields: object): void {
    const second = Math.floor(this.#clock.nowMs() / 1000);
    if (second !== this.#currentSecond) {
      this.#currentSecond = second;
      this.#linesThisSecond = 0;
    }
    if (this.#linesThisSecond >= linesPerSecondMax) {
      this.#droppedLines += 1;
      return;
    }
    this.#linesThisSecond += 1;
    const leftOut = this.#droppedLines;
    this.#droppedLines = 0;
    this.#log.warn(event, leftOut === 0 ? { ...fields } : { ...fields, leftOut });
  }
}

/** The register of an older version is named by its file's path, a NUL and its id. */
function fileFields(register: string): { readonly path: string; readonly versionId?: number } {
  if (!register.includes("\0")) return { path: register };
  const { path, id } = parseEntryPath(register);
  return { path, versionId: id };
}
