import type { SourcePatch } from "../../patched-sources.js";

/** A patch that removes a rule, and the story that must then fail. */
export interface Mutant extends SourcePatch {
  readonly rule: string;
  /** The story's name, or a part of it. */
  readonly story: string;
  /** The error's message, or some of its properties. */
  readonly failure: RegExp | object;
  readonly secondPatch?: SourcePatch;
}

type Row = readonly [rule: string, story: string, file: string, find: string, replace: string];
type RowOfStory = readonly [rule: string, file: string, find: string, replace: string];

export const failedAssertion = { code: "ERR_ASSERTION" };

export function fromRows(failure: Mutant["failure"], rows: readonly Row[]): Mutant[] {
  return rows.map(([rule, story, file, find, replace]) => ({ rule, story, file, find, replace, failure }));
}

/** For rules whose stories fail with messages of their own. */
export function withHarms(rows: readonly (readonly [...Row, harm: RegExp])[]): Mutant[] {
  return rows.map(([rule, story, file, find, replace, failure]) => ({ rule, story, file, find, replace, failure }));
}

/** @param rules those that each story needs; without one, the story fails an assertion */
export function byStory(rules: Readonly<Record<string, readonly RowOfStory[]>>): Mutant[] {
  return Object.entries(rules).flatMap(([story, rows]) =>
    rows.map(([rule, file, find, replace]) => ({ rule, story, file, find, replace, failure: failedAssertion })),
  );
}
