/**
 * Explains what went wrong in a history. The linearizability checker gives the definitive verdict; these rules name the
 * guarantee that was broken. Most rely on versions: they grow with each mutation of a file, and a read after an
 * acknowledgement must see that version or a newer one. S3 exposes no versions, so the other rules rely on time alone.
 */
import { bisect } from "@quorumfs/core";
import type { DeleteOperation, Operation, ReadOperation } from "@quorumfs/workload-generator";

export const violationKinds = [
  "lost",
  "stale",
  "corrupt",
  "double-winner",
  "resurrected",
  // A versioned bucket shows a version twice, out of order, or without a request that made it.
  "doubled",
  // A snapshot is not one moment, or has changed.
  "snapshot",
  "not-linearizable",
  "not-recovered",
  // Chunks remain that no file needs.
  "leaked",
  "crashed",
  // A health check, or a DataNode's state, says that all is well although it is not.
  "false-claim",
] as const;
export type ViolationKind = (typeof violationKinds)[number];

export interface Violation {
  readonly kind: ViolationKind;
  /** Undefined if the violation concerns the whole cluster. */
  readonly file: string | undefined;
  readonly what: string;
  /** When it was observed, or undefined if it has no particular time. */
  readonly atMs: number | undefined;
}

/** A few examples per kind and file are enough for debugging. */
const perFileMax = 3;

/** A state that the file is known to have had at some instant between two times. */
interface KnownState {
  /** When the request that revealed this state started. */
  readonly fromMs: number;
  /** When the response that revealed this state arrived. */
  readonly atMs: number;
  /** Undefined if the state was seen through S3, which shows no versions. */
  readonly version: number | undefined;
  readonly isDelete: boolean;
}

/** @param finalFrom reads that start at or after this time see the healed cluster, so anything they miss is lost */
export function findViolations(history: readonly Operation[], finalFrom: number): readonly Violation[] {
  return [...Map.groupBy(history, ({ file }) => file)].flatMap(([file, operations]) => {
    const all = [
      ...findCorruptReads(file, operations),
      ...findOutdatedReads(file, operations, finalFrom),
      ...findDoubleWinners(file, operations),
    ];
    return violationKinds.flatMap((kind) => all.filter((violation) => violation.kind === kind).slice(0, perFileMax));
  });
}

/** Finds reads of content that was never written. */
function findCorruptReads(file: string, operations: readonly Operation[]): readonly Violation[] {
  const writtenValues = new Set(
    operations.flatMap((operation) => (operation.kind === "write" ? [operation.value] : [])),
  );
  return operations.flatMap((operation): readonly Violation[] => {
    if (operation.kind !== "read" || operation.outcome.kind !== "found" || writtenValues.has(operation.outcome.value))
      return [];
    const what = `${operation.client} read content that was never written`;
    return [{ kind: "corrupt", file, what, atMs: operation.endedAt }];
  });
}

/** Finds reads that return an older state than was acknowledged or seen before they started. */
function findOutdatedReads(file: string, operations: readonly Operation[], finalFrom: number): readonly Violation[] {
  const knownStates = operations.flatMap(stateRevealedBy).sort((a, b) => a.atMs - b.atMs);
  const highestVersionSoFar = prefixMaxima(knownStates, ({ version = 0 }) => version);
  const latestStateSoFar = prefixMaxima(knownStates, ({ fromMs }) => fromMs);
  const deletes = operations.filter((operation) => operation.kind === "delete");
  const writes = uniqueWritesByValue(operations);
  const changes = operations
    .filter(({ kind }) => kind !== "read")
    .flatMap(stateRevealedBy)
    .sort((a, b) => a.atMs - b.atMs);
  const latestChangeSoFar = prefixMaxima(changes, ({ fromMs }) => fromMs);

  /** The state that a read should have returned, if it returned an older one. */
  function stateMissedBy({ outcome, startedAt, endedAt }: ReadOperation): KnownState | undefined {
    const index = lastIndexBefore(knownStates, startedAt);
    if (outcome.kind === "absent") {
      // An absent file is not a violation if a delete that is in progress, or has an unknown outcome, may have come
      // first.
      const isMissed = (state: KnownState) =>
        !state.isDelete && !deletes.some((deletion) => mayHaveDeleted(deletion, state, endedAt));
      return [highestVersionSoFar[index], latestStateSoFar[index]].find((state) => state && isMissed(state));
    }
    if (outcome.kind !== "found") return undefined;
    if ((outcome.version ?? Infinity) < (highestVersionSoFar[index]?.version ?? 0)) return highestVersionSoFar[index];
    // By time alone: the content is outdated if a change began after its write had ended, and ended before this read.
    const write = writes.get(outcome.value);
    const change = latestChangeSoFar[lastIndexBefore(changes, startedAt)];
    return write?.outcome.kind === "done" && change && write.endedAt < change.fromMs ? change : undefined;
  }

  return operations.flatMap((read): readonly Violation[] => {
    const missedState = read.kind === "read" && stateMissedBy(read);
    if (!missedState) return [];
    const readResult = read.outcome.kind === "found" ? "older content" : "nothing";
    const newerState = missedState.version === undefined ? "a change through S3" : `version ${missedState.version}`;
    const kind = missedState.isDelete ? "resurrected" : read.startedAt >= finalFrom ? "lost" : "stale";
    return [
      { kind, file, what: `${read.client} found ${readResult}, after ${newerState} was known`, atMs: read.endedAt },
    ];
  });
}

