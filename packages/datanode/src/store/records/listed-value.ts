import type { Content, RequestMark, Value } from "@quorumfs/core";
import { RecordFields } from "./recorded-value.js";

const omitted: Content = Object.freeze({ kind: "omitted" });
const none: Content = Object.freeze({ kind: "none" });
const noRing: readonly RequestMark[] = Object.freeze([]);

/**
 * A value as listings show it, without its content or ring of recent requests. Each field is decoded on demand, so that
 * a listing can pass on the attributes in their stored form.
 */
export class ListedValue extends RecordFields implements Value {
  #attributes: ReadonlyMap<string, string> | undefined;

  override get attributes(): ReadonlyMap<string, string> {
    return (this.#attributes ??= this.record.attributes);
  }

  get content(): Content {
    return this.record.isTombstone ? none : omitted;
  }

  get ring(): readonly RequestMark[] {
    return noRing;
  }
}
