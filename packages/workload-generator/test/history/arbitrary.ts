import * as fc from "fast-check";
import type { MutationOutcome, Operation, OperationCondition } from "../../src/index.js";

const value = fc.constantFrom("a", "b", "c");
const version = fc.integer({ min: 1, max: 5 });
const mutationCondition = fc.oneof(
  fc.record({ kind: fc.constant("version" as const), version }),
  fc.record({ kind: fc.constant("value" as const), value }),
);
const condition = fc.oneof(fc.constant({ kind: "absent" as const }), mutationCondition);
const maybe = <T>(arbitrary: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> => fc.option(arbitrary, { nil: undefined });

const outcome: fc.Arbitrary<MutationOutcome> = fc.oneof(
  { weight: 6, arbitrary: maybe(version).map((it) => ({ kind: "done" as const, ...field("version", it) })) },
  {
    weight: 2,
    arbitrary: maybe(fc.integer({ min: 0, max: 5 })).map((it) => ({
      kind: "condition_failed" as const,
      ...field("currentVersion", it),
    })),
  },
  { weight: 1, arbitrary: fc.constant({ kind: "failed" as const }) },
  { weight: 3, arbitrary: fc.constant({ kind: "unknown" as const }) },
);

function field<Name extends string, T>(name: Name, it: T | undefined): { [K in Name]?: T } {
  return it === undefined ? {} : ({ [name]: it } as { [K in Name]?: T });
}

const times = fc
  .tuple(fc.integer({ min: 0, max: 12 }), fc.integer({ min: 0, max: 6 }))
  .map(([startedAt, length]) => ({ file: "f", client: "c", startedAt, endedAt: startedAt + length }));

/** Independent random operations, which mostly form impossible histories. */
const anyOperation: fc.Arbitrary<Operation> = fc.oneof(
  fc.tuple(times, value, maybe(version)).map(([time, seen, at]) => ({
    ...time,
    kind: "read" as const,
    outcome: { kind: "found" as const, value: seen, ...field("version", at) },
  })),
  times.map((time) => ({ ...time, kind: "read" as const, outcome: { kind: "absent" as const } })),
  fc.tuple(times, value, maybe(condition), outcome).map(([time, written, precondition, mutationOutcome]) => ({
    ...time,
    kind: "write" as const,
    value: written,
    ...field("condition", precondition),
    outcome: mutationOutcome,
  })),
  fc
    .tuple(times, fc.option(mutationCondition, { nil: undefined, freq: 2 }), outcome, fc.boolean())
    .map(([time, precondition, mutationOutcome, missingOk]) => ({
      ...time,
      kind: "delete" as const,
      missingOk,
      ...field("condition", precondition),
      outcome: mutationOutcome,
    })),
);

export const anyHistory = fc.array(anyOperation, { minLength: 1, maxLength: 6 });

interface Step {
  readonly action: "read" | "write" | "delete";
  readonly value: string;
  readonly precondition: OperationCondition | undefined;
  readonly slack: readonly [number, number];
  readonly versionStep: number;
  readonly outcome: "seen" | "half seen" | "unknown, done" | "unknown, not done";
}

function step(values: fc.Arbitrary<string>): fc.Arbitrary<Step> {
  return fc.record({
    action: fc.constantFrom("read", "write", "write", "delete"),
    value: values,
    precondition: maybe(condition),
    slack: fc.tuple(fc.integer({ min: 0, max: 4 }), fc.integer({ min: 0, max: 4 })),
    versionStep: fc.integer({ min: 1, max: 2 }),
    outcome: fc.constantFrom("seen", "seen", "half seen", "unknown, done", "unknown, not done"),
  });
}

/** A valid history: steps of a real register, each with its start and end widened. */
export function possibleHistory(options: { maxLength: number; unique?: boolean }): fc.Arbitrary<Operation[]> {
  return fc
    .array(step(value), { minLength: 1, maxLength: options.maxLength })
    .map((steps) => historyOf(options.unique ? steps.map((it, index) => ({ ...it, value: `v${index}` })) : steps));
}

function historyOf(steps: readonly Step[]): Operation[] {
  let current: string | undefined;
  let currentVersion = 0;
  return steps.map((planned, index): Operation => {
    const time = {
      file: "f",
      client: `c${index}`,
      startedAt: index * 2 - planned.slack[0],
      endedAt: index * 2 + planned.slack[1],
    };
    const showsVersion = planned.outcome === "seen";
    const unknown = planned.outcome === "unknown, done" || planned.outcome === "unknown, not done";
    if (planned.action === "read") {
      if (unknown) return { ...time, kind: "read", outcome: { kind: "unknown" } };
      if (current === undefined) return { ...time, kind: "read", outcome: { kind: "absent" } };
      return {
        ...time,
        kind: "read",
        outcome: { kind: "found", value: current, ...(showsVersion ? { version: currentVersion } : {}) },
      };
    }
    const precondition =
      planned.action === "delete" && planned.precondition?.kind === "absent" ? undefined : planned.precondition;
    const holds =
      precondition === undefined
        ? planned.action === "write" || current !== undefined
        : conditionHolds(precondition, current, currentVersion);
    const versionFound = current === undefined ? 0 : currentVersion;
    const isDone = holds && planned.outcome !== "unknown, not done";
    if (isDone) {
      current = planned.action === "write" ? planned.value : undefined;
      currentVersion += planned.versionStep;
    }
    if (planned.action === "delete" && precondition === undefined && planned.outcome === "half seen") {
      return { ...time, kind: "delete", missingOk: true, outcome: { kind: "done" } };
    }
    const outcome: MutationOutcome = unknown
      ? { kind: "unknown" }
      : isDone
        ? { kind: "done", ...(showsVersion ? { version: currentVersion } : {}) }
        : { kind: "condition_failed", ...(showsVersion ? { currentVersion: versionFound } : {}) };
    if (planned.action === "write") {
      return { ...time, kind: "write", value: planned.value, ...field("condition", precondition), outcome };
    }
    return {
      ...time,
      kind: "delete",
      ...field("condition", precondition?.kind === "absent" ? undefined : precondition),
      outcome,
    };
  });
}

function conditionHolds(
  precondition: OperationCondition,
  current: string | undefined,
  currentVersion: number,
): boolean {
  switch (precondition.kind) {
    case "absent":
      return current === undefined;
    case "version":
      return current !== undefined && currentVersion === precondition.version;
    case "value":
      return current === precondition.value;
  }
}

/** A valid history with one operation shifted in time or replaced. It may or may not still be valid. */
export const perturbedHistory: fc.Arbitrary<Operation[]> = fc
  .tuple(possibleHistory({ maxLength: 6 }), anyOperation, fc.nat(), fc.integer({ min: -8, max: 8 }))
  .map(([history, other, where, shift]) => {
    const index = where % history.length;
    return history.map((operation, at) => {
      if (at !== index) return operation;
      if (shift === 0) return other;
      return { ...operation, startedAt: operation.startedAt + shift, endedAt: operation.endedAt + shift };
    });
  });
