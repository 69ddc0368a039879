import type { IncomingMessage } from "node:http";
import { type Clock, invalidArgument } from "@quorumfs/core";
import { Refusal } from "./refusal.js";

/** Enough for a 1 KiB token, or a bucket's name and settings. */
const jsonBytesMax = 16 * 1024;
/** More than the longest policy. A text may be repeated in an answer, or joined to each of a thousand names. */
const textCharsMax = 64 * 1024;
const jsonWithinMs = 10_000;

/**
 * The body of a request that carries JSON.
 *
 * @throws QuorumError `invalid_argument`
 */
export async function readJson(request: IncomingMessage, clock: Clock, bytesMax = jsonBytesMax): Promise<unknown> {
  const type = request.headers["content-type"] ?? "";
  if (!/^application\/json\s*(;|$)/i.test(type)) {
    throw new Refusal(415, "invalid_argument", "the body must be JSON, with Content-Type: application/json");
  }
  const cancel = clock.after(jsonWithinMs, () => request.destroy());
  const fragments: Buffer[] = [];
  let bytes = 0;
  try {
    for await (const fragment of fragmentsOf(request)) {
      bytes += fragment.length;
      if (bytes > bytesMax) throw new Refusal(413, "invalid_argument", `the body is larger than ${bytesMax} bytes`);
      fragments.push(fragment);
    }
  } finally {
    cancel();
  }
  try {
    const parsed: unknown = JSON.parse(Buffer.concat(fragments).toString("utf8"));
    return parsed;
  } catch {
    throw invalidArgument("the body is not JSON");
  }
}

/** Iterates over a request's body. A response can still be sent if the reader stops early. */
export function fragmentsOf(request: IncomingMessage): AsyncIterable<Buffer> {
  return request.iterator({ destroyOnReturn: false });
}

/** Validating accessors for the fields of a JSON object. */
export class Fields {
  readonly #values: ReadonlyMap<string, unknown>;

  /** @throws QuorumError `invalid_argument` if the value is not an object, or has unknown fields */
  constructor(value: unknown, knownFields: readonly string[]) {
    if (typeof value !== "object" || value === null || Array.isArray(value))
      throw invalidArgument("the body must be a JSON object");
    const unknownField = Object.keys(value).find((key) => !knownFields.includes(key));
    if (unknownField !== undefined)
      throw invalidArgument(
        `unknown field ${JSON.stringify(unknownField.slice(0, 80))}; known fields: ${knownFields.join(", ")}`,
      );
    this.#values = new Map(Object.entries(value));
  }

  text(name: string): string | undefined {
    const value = this.#values.get(name);
    if (value === undefined) return undefined;
    if (typeof value !== "string") throw invalidArgument(`${name} must be text`);
    if (value.length > textCharsMax) throw invalidArgument(`${name} has more than ${textCharsMax} characters`);
    return value;
  }

  number(name: string): number | undefined {
    const value = this.#values.get(name);
    if (value === undefined || (typeof value === "number" && Number.isFinite(value))) return value;
    throw invalidArgument(`${name} must be a number`);
  }

  whole(name: string, max: number): number | undefined {
    const value = this.number(name);
    if (value === undefined || (Number.isInteger(value) && value >= 1 && value <= max)) return value;
    throw invalidArgument(`${name} must be a whole number from 1 to ${max}`);
  }

  flag(name: string): boolean | undefined {
    const value = this.#values.get(name);
    if (value === undefined || typeof value === "boolean") return value;
    throw invalidArgument(`${name} must be true or false`);
  }

  /** For a value that the caller checks itself. */
  unchecked(name: string): unknown {
    return this.#values.get(name);
  }

  /** The items still have to be checked. A list that is missing is empty. */
  list(name: string, lengthMax: number): readonly unknown[] {
    const value = this.#values.get(name) ?? [];
    if (Array.isArray(value) && value.length <= lengthMax) return value;
    throw invalidArgument(`${name} must be a list of at most ${lengthMax} items`);
  }

  oneOf<Choice extends string>(name: string, choices: readonly Choice[]): Choice | undefined {
    const value = this.text(name);
    if (value === undefined) return undefined;
    const choice = choices.find((candidate) => candidate === value);
    if (choice !== undefined) return choice;
    throw invalidArgument(`${name} must be one of ${choices.join(", ")}`);
  }
}
