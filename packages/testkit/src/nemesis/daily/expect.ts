/** Comparisons with the model. The first that fails ends the run, since the model is worthless from then on. */
import { inspect, isDeepStrictEqual } from "node:util";
import { S3ServiceException } from "@aws-sdk/client-s3";
import { QuorumError } from "@quorumfs/core";

export function expectThat(holds: boolean, message: string): asserts holds {
  if (!holds) throw new QuorumError({ code: "internal", message });
}

export function expectEqual(what: string, actual: unknown, expected: unknown): void {
  if (isDeepStrictEqual(actual, expected)) return;
  const text = (value: unknown): string => inspect(value, { depth: 4, breakLength: Infinity, compact: true });
  expectThat(false, `${what}: expected ${text(expected)}, but got ${text(actual)}`);
}

/** @param refusal the status and the code, such as `404 NoSuchKey` */
export async function expectRefusal(request: Promise<unknown>, refusal: string): Promise<void> {
  expectThat(await isRefused(request, refusal), `expected ${refusal}, but the request succeeded`);
}

/** For a request that may succeed, or get one of these refusals. Any other failure is thrown. */
export async function isRefused(request: Promise<unknown>, ...refusals: readonly string[]): Promise<boolean> {
  try {
    await request;
    return false;
  } catch (thrown) {
    if (refusals.some((refusal) => failureText(thrown).startsWith(refusal))) return true;
    throw thrown;
  }
}

export function failureText(thrown: unknown): string {
  if (!(thrown instanceof S3ServiceException)) return QuorumError.from(thrown).message;
  return `${thrown.$metadata.httpStatusCode} ${thrown.name}: ${thrown.message}`;
}
