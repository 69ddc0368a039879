/**
 * Each older version of a file is a register of its own, an *entry*, in a hidden twin of its bucket (PROTOCOL.md,
 * "Versions"). An entry's path is the file's path, a NUL, and the inverted version id, so entries sort by file, newest
 * first.
 */
import { invalidArgument } from "../errors/invalid-argument.js";
import { checkPath } from "../file/path.js";
import type { Update } from "../register/update.js";
import { tombstoneAt, type Value } from "../register/value.js";
import { blockOf, type PendingChange, type VersionBlock, withBlock } from "./block.js";

const idDigits = 14;
const entryPattern = /^([^\0]+)\0([0-9a-f]{14})$/u;
/** How much longer an entry's path is than its file's. */
export const entrySuffixBytes = 1 + idDigits;

/** The SHA-256 of no bytes. */
const emptyEtag = Uint8Array.from(
  "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855".match(/../g) ?? [],
  (pair) => Number.parseInt(pair, 16),
);

/** All entries of a file, and no others, begin with this. */
export function entryPrefix(path: string): string {
  return `${path}\0`;
}

export function entryPath(path: string, id: number): string {
  return entryPrefix(path) + (Number.MAX_SAFE_INTEGER - id).toString(16).padStart(idDigits, "0");
}

/** @throws QuorumError `invalid_argument` */
export function parseEntryPath(text: string): { readonly path: string; readonly id: number } {
  const [, path, digits] = entryPattern.exec(text) ?? [];
  if (path === undefined || digits === undefined) throw invalidArgument("the path does not name an older version");
  return { path: checkPath(path), id: entryIdOf(digits) };
}

/** The id at the end of an entry's path, which is not checked. */
export function entryIdOf(text: string): number {
  return Number.MAX_SAFE_INTEGER - Number.parseInt(text.slice(-idDigits), 16);
}

/**
 * Applies the head's pending change to an entry. An entry is written after the vote on its head, so it can lag behind.
 *
 * @returns undefined if the entry is not part of the history
 */
export function visibleEntry(head: VersionBlock, entry: Value): Value | undefined {
  const block = blockOf(entry);
  // Hide an entry that only duplicates the current version, or that belongs to a newer version which is being purged.
  if (block.id >= head.id) return undefined;
  // A node that did not yet know that versioning was enabled overwrote this null version after it was copied.
  if (block.isNull && block.id !== head.nullId) return undefined;
  const { pending } = head;
  if (pending?.id !== block.id) return entry;
  return pending.kind === "amend" ? applyAmendment(entry, pending) : undefined;
}

function applyAmendment(entry: Value, { attributes, lock }: Extract<PendingChange, { kind: "amend" }>): Value {
  const { kind, version, size, etag, modifiedAtMs, content, ring } = entry;
  const changed = withBlock(attributes, { ...blockOf(entry), lock });
  return { kind, version, size, etag, modifiedAtMs, content, attributes: changed, ring };
}

/**
 * Writes a version into its entry, as required by one revision of the head.
 *
 * The writer may be paused for any time, and must then neither undo an amendment nor revive a purged version. A later
 * amendment shows in the entry's revision. A later removal leaves a tombstone above `unchangedSince`, which `erased`
 * still reveals after garbage collection.
 *
 * @param unchangedSince every write to the entry for a later revision has a higher counter than this
 */
export function entryWrite(
  source: Value,
  { revision, unchangedSince }: { readonly revision: number; readonly unchangedSince: number },
): Update {
  const { id, isNull, alias, aliasesBelow, isMarker, lock, original } = blockOf(source);
  const block = { id, isNull, alias, aliasesBelow, isMarker, lock, revision, original };
  const attributes = withBlock(source.attributes, block);
  const { size, etag, content, modifiedAtMs } = source;
  // A delete marker is a tombstone only as a head. As an entry it must be live, or it would be collected.
  const body = isMarker
    ? { size: 0, etag: emptyEtag, content: { kind: "inline", bytes: new Uint8Array(0) } as const }
    : { size, etag, content };
  return {
    kind: "update",
    judge: (current, erased) => {
      if (current?.kind === "live") return blockOf(current).revision <= revision ? "apply" : "outdated";
      return Math.max(erased, current?.version.counter ?? 0) <= unchangedSince ? "apply" : "outdated";
    },
    make: (version) => ({ kind: "live", version, ...body, modifiedAtMs, attributes }),
  };
}

/** Always writes a tombstone, even if there is no entry: a delayed write of the entry may still arrive. */
export function entryRemoval(nowMs: number): Update {
  return { kind: "update", judge: () => "apply", make: (version) => tombstoneAt(version, nowMs) };
}