function stateRevealedBy({ kind, outcome, startedAt, endedAt }: Operation): readonly KnownState[] {
  if (outcome.kind !== "found" && outcome.kind !== "done") return [];
  return [{ fromMs: startedAt, atMs: endedAt, version: outcome.version, isDelete: kind === "delete" }];
}

/**
 * Maps each written value to its write, or to undefined if several writes share it. Once overwritten, a unique value
 * must never reappear.
 */
function uniqueWritesByValue(operations: readonly Operation[]): ReadonlyMap<string, Operation | undefined> {
  const writes = new Map<string, Operation | undefined>();
  for (const operation of operations) {
    if (operation.kind === "write") writes.set(operation.value, writes.has(operation.value) ? undefined : operation);
  }
  return writes;
}

/** For each index, the state with the highest rank up to and including that index. */
function prefixMaxima(
  knownStates: readonly KnownState[],
  rankOf: (state: KnownState) => number,
): readonly KnownState[] {
  const result: KnownState[] = [];
  for (const next of knownStates) {
    const last = result.at(-1);
    result.push(last && rankOf(last) >= rankOf(next) ? last : next);
  }
  return result;
}

/** Index of the last entry strictly before a time; -1 if there is none. */
function lastIndexBefore(knownStates: readonly KnownState[], atMs: number): number {
  return bisect(knownStates.length, (at) => (knownStates[at]?.atMs ?? Infinity) < atMs) - 1;
}

/** Whether a delete may have taken effect after the state `before`, and by `untilMs`. */
function mayHaveDeleted(
  { outcome, startedAt, endedAt }: DeleteOperation,
  before: KnownState,
  untilMs: number,
): boolean {
  if (startedAt > untilMs) return false;
  if (outcome.kind !== "done") return outcome.kind === "unknown";
  if (outcome.version === undefined || before.version === undefined) return endedAt >= before.fromMs;
  return outcome.version > before.version;
}

/** Finds two writers that were both told that they had replaced the same version or content. */
function findDoubleWinners(file: string, operations: readonly Operation[]): readonly Violation[] {
  const writes = uniqueWritesByValue(operations);
  const winners = new Map<string, string>();
  return operations.flatMap((operation): readonly Violation[] => {
    if (operation.kind === "read" || operation.outcome.kind !== "done") return [];
    const { condition, client, endedAt } = operation;
    if (!condition || condition.kind === "absent") return [];
    // Content that was written more than once can also be replaced more than once.
    if (condition.kind === "value" && !writes.get(condition.value)) return [];
    const replaced = condition.kind === "version" ? `version ${condition.version}` : `the content ${condition.value}`;
    const earlierWinner = winners.get(replaced);
    winners.set(replaced, client);
    if (earlierWinner === undefined) return [];
    return [
      { kind: "double-winner", file, what: `${earlierWinner} and ${client} both replaced ${replaced}`, atMs: endedAt },
    ];
  });
}
