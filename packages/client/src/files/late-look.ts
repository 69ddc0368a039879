/**
 * Gets an outcome for a mutation that is in doubt only because this client knew an old version of its file.
 *
 * A file remembers its last eight mutations. If they do not reach back to the version that the client has seen, and the
 * client's first attempt went unanswered, then no coordinator can rule out that the attempt ran and was forgotten. That
 * happens without any other writer: to a gateway that has just started, beside DataNodes that are being restarted.
 *
 * Reading each file before its first write would prevent it, but would double the cost of every new file. So the read
 * is made afterwards, and counts if the version that it finds is older than the mutation. That is no proof: the clocks
 * may differ, and a purge brings an older time back. After eight other changes, the mutation is then applied twice. An
 * S3 client that repeats a failed put or delete risks the same, so gateways do this, and other programs only if they ask.
 *
 * It is only for mutations that give the file a new time. After any other, the file would always look unchanged.
 */
import { type Clock, noop, QuorumError } from "@quorumfs/core";
import type { Mutation } from "@quorumfs/proto";
import type { FileInfo } from "../model/file.js";

/** What DataNodes suggest after contention. */
const contendedRetryAfterMs = 20;

export interface LateLookOptions<Result> {
  readonly mutation: Mutation;
  readonly timeoutMs: number;
  /** Runs the mutation. */
  readonly run: (timeoutMs: number) => Promise<Result>;
  readonly stat: (timeoutMs: number) => Promise<{ readonly file: FileInfo }>;
  readonly clock: Clock;
}

/** @throws QuorumError as `run`; an `unknown_outcome` has `retryAfterMs` if the file is being written */
export function runWithLateLook<Result>(options: LateLookOptions<Result>): Promise<Result> {
  const { mutation, timeoutMs, run, stat, clock } = options;
  // An earlier call may have begun at any time, and a version from elsewhere has the time that it had there.
  if (mutation.mayHaveRun || mutation.origin) return run(timeoutMs);
  // A repetition could fail its condition because of the first attempt, and would report that as certain.
  if (mutation.condition?.test) return run(timeoutMs);
  const beganAtMs = clock.wallMs();
  const deadlineMs = clock.nowMs() + timeoutMs;
  const remainingMs = () => Math.floor(deadlineMs - clock.nowMs());
  return run(timeoutMs).catch(async (thrown: unknown) => {
    const { code, message, details, cause } = QuorumError.from(thrown);
    if (code !== "unknown_outcome" || remainingMs() <= 0) throw thrown;
    const file = (await stat(remainingMs()).catch(noop))?.file;
    if (file && file.modifiedAt.getTime() > beganAtMs) {
      throw new QuorumError({ code, message, details: { retryAfterMs: contendedRetryAfterMs, ...details }, cause });
    }
    if (!file || file.version <= mutation.seenVersion || remainingMs() <= 0) throw thrown;
    // The first attempt may still arrive. It keeps the old version, so it can run only where it would see this one's mark.
    mutation.seenVersion = file.version;
    mutation.mayHaveRun = true;
    return run(remainingMs());
  });
}
