import { isRecord } from "../access/document-checks.js";
import { invalidArgument } from "../errors/invalid-argument.js";
import { quoteJson } from "../file/quote.js";

/** A value in a policy, with the way to it, so that an error can say where the mistake is. */
export class PolicyElement {
  readonly value: unknown;
  /** Like `Statement[1].Action`; empty for the whole policy. */
  readonly path: string;

  constructor(value: unknown, path = "") {
    this.value = value;
    this.path = path;
  }

  /** @param fault follows the name of the element */
  error(fault: string): Error {
    return invalidArgument(`${this.path === "" ? "the policy" : `the policy's ${this.path}`} ${fault}`);
  }

  unsupported(instead: string): Error {
    return this.error(`is ${quoteJson(this.value)}, which is not supported; use ${instead}`);
  }

  /** @param names the only ones that it may have */
  fields(names?: readonly string[]): ReadonlyMap<string, PolicyElement> {
    if (!isRecord(this.value)) throw this.error("must be an object");
    const entries = Object.entries(this.value);
    const unknown = entries.find(([name]) => names && !names.includes(name));
    if (unknown) throw this.error(`has the element ${quoteJson(unknown[0])}; use ${names?.join(", ")}`);
    const prefix = this.path === "" ? "" : `${this.path}.`;
    return new Map(entries.map(([name, value]) => [name, new PolicyElement(value, prefix + name.slice(0, 80))]));
  }

  /** The items of a list, or a single value as a list. */
  items(): readonly PolicyElement[] {
    if (!Array.isArray(this.value)) return [this];
    if (this.value.length === 0) throw this.error("is an empty list");
    return this.value.map((item, index) => new PolicyElement(item, `${this.path}[${index}]`));
  }

  get text(): string {
    if (typeof this.value === "string") return this.value;
    throw this.error("must be a string");
  }
}
