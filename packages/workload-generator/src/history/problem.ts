/**
 * Prepares one file's history for the search: numbers the values, drops operations that carry no information, and fills
 * in what can be deduced without searching.
 */
import { type MutationOperation, type Operation, type ReadOperation, type WriteOperation } from "./operation.js";
import { type Change, type Observed, type Test, absent } from "./register-state.js";

interface Interval {
  readonly startedAt: number;
  /** Infinity if the outcome is unknown. */
  readonly endedAt: number;
}

/** An operation that is known to have taken effect, and so must be linearized. */
export type Step = Interval &
  (
    | { readonly kind: "observation"; readonly observation: Observed }
    | {
        readonly kind: "change";
        readonly change: Change;
        /**
         * Whether this is an unconditional write whose version and value were never observed. Such writes differ only
         * in their times.
         */
        readonly plain: boolean;
      }
  );

/**
 * A group of changes of unknown outcome that differ only in their start times, sorted by those. A search that needs one
 * of them can always use the earliest.
 */
export interface UncertainChanges {
  readonly change: Change;
  readonly startsAt: readonly number[];
}

export interface Problem {
  /** In order of start. */
  readonly steps: readonly Step[];
  readonly uncertainGroups: readonly UncertainChanges[];
  /** For each value: whether only one operation wrote it. Once overwritten, it never comes back. */
  readonly writtenOnce: readonly boolean[];
}

/** Undefined if the operations contradict each other in a way that needs no search. */
export function makeProblem(operations: readonly Operation[]): Problem | undefined {
  const writes = operations.filter((operation): operation is WriteOperation => mayWrite(operation));
  const writesByValue = Map.groupBy(writes, ({ value }) => value);
  const versions = versionsRead(operations, writesByValue);
  if (!versions) return undefined;

  const valueNumbers = new Map([...writesByValue.keys()].map((value, index) => [value, index]));
  // A condition may name a value that was never written. It gets a number that no state has.
  const numberOf = (value: string): number => valueNumbers.get(value) ?? writesByValue.size;
  const referencedValues = valuesReferenced(operations);
  const readValues = valuesRead(operations);

  const steps: Step[] = [];
  // Keyed by kind, value and condition. A value that nothing refers to is left out, so that such writes share a group.
  const uncertainGroups = new Map<string, { change: Change; startsAt: number[] }>();
  for (const operation of operations) {
    const { startedAt, endedAt } = operation;
    const observation = observedBy(operation, numberOf);
    if (observation) {
      steps.push({ kind: "observation", observation, startedAt, endedAt });
      continue;
    }
    if (operation.kind === "read" || operation.outcome.kind === "failed") continue;
    const { outcome } = operation;
    const test = testOf(operation, numberOf);
    const version = outcome.kind === "done" ? outcome.version : undefined;
    if (operation.kind === "delete") {
      const change = { test, content: absent, version };
      if (outcome.kind === "done") steps.push({ kind: "change", change, plain: false, startedAt, endedAt });
      else addUncertainChange(uncertainGroups, `delete ${keyOf(test)}`, change, startedAt);
      continue;
    }
    const { value } = operation;
    const content = numberOf(value);
    const change = { test, content, version: version ?? versions.get(value) };
    if (outcome.kind === "done") {
      const plain = test.kind === "none" && change.version === undefined && !referencedValues.has(value);
      steps.push({ kind: "change", change, plain, startedAt, endedAt });
    } else if (readValues.has(value) && writesByValue.get(value)?.length === 1) {
      // The outcome is unknown, but a read saw the value, so the write took effect.
      steps.push({ kind: "change", change, plain: false, startedAt, endedAt: Infinity });
    } else
      addUncertainChange(
        uncertainGroups,
        `write ${referencedValues.has(value) ? content : ""} ${keyOf(test)}`,
        change,
        startedAt,
      );
  }
  steps.sort((a, b) => a.startedAt - b.startedAt);
  for (const { startsAt } of uncertainGroups.values()) startsAt.sort((a, b) => a - b);
  return {
    steps,
    uncertainGroups: [...uncertainGroups.values()],
    writtenOnce: [...writesByValue.values()].map((writers) => writers.length === 1),
  };
}

function mayWrite(operation: Operation): boolean {
  return operation.kind === "write" && (operation.outcome.kind === "done" || operation.outcome.kind === "unknown");
}

function isFoundRead(operation: Operation): operation is ReadOperation & { outcome: { kind: "found" } } {
  return operation.kind === "read" && operation.outcome.kind === "found";
}

function valuesRead(operations: readonly Operation[]): Set<string> {
  return new Set(operations.filter(isFoundRead).map(({ outcome }) => outcome.value));
}

/** Values that reads returned or conditions named. */
function valuesReferenced(operations: readonly Operation[]): Set<string> {
  const referencedValues = valuesRead(operations);
  for (const operation of operations) {
    if (operation.kind !== "read" && operation.condition?.kind === "value")
      referencedValues.add(operation.condition.value);
  }
  return referencedValues;
}

/** For each value that was written once, the version under which it was read. Undefined if a read is impossible. */
function versionsRead(
  operations: readonly Operation[],
  writesByValue: ReadonlyMap<string, readonly WriteOperation[]>,
): Map<string, number> | undefined {
  const versions = new Map<string, number>();
  for (const operation of operations) {
    if (!isFoundRead(operation)) continue;
    const { value, version } = operation.outcome;
    const writers = writesByValue.get(value) ?? [];
    if (!writers.some(({ startedAt }) => startedAt <= operation.endedAt)) return undefined;
    const [write] = writers;
    if (writers.length !== 1 || version === undefined || write === undefined) continue;
    const knownVersion = versions.get(value) ?? (write.outcome.kind === "done" ? write.outcome.version : undefined);
    if (knownVersion !== undefined && knownVersion !== version) return undefined;
    versions.set(value, version);
  }
  return versions;
}

function observedBy(operation: Operation, numberOf: (value: string) => number): Observed | undefined {
  const { outcome } = operation;
  switch (outcome.kind) {
    case "found":
      return { kind: "found", value: numberOf(outcome.value), version: outcome.version };
    case "absent":
      return { kind: "absent" };
    case "condition_failed":
      if (operation.kind === "read") return undefined;
      return {
        kind: "refused",
        test: testOf(operation, numberOf),
        currentVersion: outcome.currentVersion,
      };
    case "done":
    case "failed":
    case "unknown":
      return undefined;
  }
}

function testOf(operation: MutationOperation, numberOf: (value: string) => number): Test {
  const { condition, outcome } = operation;
  if (condition) return condition.kind === "value" ? { kind: "value", value: numberOf(condition.value) } : condition;
  if (operation.kind === "write") return { kind: "none" };
  // A delete of unknown outcome that found no file is the same as one that never happened.
  return { kind: operation.missingOk && outcome.kind !== "unknown" ? "none" : "exists" };
}

function keyOf(test: Test): string {
  if (test.kind === "version") return `version ${test.version}`;
  return test.kind === "value" ? `value ${test.value}` : test.kind;
}

function addUncertainChange(
  uncertainGroups: Map<string, { change: Change; startsAt: number[] }>,
  key: string,
  change: Change,
  startedAt: number,
): void {
  uncertainGroups.getOrInsert(key, { change, startsAt: [] }).startsAt.push(startedAt);
}
