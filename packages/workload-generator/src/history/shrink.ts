/**
 * Shrinks a non-linearizable history to a size that a person can understand (after Zeller and Hildebrandt 2002). Simply
 * dropping a write would create false violations, since a read of its value would become impossible. So a dropped
 * mutation is relaxed instead: it becomes unconditional, and may take effect at any time after its start, or never. A
 * contradiction that survives this holds regardless of what else happened.
 */
import type { MutationOperation, Operation } from "./operation.js";

/** Whether these operations violate linearizability. */
type Fails = (operations: readonly Operation[]) => boolean;

// Each trial is one check. The first trials halve a long history, so this is nearly always enough.
const trialsMax = 2_000;

/** Longer histories are first shrunk in coarse steps. */
const longHistoryLength = 1_000;

interface Candidate {
  /** Operations as recorded. */
  readonly strict: readonly Operation[];
  /** Mutations that were dropped, and so are relaxed. */
  readonly relaxed: readonly MutationOperation[];
}

/** @param operations a non-linearizable history of one file */
export function shrink(operations: readonly Operation[], fails: Fails): readonly Operation[] {
  const shrinker = new Shrinker(shortestFailingPrefix(operations, fails), fails);
  // Start coarsely, because each trial takes time in proportion to what is left.
  shrinker.drop(() => true, longHistoryLength);
  // Then drop reads before writes, which gives shorter counterexamples.
  shrinker.drop(isRead);
  shrinker.drop((operation) => !isRead(operation));
  shrinker.drop(isRead);
  return withContext(shrinker.candidate);
}

class Shrinker {
  candidate: Candidate;
  readonly #fails: Fails;
  #trialsLeft = trialsMax;

  constructor(strict: readonly Operation[], fails: Fails) {
    this.candidate = { strict, relaxed: [] };
    this.#fails = fails;
  }

  /**
   * Drops as many operations that match `mayDrop` as possible. It tries halves first, then quarters, and so on down to
   * single operations. It stops early once at most `targetLength` remain.
   */
  drop(mayDrop: (operation: Operation) => boolean, targetLength = 0): void {
    for (let length = this.candidate.strict.length; length >= 1; length = Math.floor(length / 2)) {
      let from = 0;
      while (this.candidate.strict.length > targetLength) {
        const dropped = this.candidate.strict.filter(mayDrop).slice(from, from + length);
        if (dropped.length === 0 || this.#trialsLeft === 0) break;
        this.#trialsLeft -= 1;
        const smaller = withoutOperations(this.candidate, new Set(dropped));
        if (this.#fails([...smaller.strict, ...smaller.relaxed.map(relax)])) this.candidate = smaller;
        else from += length;
      }
    }
  }
}

function isRead({ kind }: Operation): boolean {
  return kind === "read";
}

/**
 * Truncates the history at the earliest time at which it already fails (approximately, if it is long). Operations in
 * flight at that time get an unknown outcome.
 */
function shortestFailingPrefix(operations: readonly Operation[], fails: Fails): readonly Operation[] {
  const ends = [...new Set(operations.map(({ endedAt }) => endedAt))].sort((a, b) => a - b);
  const slack = operations.length > longHistoryLength ? ends.length / 64 : 0;
  let low = 0;
  let high = ends.length - 1;
  while (high - low > slack) {
    const middle = Math.floor((low + high) / 2);
    if (fails(cutOff(operations, ends[middle] ?? Infinity))) high = middle;
    else low = middle + 1;
  }
  const shortest = cutOff(operations, ends[high] ?? Infinity);
  return fails(shortest) ? shortest : operations;
}

function cutOff(operations: readonly Operation[], time: number): readonly Operation[] {
  return operations.flatMap((operation) => {
    if (operation.endedAt <= time || operation.startedAt > time) return operation.endedAt <= time ? [operation] : [];
    const mayTakeEffect = operation.kind !== "read" && ["done", "unknown"].includes(operation.outcome.kind);
    return mayTakeEffect ? [{ ...operation, outcome: { kind: "unknown" } }] : [];
  });
}

function withoutOperations({ strict, relaxed }: Candidate, dropped: ReadonlySet<Operation>): Candidate {
  const rest = strict.filter((operation) => !dropped.has(operation));
  const mutations = strict.filter((operation): operation is MutationOperation => {
    const { kind } = operation.outcome;
    return dropped.has(operation) && operation.kind !== "read" && (kind === "done" || kind === "unknown");
  });
  return { strict: rest, relaxed: pruneRelaxed([...relaxed, ...mutations], rest) };
}

/**
 * Drops relaxed mutations that cannot matter. One whose value and version no strict operation mentions is unobserved,
 * but it may still explain an outcome, such as an absent file or a failed condition. Each strict operation needs at
 * most one such explanation, so only that many unobserved writes and deletes are kept: the earliest of each kind.
 */
function pruneRelaxed(
  relaxed: readonly MutationOperation[],
  strict: readonly Operation[],
): readonly MutationOperation[] {
  const isObserved = observedBy(strict);
  const observedChanges = relaxed.filter(isObserved);
  const unobservedChanges = relaxed
    .filter((operation) => !isObserved(operation))
    .sort((a, b) => a.startedAt - b.startedAt);
  const writes = unobservedChanges.filter(({ kind }) => kind === "write").slice(0, strict.length);
  const deletes = unobservedChanges.filter(({ kind }) => kind === "delete").slice(0, strict.length);
  return [...observedChanges, ...writes, ...deletes];
}

function relax(operation: MutationOperation): MutationOperation {
  const { condition: _, ...rest } = operation;
  return { ...rest, outcome: { kind: "unknown" } };
}

/** The contradiction, plus the writes that its operations observed. */
function withContext({ strict, relaxed }: Candidate): readonly Operation[] {
  return [...strict, ...relaxed.filter(observedBy(strict))].sort((a, b) => a.startedAt - b.startedAt);
}

/** Whether one of `operations` read a mutation's value or version, or named it in a condition. */
function observedBy(operations: readonly Operation[]): (mutation: MutationOperation) => boolean {
  const values = new Set<string>();
  const versions = new Set<number>();
  for (const operation of operations) {
    const { outcome } = operation;
    if (outcome.kind === "found") {
      values.add(outcome.value);
      if (outcome.version !== undefined) versions.add(outcome.version);
    }
    if (outcome.kind === "condition_failed" && outcome.currentVersion) versions.add(outcome.currentVersion);
    if (operation.kind === "read" || !operation.condition) continue;
    if (operation.condition.kind === "value") values.add(operation.condition.value);
    if (operation.condition.kind === "version") versions.add(operation.condition.version);
  }
  return (mutation) =>
    (mutation.kind === "write" && values.has(mutation.value)) ||
    (mutation.outcome.kind === "done" &&
      mutation.outcome.version !== undefined &&
      versions.has(mutation.outcome.version));
}
