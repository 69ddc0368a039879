import type { ReadResult } from "../../model/file.js";

type Body = ReadResult["body"];

/**
 * Gives a result a `body` that is opened at its first use. All results share one getter: V8 keeps a getter of an object
 * literal in the old generation, where it would hold the whole read and its buffers until the next full collection.
 */
export function withLazyBody(open: () => Body, rest: Omit<ReadResult, "body">): ReadResult {
  return Object.assign(new LazyBody(open), rest);
}

class LazyBody {
  static readonly #property = {
    enumerable: true,
    configurable: true,
    get(this: LazyBody): Body {
      return (this.#body ??= this.#open());
    },
  };
  declare readonly body: Body;
  readonly #open: () => Body;
  #body: Body | undefined;

  constructor(open: () => Body) {
    this.#open = open;
    // An own property, so that it survives when a caller spreads the result.
    Object.defineProperty(this, "body", LazyBody.#property);
  }
}
