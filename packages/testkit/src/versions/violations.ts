/**
 * Checks the histories of versioned files against the guarantees in PROTOCOL.md, "Versions".
 *
 * No search is needed, because ids are never reused: each version is created once, and removed at most once. Every
 * answer that includes or omits a version narrows down when it existed, and a violation is two answers that contradict
 * each other.
 */
import type { SeenVersion, VersionOperation } from "./history.js";

export interface VersionViolation {
  readonly kind: "lost" | "resurrected" | "doubled" | "stale" | "corrupt";
  readonly file: string;
  readonly what: string;
  readonly atMs: number;
}

/** The evidence about one version's lifetime. */
interface Lifetime {
  readonly id: number;
  /** The earliest-ending operation that showed this version, and so proves that it existed. */
  readonly proof: VersionOperation;
  /** The earliest-ending operation that removed it, or that found it missing after it was proved to exist. */
  gone: VersionOperation | undefined;
  isNull: boolean;
  value: string | undefined;
}

/** A few examples per kind and file are enough for debugging. */
const perFileMax = 3;

export function findVersionViolations(history: readonly VersionOperation[]): readonly VersionViolation[] {
  return [...groupBy(history, ({ file }) => file).values()].flatMap((operations) => {
    const violations = new FileCheck(operations).violations;
    return [...groupBy(violations, ({ kind }) => kind).values()].flatMap((ofKind) => ofKind.slice(0, perFileMax));
  });
}

class FileCheck {
  readonly violations: VersionViolation[] = [];
  /** Sorted by start time. */
  readonly #operations: readonly VersionOperation[];
  /** By version id, in the order in which the versions were proved to exist. */
  readonly #lifetimes = new Map<number, Lifetime>();
  /** The purges and amendments that may have taken effect, by the version that they target. */
  readonly #changes: ReadonlyMap<unknown, readonly VersionOperation[]>;

  constructor(operations: readonly VersionOperation[]) {
    this.#operations = operations.toSorted((a, b) => a.startedAt - b.startedAt);
    const changes = this.#operations.filter((one) => mayHaveChanged(one) && one.request.kind !== "create");
    this.#changes = groupBy(changes, namedId);
    for (const operation of operations.filter(isDone).sort((a, b) => a.endedAt - b.endedAt)) this.#learn(operation);
    this.#checkOrigins();
    this.#checkAbsences();
    for (const operation of this.#operations) {
      this.#checkGone(operation);
      this.#checkListing(operation);
      for (const version of versionsIn(operation)) this.#checkLabel(operation, version);
    }
  }

