/**
 * What the fuzzers of our parsers share. Noise rarely gets past a parser's first check, so the inputs are valid ones
 * with a few changes.
 */
import { expect, test } from "@jest/globals";
import * as fc from "fast-check";
import { isSoak } from "./suite.js";

const timeoutMs = 30 * 60_000;

export interface Fuzzer<Input> {
  readonly input: fc.Arbitrary<Input>;
  /** How many inputs CI tries, in a second or two. */
  readonly runs: number;
  /** All that `run` may return. Each must occur, which shows that the inputs get far enough into the parser. */
  readonly outcomes: readonly string[];
  readonly run: (input: Input) => string | Promise<string>;
}

/** Declares a test. */
export function fuzz<Input>(name: string, { input, runs, outcomes, run }: Fuzzer<Input>): void {
  const seen = new Set<string>();
  const property = fc.property(input, async (value) => {
    const outcome = await run(value);
    if (!outcomes.includes(outcome)) throw new Error(`the outcome is ${outcome}, not one of ${outcomes.join(", ")}`);
    seen.add(outcome);
  });
  test(
    name,
    async () => {
      await fc.assert(property, { numRuns: isSoak ? 100 * runs : runs });
      expect(seen).toEqual(new Set(outcomes));
    },
    timeoutMs,
  );
}

/** The code of an error of the expected class. Anything else is thrown again. */
export function codeOf(thrown: unknown, expected: new (...args: never[]) => { readonly code: string }): string {
  if (thrown instanceof expected) return thrown.code;
  throw thrown;
}

/** Removes some bytes and puts others there. `at` wraps around at the end of the input. */
export interface Edit {
  readonly at: number;
  readonly removed: number;
  readonly added: readonly number[];
}

/** Unlike `fc.nat`, it does not prefer the ends of its range. */
export const position = fc.noBias(fc.nat());

/** Any bytes, and those that make the smallest and largest numbers in either byte order. */
const bytes = fc.oneof(
  fc.array(fc.nat(255), { minLength: 1, maxLength: 4 }),
  fc.constantFrom(
    [0],
    [1],
    [0x80],
    [0xff],
    [0, 0, 0, 0],
    [0xff, 0xff],
    [0xff, 0xff, 0xff, 0xff],
    [0xff, 0xff, 0xff, 0x7f],
  ),
);

/** Keeps the length. */
export const overwrite: fc.Arbitrary<Edit> = fc
  .record({ at: position, added: bytes })
  .map((edit) => ({ ...edit, removed: edit.added.length }));

/** Overwrites, inserts, removes, or cuts off the rest. */
export const anyEdit: fc.Arbitrary<Edit> = fc.oneof(
  { weight: 3, arbitrary: overwrite },
  fc.record({ at: position, removed: fc.constant(0), added: bytes }),
  fc.record({ at: position, removed: fc.constantFrom(1, 2, 8, Infinity), added: fc.constant([]) }),
);

export function edited(original: Uint8Array, edits: readonly Edit[]): Buffer {
  return edits.reduce((input, { at, removed, added }) => {
    const start = at % Math.max(1, input.length);
    return Buffer.concat([input.subarray(0, start), Buffer.from(added), input.subarray(start + removed)]);
  }, Buffer.from(original));
}

/** Splits the input as a network might. */
export function fragmentsOf(input: Buffer, cuts: readonly number[]): Buffer[] {
  const ends = [...cuts.map((cut) => cut % (input.length + 1)).sort((a, b) => a - b), input.length];
  return ends.map((end, index) => input.subarray(ends[index - 1] ?? 0, end)).filter(({ length }) => length > 0);
}

/** JSON texts that trouble code which converts or prints a value. */
const awkwardJson = [
  '{"toString":0,"valueOf":0}',
  '{"__proto__":{"Effect":"Allow"}}',
  "1e999",
  '"\\ud800"',
  "[".repeat(9000) + "]".repeat(9000),
];

/** The document as JSON, with up to two of its values replaced: by its other values, by any JSON, or by nothing. */
export function editedJson(document: object): fc.Arbitrary<string> {
  const parts: string[] = [];
  const collect = (value: unknown): void => {
    parts.push(JSON.stringify(value));
    if (typeof value === "object" && value !== null) Object.values(value).forEach(collect);
  };
  collect(document);
  const replacement = fc.oneof(
    fc.constantFrom(...parts),
    fc.constantFrom(undefined, ...awkwardJson),
    fc.json({ maxDepth: 2 }),
    fc.tuple(fc.constantFrom(...parts), anyEdit).map(([part, edit]) => String(edited(Buffer.from(part), [edit]))),
  );
  return fc.array(fc.tuple(position, replacement), { maxLength: 2 }).map((changes) => {
    const replaced = new Map(changes.map(([at, text]) => [at % parts.length, text]));
    let next = 0;
    const print = (value: unknown): string | undefined => {
      const index = next++;
      let text = JSON.stringify(value);
      if (typeof value === "object" && value !== null) {
        const members = Object.entries(value).flatMap(([name, member]) => {
          const printed = print(member);
          return printed === undefined ? [] : [Array.isArray(value) ? printed : `${JSON.stringify(name)}:${printed}`];
        });
        text = Array.isArray(value) ? `[${members.join()}]` : `{${members.join()}}`;
      }
      return replaced.has(index) ? replaced.get(index) : text;
    };
    return print(document) ?? "";
  });
}
