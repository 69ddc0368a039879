import { QuorumError } from "@quorumfs/core";

/** Turns `not_found` into undefined. */
export function unlessMissing<T>(operation: Promise<T>): Promise<T | undefined> {
  return operation.catch((thrown: unknown) => {
    if (QuorumError.from(thrown).code === "not_found") return undefined;
    throw thrown;
  });
}

/** Resolves to undefined in place of a `permission_denied`. */
export function unlessDenied<Result>(call: Promise<Result>): Promise<Result | undefined> {
  return call.catch((thrown: unknown) => {
    if (QuorumError.from(thrown).code === "permission_denied") return undefined;
    throw thrown;
  });
}