  #learn(operation: VersionOperation): void {
    for (const id of shownBy(operation)) {
      const lifetime = this.#lifetimes.get(id) ?? {
        id,
        proof: operation,
        gone: undefined,
        isNull: false,
        value: undefined,
      };
      this.#lifetimes.set(id, lifetime);
      if (operation.request.kind !== "purge") continue;
      if (lifetime.gone)
        this.#report("resurrected", operation, `removed version ${id}, and so did ${describe(lifetime.gone)}`);
      lifetime.gone ??= operation;
    }
    for (const { id, value, isNull } of versionsIn(operation)) {
      const lifetime = this.#lifetimes.get(id);
      if (!lifetime) continue;
      lifetime.isNull ||= isNull;
      lifetime.value ??= value;
      if (lifetime.value !== value)
        this.#report("corrupt", operation, `shows version ${id} as ${value}, not ${lifetime.value}`);
    }
  }

  /** Checks that each version was created by a distinct request. */
  #checkOrigins(): void {
    const acknowledged = new Set<number>();
    const unanswered = new Map<string | undefined, number>();
    for (const operation of this.#operations) {
      const { request, outcome } = operation;
      if (request.kind !== "create") continue;
      if (outcome.kind === "unknown") unanswered.set(request.value, (unanswered.get(request.value) ?? 0) + 1);
      for (const { id } of versionsIn(operation)) {
        if (acknowledged.has(id)) this.#report("doubled", operation, `got the id ${id} of another version`);
        acknowledged.add(id);
      }
    }
    for (const { id, value, proof } of this.#lifetimes.values()) {
      if (acknowledged.has(id)) continue;
      const left = unanswered.get(value) ?? 0;
      unanswered.set(value, left - 1);
      if (left <= 0) this.#report("doubled", proof, `shows version ${id}, which no request accounts for`);
    }
  }

  /** Checks each operation against the versions that were known to exist before it started. */
  #checkAbsences(): void {
    const upcoming = [...this.#lifetimes.values()].reverse();
    const present = new Set<Lifetime>();
    let highest = 0;
    for (const operation of this.#operations) {
      for (
        let lifetime = upcoming.at(-1);
        lifetime && lifetime.proof.endedAt < operation.startedAt;
        lifetime = upcoming.at(-1)
      ) {
        upcoming.pop();
        present.add(lifetime);
        highest = Math.max(highest, lifetime.id);
      }
      const made = operation.request.kind === "create" ? versionsIn(operation)[0] : undefined;
      if (made && made.id <= highest) this.#report("stale", operation, `got the id ${made.id}, after ${highest}`);
      for (const lifetime of present) {
        if (lifetime.gone && lifetime.gone.endedAt < operation.startedAt) present.delete(lifetime);
        else if (lacks(operation, lifetime.id)) this.#missed(operation, lifetime);
      }
    }
  }

  #missed(operation: VersionOperation, lifetime: Lifetime): void {
    if (!this.#removals(lifetime).some(({ startedAt }) => startedAt <= operation.endedAt)) {
      this.#report("lost", operation, `misses version ${lifetime.id}, which ${describe(lifetime.proof)} has shown`);
    } else if (!lifetime.gone || operation.endedAt < lifetime.gone.endedAt) lifetime.gone = operation;
  }

  /** The operations that may have removed a version. While versioning is not enabled, writes replace the null version. */
  #removals({ id, isNull }: Lifetime): readonly VersionOperation[] {
    if (!isNull) return (this.#changes.get(id) ?? []).filter(({ request }) => request.kind === "purge");
    return this.#operations.filter((operation) => {
      const [made] = versionsIn(operation);
      const replaces = operation.request.kind === "create" && (!made || (made.isNull && made.id > id));
      return mayHaveChanged(operation) && (replaces || namedId(operation) === "null");
    });
  }

  #checkGone(operation: VersionOperation): void {
    for (const id of shownBy(operation)) {
      const gone = this.#lifetimes.get(id)?.gone;
      if (!gone || gone.endedAt >= operation.startedAt) continue;
      this.#report("resurrected", operation, `shows version ${id}, which was gone after ${describe(gone)}`);
    }
  }

  #checkListing(operation: VersionOperation): void {
    const ids = versionsIn(operation).map(({ id }) => id);
    if (ids.every((id, index) => id < (ids[index - 1] ?? Infinity))) return;
    this.#report("doubled", operation, `shows a version twice or out of order: ${ids.join(", ")}`);
  }

  /** A label is stale if another amendment started after the one that set it, and ended before the read. */
  #checkLabel(operation: VersionOperation, { id, label }: SeenVersion): void {
    const amendments = (this.#changes.get(id) ?? []).filter(({ request }) => request.kind === "amend");
    const own = amendments.find(({ request }) => request.kind === "amend" && request.label === label);
    if (label !== undefined && !own) this.#report("corrupt", operation, `shows version ${id} with the label ${label}`);
    if (own?.outcome.kind === "unknown") return;
    const later = amendments.find(
      (other) => isDone(other) && other.startedAt > (own?.endedAt ?? -Infinity) && other.endedAt < operation.startedAt,
    );
    if (later) this.#report("stale", operation, `shows version ${id} as it was before ${describe(later)}`);
  }

  #report(kind: VersionViolation["kind"], operation: VersionOperation, what: string): void {
    this.violations.push({
      kind,
      file: operation.file,
      what: `${describe(operation)} ${what}`,
      atMs: operation.endedAt,
    });
  }
}

function isDone({ outcome }: VersionOperation): boolean {
  return outcome.kind === "done";
}

function mayHaveChanged({ request, outcome }: VersionOperation): boolean {
  return request.kind !== "read" && request.kind !== "list" && (outcome.kind === "done" || outcome.kind === "unknown");
}

function versionsIn({ outcome }: VersionOperation): readonly SeenVersion[] {
  return outcome.kind === "done" ? outcome.versions : [];
}

function namedId({ request }: VersionOperation): number | "null" | "current" | undefined {
  if (request.kind === "list") return undefined;
  return request.kind === "create" ? request.source : request.id;
}

/** The versions that existed at some time during the operation. */
function shownBy(operation: VersionOperation): ReadonlySet<number> {
  const ids = new Set(versionsIn(operation).map(({ id }) => id));
  const named = namedId(operation);
  return isDone(operation) && typeof named === "number" ? ids.add(named) : ids;
}

/** Whether the answer says that the version did not exist at some time during the operation. */
function lacks(operation: VersionOperation, id: number): boolean {
  const named = namedId(operation);
  if (operation.outcome.kind === "not_found") return named === id;
  if (named === "current") return versionsIn(operation).some((current) => current.id < id);
  return isDone(operation) && operation.request.kind === "list" && !versionsIn(operation).some((one) => one.id === id);
}

function describe({ client, request, startedAt, endedAt }: VersionOperation): string {
  return `${client}'s ${request.kind} (${startedAt.toFixed(1)} to ${endedAt.toFixed(1)} ms)`;
}

function groupBy<Item, Key>(items: readonly Item[], keyOf: (item: Item) => Key): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>();
  for (const item of items) {
    const group = groups.get(keyOf(item));
    if (group) group.push(item);
    else groups.set(keyOf(item), [item]);
  }
  return groups;
}
