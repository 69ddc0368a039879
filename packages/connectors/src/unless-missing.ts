import { ignore } from "@quorumfs/core";

/** Turns `not_found` into undefined. */
export function unlessMissing<T>(operation: Promise<T>): Promise<T | undefined> {
  return operation.catch(ignore("not_found"));
}

/** Resolves to undefined in place of a `permission_denied`. */
export function unlessDenied<Result>(call: Promise<Result>): Promise<Result | undefined> {
  return call.catch(ignore("permission_denied"));
}
