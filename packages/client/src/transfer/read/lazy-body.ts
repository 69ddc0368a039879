import type { ReadResult } from "../../model/file.js";

type Body = ReadResult["body"];

const bodyOf = Symbol("bodyOf");

/**
 * All results share one getter. V8 keeps a getter of an object literal in the old generation, where it would hold the
 * whole read and its buffers until the next full collection.
 */
const bodyProperty = {
  enumerable: true,
  configurable: true,
  get(this: { [bodyOf](): Body }): Body {
    return this[bodyOf]();
  },
};

/** Gives a result a `body` that is opened at its first use. */
export function withLazyBody(open: () => Body, result: Omit<ReadResult, "body">): ReadResult {
  let body: Body | undefined;
  Object.defineProperty(result, bodyOf, { configurable: true, value: () => (body ??= open()) });
  return Object.defineProperty(result, "body", bodyProperty) as ReadResult;
}
