/**
 * Conditional writes and deletes. S3 identifies versions by ETag, and the cluster by number. So the gateway stats the
 * object, compares its ETag, and makes the write conditional on that version. After a concurrent write, it starts over.
 */
import { plaintextSizeOf, QuorumError } from "@quorumfs/core";
import type { ConditionOptions, FileInfo, QuorumFs } from "@quorumfs/client";
import { factsOf } from "@quorumfs/platform";
import type { Call, RepeatableMutation } from "../operations/call.js";
import { S3Error } from "../s3-error.js";
import { matches, preconditionFailed } from "./conditions.js";
import { currentFile } from "./stored-file.js";

/** What is passed to the cluster: the conditions, and the id that makes a retry safe. */
export type WriteOptions = ConditionOptions & RepeatableMutation & { readonly ifAbsent?: boolean };

/** As the client sends them. */
interface ETagConditions {
  readonly ifMatch: string | undefined;
  readonly ifNoneMatch: string | undefined;
}

/** Conditions that only deletes can have. They hold if there is no object. */
export interface DeleteConditions {
  readonly ifSize?: number | undefined;
  /** Seconds since 1970. */
  readonly ifModifiedSecond?: number | undefined;
}

interface AppendConditions {
  /** The required object size. 0 also matches a missing object. */
  readonly ifEndsAt?: number | undefined;
}

type Conditions = ETagConditions & DeleteConditions & AppendConditions;

export interface ConditionalWrite<Result> extends Conditions {
  readonly name: string;
  readonly mutation: RepeatableMutation;
  /**
   * Whether {@link run} can be retried after a failure. It cannot be retried once it has consumed the client's body.
   */
  readonly isRepeatable: boolean;
  /** @param base the version that `writeOptions.ifVersion` names */
  readonly run: (writeOptions: WriteOptions, base?: FileInfo) => Promise<Result>;
}

/** An attempt fails only if another writer has succeeded in the meantime. */
const roundsMax = 10;

/**
 * A hash that matches no content, so a write with this condition succeeds only if it has already been applied. A client
 * that retries after a lost response may find its own write, which must not fail its condition.
 */
export const onlyIfAlreadyApplied: ConditionOptions = { ifMatch: "0".repeat(64) };

/** @throws S3Error `PreconditionFailed`, `NoSuchKey`, `ConditionalRequestConflict`; and what `run` throws */
export async function runConditional<Result>(call: Call, write: ConditionalWrite<Result>): Promise<Result> {
  const { name, ifMatch, ifNoneMatch, ifSize, ifModifiedSecond, ifEndsAt, mutation, isRepeatable, run } = write;
  // `mutation.mayHaveRun` means that the S3 client marked this request as a retry. It is not passed on to the cluster,
  // which recognizes an earlier attempt by its request id anyway, unless many writes to the object have followed. In
  // that case, the flag would make the cluster answer `unknown_outcome` to every retry.
  const writeOptions = { requestId: mutation.requestId, mayHaveRun: false };
  if ((ifMatch ?? ifNoneMatch ?? ifSize ?? ifModifiedSecond ?? ifEndsAt) === undefined) return run(writeOptions);
  // The cluster can check "only if absent" by itself, so a first attempt needs no stat, unless that can spare it
  // reading a large body.
  if ((ifMatch ?? ifEndsAt) === undefined && ifNoneMatch === "*" && !mutation.mayHaveRun && isRepeatable) {
    return run({ ...writeOptions, ifAbsent: true }).catch((thrown: unknown) => {
      throw isConditionFailure(thrown) ? preconditionFailed("If-None-Match") : thrown;
    });
  }
  for (let round = 1; ; round += 1) {
    const file = await currentFile(call.fs, name);
    const refusal = refusalOf(file, write);
    // On a client's retry, the condition may fail only because the first attempt took effect. That is checked below.
    if (refusal && !mutation.mayHaveRun) throw refusal;
    try {
      // Ask whether an earlier attempt took effect, without changing the object. Here `mayHaveRun` is passed on, since
      // the refusal may be reported only if the cluster is sure that none did.
      if (refusal) return await run({ ...mutation, ...onlyIfAlreadyApplied });
      return await run({ ...writeOptions, ...(file ? { ifVersion: file.version } : { ifAbsent: true }) }, file);
    } catch (thrown) {
      if (!isConditionFailure(thrown)) throw thrown;
      if (refusal) throw refusal;
      if (isRepeatable && round < roundsMax) continue;
      const currentRefusal = refusalOf(await currentFile(call.fs, name), write);
      throw currentRefusal ?? conflict(thrown);
    }
  }
}

/**
 * Finds out whether a mutation has taken effect, even if later writes replaced it. If it has not, this call may prevent
 * it from ever taking effect.
 *
 * @returns the version that it created, if any
 */
export async function findEarlierWrite(
  fs: Pick<QuorumFs, "put">,
  name: string,
  requestId: string,
): Promise<FileInfo | undefined> {
  try {
    return (await fs.put(name, "", { ...onlyIfAlreadyApplied, requestId })).file;
  } catch (thrown) {
    if (isConditionFailure(thrown)) return undefined;
    throw thrown;
  }
}

export function isConditionFailure(thrown: unknown): boolean {
  return QuorumError.from(thrown).code === "precondition_failed";
}

/** @throws S3Error `PreconditionFailed` */
export function checkWriteConditions(file: FileInfo, conditions: Conditions): void {
  const refusal = refusalOf(file, conditions);
  if (refusal) throw refusal;
}

function refusalOf(file: FileInfo | undefined, conditions: Conditions): S3Error | undefined {
  const { ifMatch, ifNoneMatch, ifSize, ifModifiedSecond, ifEndsAt } = conditions;
  if (!file) {
    const mustExist = ifMatch !== undefined || (ifEndsAt ?? 0) > 0;
    return mustExist ? new S3Error("NoSuchKey", "The specified key does not exist.") : undefined;
  }
  const { etag } = factsOf(file);
  if (ifMatch !== undefined && !matches(ifMatch, etag)) return preconditionFailed("If-Match");
  if (ifNoneMatch !== undefined && matches(ifNoneMatch, etag)) return preconditionFailed("If-None-Match");
  if (ifSize !== undefined && ifSize !== plaintextSizeOf(file)) return preconditionFailed("x-amz-if-match-size");
  if (ifModifiedSecond !== undefined && ifModifiedSecond !== Math.floor(file.modifiedAt.getTime() / 1000)) {
    return preconditionFailed("x-amz-if-match-last-modified-time");
  }
  if (ifEndsAt !== undefined && ifEndsAt !== plaintextSizeOf(file)) {
    return new S3Error("InvalidWriteOffset", "The write offset does not match the current size of the object.");
  }
  return undefined;
}

function conflict(cause: unknown): S3Error {
  const message = "The conditional request cannot succeed due to a conflicting operation against this resource.";
  return new S3Error("ConditionalRequestConflict", message, { cause });
}
