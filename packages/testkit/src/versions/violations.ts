/**
 * Checks the histories of versioned files against the guarantees in PROTOCOL.md, "Versions".
 *
 * No search is needed, because ids are never reused: each version is created once, and removed at most once. Every
 * answer that includes or omits a version narrows down when it existed, and a violation is two answers that contradict
 * each other.
 *
 * A `create` is a put, a delete (which creates a delete marker), or a restore of the version `source`. A `purge`
 * deletes one version for good. An `amend` sets an attribute of one version, its label, to a unique value.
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
  readonly firstProof: VersionOperation;
  /** The earliest-ending operation that removed it, or that found it missing after it was proved to exist. */
  goneAfter: VersionOperation | undefined;
  isNull: boolean;
  value: string | undefined;
}

/** A few examples per kind and file are enough for debugging. */
const perFileMax = 3;

export function findVersionViolations(history: readonly VersionOperation[]): readonly VersionViolation[] {
  return [...Map.groupBy(history, ({ file }) => file).values()].flatMap((operations) => {
    const violations = new FileCheck(operations).violations;
    return [...Map.groupBy(violations, ({ kind }) => kind).values()].flatMap((ofKind) => ofKind.slice(0, perFileMax));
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
    const changes = this.#operations.filter(
      (operation) => mayHaveChanged(operation) && operation.request.kind !== "create",
    );
    this.#changes = Map.groupBy(changes, (change) => targetIdOf(change));
    for (const operation of operations.filter(isDone).sort((a, b) => a.endedAt - b.endedAt))
      this.#recordEvidence(operation);
    this.#checkOrigins();
    this.#checkAbsences();
    for (const operation of this.#operations) {
      this.#checkResurrections(operation);
      this.#checkListing(operation);
      for (const version of versionsIn(operation)) this.#checkLabel(operation, version);
    }
  }

  #recordEvidence(operation: VersionOperation): void {
    for (const id of idsShownBy(operation)) {
      const lifetime = this.#lifetimes.getOrInsertComputed(id, () => ({
        id,
        firstProof: operation,
        goneAfter: undefined,
        isNull: false,
        value: undefined,
      }));
      if (operation.request.kind !== "purge") continue;
      if (lifetime.goneAfter)
        this.#report("resurrected", operation, `removed version ${id}, and so did ${describe(lifetime.goneAfter)}`);
      lifetime.goneAfter ??= operation;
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
    const acknowledgedIds = new Set<number>();
    const unansweredByValue = new Map<string | undefined, number>();
    for (const operation of this.#operations) {
      const { request, outcome } = operation;
      if (request.kind !== "create") continue;
      // The retry of a delete names no marker if that has been removed meanwhile.
      if (outcome.kind === "unknown" || (outcome.kind === "done" && outcome.versions.length === 0))
        unansweredByValue.set(request.value, (unansweredByValue.get(request.value) ?? 0) + 1);
      for (const { id } of versionsIn(operation)) {
        if (acknowledgedIds.has(id)) this.#report("doubled", operation, `got the id ${id} of another version`);
        acknowledgedIds.add(id);
      }
    }
    for (const { id, value, firstProof } of this.#lifetimes.values()) {
      if (acknowledgedIds.has(id)) continue;
      const unansweredCount = unansweredByValue.get(value) ?? 0;
      unansweredByValue.set(value, unansweredCount - 1);
      if (unansweredCount <= 0)
        this.#report("doubled", firstProof, `shows version ${id}, which no request accounts for`);
    }
  }

  /** Checks each operation against the versions that were known to exist before it started. */
  #checkAbsences(): void {
    const pendingLifetimes = [...this.#lifetimes.values()].reverse();
    const present = new Set<Lifetime>();
    let highestId = 0;
    for (const operation of this.#operations) {
      for (
        let lifetime = pendingLifetimes.at(-1);
        lifetime && lifetime.firstProof.endedAt < operation.startedAt;
        lifetime = pendingLifetimes.at(-1)
      ) {
        pendingLifetimes.pop();
        present.add(lifetime);
        highestId = Math.max(highestId, lifetime.id);
      }
      const createdVersion = operation.request.kind === "create" ? versionsIn(operation)[0] : undefined;
      if (createdVersion && createdVersion.id <= highestId)
        this.#report("stale", operation, `got the id ${createdVersion.id}, after ${highestId}`);
      for (const lifetime of present) {
        if (lifetime.goneAfter && lifetime.goneAfter.endedAt < operation.startedAt) present.delete(lifetime);
        else if (showsAbsenceOf(operation, lifetime.id)) this.#onVersionMissing(operation, lifetime);
      }
    }
  }

  #onVersionMissing(operation: VersionOperation, lifetime: Lifetime): void {
    if (!this.#removals(lifetime).some(({ startedAt }) => startedAt <= operation.endedAt)) {
      this.#report(
        "lost",
        operation,
        `misses version ${lifetime.id}, which ${describe(lifetime.firstProof)} has shown`,
      );
    } else if (!lifetime.goneAfter || operation.endedAt < lifetime.goneAfter.endedAt) lifetime.goneAfter = operation;
  }

  /**
   * The operations that may have removed a version. While versioning is not enabled, writes replace the null version.
   */
  #removals({ id, isNull }: Lifetime): readonly VersionOperation[] {
    const purges = (this.#changes.get(id) ?? []).filter(({ request }) => request.kind === "purge");
    // A version that is purged by its number was no null version, even if a late retry got no id for it.
    if (!isNull || purges.length > 0) return purges;
    return this.#operations.filter((operation) => {
      const [createdVersion] = versionsIn(operation);
      const replaces =
        operation.request.kind === "create" && (!createdVersion || (createdVersion.isNull && createdVersion.id > id));
      return mayHaveChanged(operation) && (replaces || targetIdOf(operation) === "null");
    });
  }

  #checkResurrections(operation: VersionOperation): void {
    for (const id of idsShownBy(operation)) {
      const goneAfter = this.#lifetimes.get(id)?.goneAfter;
      if (!goneAfter || goneAfter.endedAt >= operation.startedAt) continue;
      this.#report("resurrected", operation, `shows version ${id}, which was gone after ${describe(goneAfter)}`);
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
    const sourceAmendment = amendments.find(({ request }) => request.kind === "amend" && request.label === label);
    if (label !== undefined && !sourceAmendment)
      this.#report("corrupt", operation, `shows version ${id} with the label ${label}`);
    if (sourceAmendment?.outcome.kind === "unknown") return;
    const laterAmendment = amendments.find(
      (other) =>
        isDone(other) &&
        other.startedAt > (sourceAmendment?.endedAt ?? -Infinity) &&
        other.endedAt < operation.startedAt,
    );
    if (laterAmendment)
      this.#report("stale", operation, `shows version ${id} as it was before ${describe(laterAmendment)}`);
  }

  #report(kind: VersionViolation["kind"], operation: VersionOperation, description: string): void {
    this.violations.push({
      kind,
      file: operation.file,
      what: `${describe(operation)} ${description}`,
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

function targetIdOf({ request }: VersionOperation): number | "null" | "current" | undefined {
  if (request.kind === "list") return undefined;
  return request.kind === "create" ? request.source : request.id;
}

/** The versions that existed at some time during the operation. */
function idsShownBy(operation: VersionOperation): ReadonlySet<number> {
  const ids = new Set(versionsIn(operation).map(({ id }) => id));
  const targetId = targetIdOf(operation);
  return isDone(operation) && typeof targetId === "number" ? ids.add(targetId) : ids;
}

/** Whether the answer says that the version did not exist at some time during the operation. */
function showsAbsenceOf(operation: VersionOperation, id: number): boolean {
  const targetId = targetIdOf(operation);
  if (operation.outcome.kind === "not_found") return targetId === id;
  // The current version is the newest, so a current version with a lower id means that this one is missing.
  if (targetId === "current") return versionsIn(operation).some((current) => current.id < id);
  return (
    isDone(operation) &&
    operation.request.kind === "list" &&
    !versionsIn(operation).some((version) => version.id === id)
  );
}

function describe({ client, request, startedAt, endedAt }: VersionOperation): string {
  return `${client}'s ${request.kind} (${startedAt.toFixed(1)} to ${endedAt.toFixed(1)} ms)`;
}
