/**
 * Explains what went wrong in a history. The linearizability checker gives the definitive verdict; these rules name the
 * guarantee that was broken. Most rely on versions: they grow with each mutation of a file, and a read after an
 * acknowledgement must see that version or a newer one. S3 exposes no versions, so the other rules rely on time alone.
 */
import type { DeleteOperation, Operation, ReadOperation } from "@quorumfs/workload-generator";

export const violationKinds = [
  "lost",
  "stale",
  "corrupt",
  "double-winner",
  "resurrected",
  "doubled",
  "not-linearizable",
  "not-recovered",
  "leaked",
  "crashed",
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
interface Known {
  readonly fromMs: number;
  /** When the response that revealed this state arrived. */
  readonly atMs: number;
  /** Undefined if the state was seen through S3, which shows no versions. */
  readonly version: number | undefined;
  readonly isDelete: boolean;
}

/** @param finalFrom reads that start at or after this time see the healed cluster, so anything they miss is lost */
export function findViolations(history: readonly Operation[], finalFrom: number): readonly Violation[] {
  const files = new Map<string, Operation[]>();
  for (const operation of history) {
    const of = files.get(operation.file);
    if (of) of.push(operation);
    else files.set(operation.file, [operation]);
  }
  return [...files].flatMap(([file, operations]) => {
    const all = [
      ...corrupt(file, operations),
      ...outdated(file, operations, finalFrom),
      ...doubleWinners(file, operations),
    ];
    return violationKinds.flatMap((kind) => all.filter((violation) => violation.kind === kind).slice(0, perFileMax));
  });
}

/** Finds reads of content that was never written. */
function corrupt(file: string, operations: readonly Operation[]): readonly Violation[] {
  const written = new Set(operations.flatMap((operation) => (operation.kind === "write" ? [operation.value] : [])));
  return operations.flatMap((operation): readonly Violation[] => {
    if (operation.kind !== "read" || operation.outcome.kind !== "found" || written.has(operation.outcome.value))
      return [];
    const what = `${operation.client} found a content that nobody has written`;
    return [{ kind: "corrupt", file, what, atMs: operation.endedAt }];
  });
}

/** Finds reads that return an older state than was acknowledged or seen before they started. */
function outdated(file: string, operations: readonly Operation[], finalFrom: number): readonly Violation[] {
  const known = operations.flatMap(knownFrom).sort((a, b) => a.atMs - b.atMs);
  const highest = prefixMaxima(known, ({ version = 0 }) => version);
  const latest = prefixMaxima(known, ({ fromMs }) => fromMs);
  const deletes = operations.filter((operation) => operation.kind === "delete");
  const writes = soleWrites(operations);
  const changes = operations
    .filter(({ kind }) => kind !== "read")
    .flatMap(knownFrom)
    .sort((a, b) => a.atMs - b.atMs);
  const latestChange = prefixMaxima(changes, ({ fromMs }) => fromMs);

  /** The state that a read should have returned, if it returned an older one. */
  function missedBy({ outcome, startedAt, endedAt }: ReadOperation): Known | undefined {
    const at = lastBefore(known, startedAt);
    if (outcome.kind === "absent") {
      // An absent file is not a violation if a delete that is in progress, or has an unknown outcome, may have come
      // first.
      const isMissed = (state: Known) => !state.isDelete && !deletes.some((one) => mayHaveDeleted(one, state, endedAt));
      return [highest[at], latest[at]].find((state) => state && isMissed(state));
    }
    if (outcome.kind !== "found") return undefined;
    if ((outcome.version ?? Infinity) < (highest[at]?.version ?? 0)) return highest[at];
    const write = writes.get(outcome.value);
    const change = latestChange[lastBefore(changes, startedAt)];
    return write?.outcome.kind === "done" && change && write.endedAt < change.fromMs ? change : undefined;
  }

  return operations.flatMap((read): readonly Violation[] => {
    const missed = read.kind === "read" && missedBy(read);
    if (!missed) return [];
    const found = read.outcome.kind === "found" ? "an older content" : "nothing";
    const newer = missed.version === undefined ? "a change through S3" : `version ${missed.version}`;
    const kind = missed.isDelete ? "resurrected" : read.startedAt >= finalFrom ? "lost" : "stale";
    return [{ kind, file, what: `${read.client} found ${found}, after ${newer} was known`, atMs: read.endedAt }];
  });
}

function knownFrom({ kind, outcome, startedAt, endedAt }: Operation): readonly Known[] {
  if (outcome.kind !== "found" && outcome.kind !== "done") return [];
  return [{ fromMs: startedAt, atMs: endedAt, version: outcome.version, isDelete: kind === "delete" }];
}

/**
 * Maps each written value to its write, or to undefined if several writes share it. Once overwritten, a unique value
 * must never reappear.
 */
function soleWrites(operations: readonly Operation[]): ReadonlyMap<string, Operation | undefined> {
  const writes = new Map<string, Operation | undefined>();
  for (const operation of operations) {
    if (operation.kind === "write") writes.set(operation.value, writes.has(operation.value) ? undefined : operation);
  }
  return writes;
}

function prefixMaxima(known: readonly Known[], rankOf: (state: Known) => number): readonly Known[] {
  const result: Known[] = [];
  for (const next of known) {
    const last = result.at(-1);
    result.push(last && rankOf(last) >= rankOf(next) ? last : next);
  }
  return result;
}

/** Index of the last entry strictly before a time; -1 if there is none. */
function lastBefore(known: readonly Known[], atMs: number): number {
  let [low, high] = [0, known.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((known[middle]?.atMs ?? Infinity) < atMs) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

function mayHaveDeleted({ outcome, startedAt, endedAt }: DeleteOperation, before: Known, untilMs: number): boolean {
  if (startedAt > untilMs) return false;
  if (outcome.kind !== "done") return outcome.kind === "unknown";
  if (outcome.version === undefined || before.version === undefined) return endedAt >= before.fromMs;
  return outcome.version > before.version;
}

/** Finds two writers that were both told that they had replaced the same version or content. */
function doubleWinners(file: string, operations: readonly Operation[]): readonly Violation[] {
  const writes = soleWrites(operations);
  const winners = new Map<string, string>();
  return operations.flatMap((operation): readonly Violation[] => {
    if (operation.kind === "read" || operation.outcome.kind !== "done") return [];
    const { condition, client, endedAt } = operation;
    if (!condition || condition.kind === "absent") return [];
    if (condition.kind === "value" && !writes.get(condition.value)) return [];
    const replaced = condition.kind === "version" ? `version ${condition.version}` : `the content ${condition.value}`;
    const other = winners.get(replaced);
    winners.set(replaced, client);
    if (other === undefined) return [];
    return [{ kind: "double-winner", file, what: `${other} and ${client} both replaced ${replaced}`, atMs: endedAt }];
  });
}
