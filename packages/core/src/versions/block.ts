/**
 * What a value of a versioned file carries besides its content (PROTOCOL.md, "Versions"). The *head* is the register
 * with the file's current version; each older version is a separate register, an *entry*.
 *
 * The block is stored as JSON in the attribute with the empty name, which users cannot set. Records, votes, catching up
 * and repair therefore carry it without knowing of it, and files of other buckets stay as they are.
 */
import { invalidArgument } from "../errors/invalid-argument.js";
import { checkAttributes } from "../file/attributes.js";
import { quote } from "../file/quote.js";
import { utf8Length } from "../file/utf8.js";
import type { Value } from "../register/value.js";
import { isForeignVersionId, numberOfVersionId } from "./origin.js";

export interface Retention {
  /** A key with the `bypass` right can override `governance`. Nothing can override `compliance`. */
  readonly mode: "governance" | "compliance";
  readonly untilMs: number;
}

/** What keeps a version from being purged. */
export interface VersionLock {
  readonly retention?: Retention | undefined;
  readonly legalHold?: true | undefined;
}

/**
 * A change to an older version that is committed in the head, but may not have been written to the version's entry yet.
 */
export type PendingChange =
  | { readonly kind: "remove"; readonly id: number }
  | {
      readonly kind: "amend";
      readonly id: number;
      readonly attributes: readonly (readonly [string, string])[];
      readonly lock?: VersionLock | undefined;
    };

/** The epochs from `from` up to, but not including, `to`. */
export interface EpochSpan {
  readonly from: number;
  readonly to: number;
}

export interface PreservedSpan extends EpochSpan {
  readonly hasChunks?: true | undefined;
  /** What a snapshot from another site shows, whatever the file held here at that time. */
  readonly graft?: "file" | "none" | undefined;
}

/** Versions and preserved files that have the same chunks. */
export interface SharedContent {
  readonly size: number;
  readonly ids: readonly number[];
}

export interface VersionBlock {
  /** The counter of the ballot that created the version. 0 in a head that holds no version. */
  readonly id: number;
  /**
   * Set for a null version, which was written while versioning was off or suspended. A file has at most one such
   * version.
   */
  readonly isNull?: true | undefined;
  /** The id that the version had elsewhere. Users see it in place of `id`. */
  readonly alias?: string | undefined;
  /** Set once the history may have aliases. Every `id` in it is at least this, and every alias that is a number is less. */
  readonly aliasesBelow?: number | undefined;
  readonly isMarker?: true | undefined;
  readonly lock?: VersionLock | undefined;
  /** In a head: the counter of its last change. In an entry: the head revision that caused the entry to be written. */
  readonly revision: number;
  /** Heads only: the id of the file's null version. */
  readonly nullId?: number | undefined;
  /**
   * Heads only: the null version has been locked. That proves that versioning is enabled, even to a node whose stale
   * view says suspended.
   */
  readonly wasNullLocked?: true | undefined;
  /** Heads only: the last revision that removed a version which may have had chunks. */
  readonly chunksRemovedAt?: number | undefined;
  /** Heads only. */
  readonly pending?: PendingChange | undefined;
  /** Heads only: the file has no versions, and has this block only for its bucket's snapshots. */
  readonly isPlain?: true | undefined;
  /** Heads only: the bucket's epoch when this became the current version; 0 if undefined. */
  readonly epoch?: number | undefined;
  /** Heads only: the earlier states of the file that are preserved for snapshots. */
  readonly preserved?: readonly PreservedSpan[] | undefined;
  /** Heads only: a restore has created this version. */
  readonly isRestored?: true | undefined;
  /** Heads only: a purge has made this version current again. It keeps its entry, which a quota must not count. */
  readonly hasEntry?: true | undefined;
  /** Heads only: see `sharing.ts`. */
  readonly shared?: readonly SharedContent[] | undefined;
  /** In the entry of a preserved state: when it was current, and how users knew it. */
  readonly original?: (PreservedSpan & { readonly version: number; readonly versionId: string }) | undefined;
}

/** A version id of another store, which has at least 16 characters. */
export type ForeignVersionId = string & { readonly brand: "ForeignVersionId" };

type Attributed = Pick<Value, "attributes">;

const blockName = "";
// The block and 16 KiB of attributes must fit a record's 64 KiB header. Only a block with a pending amendment gets
// close.
const blockBytesMax = 40 * 1024;
const noVersion: VersionBlock = { id: 0, revision: 0 };

export function hasBlock(value: Attributed | undefined): boolean {
  return value?.attributes.has(blockName) ?? false;
}

/** Whether the value proves that its bucket is versioned. */
export function hasVersions(value: Attributed | undefined): boolean {
  const text = value?.attributes.get(blockName);
  return text !== undefined && !decodeBlock(text).isPlain;
}

/** A file from before versioning counts as a null version, and a deleted or absent one as an empty history. */
export function blockOf(value: Pick<Value, "kind" | "version" | "attributes"> | undefined): VersionBlock {
  const text = value?.attributes.get(blockName);
  if (text !== undefined) return decodeBlock(text);
  if (value?.kind !== "live") return noVersion;
  const id = value.version.counter;
  return { id, isNull: true, nullId: id, revision: id };
}

/** The counter of a value's last mutation. Changes to older versions raise it, but not the version that users see. */
export function revisionOf(value: Pick<Value, "version"> & Partial<Attributed>): number {
  const text = value.attributes?.get(blockName);
  return Math.max(value.version.counter, text === undefined ? 0 : decodeBlock(text).revision);
}

/** A version's id as users see it. */
export function versionIdText({ id, isNull, alias }: Pick<VersionBlock, "id" | "isNull" | "alias">): string {
  return isNull ? "null" : (alias ?? String(id));
}

/** @throws QuorumError `invalid_argument` */
export function parseVersionId(text: string): number | "null" | ForeignVersionId {
  if (text === "null") return text;
  if (isForeignVersionId(text)) return text as ForeignVersionId;
  const number = numberOfVersionId(text);
  if (number !== undefined) return number;
  throw invalidArgument(`${quote(text)} is not a version id; an id is a number from 1, null, or one that was imported`);
}

export function isDeleteMarker(value: Value | undefined): boolean {
  return hasBlock(value) && blockOf(value).isMarker === true;
}

/** @throws QuorumError `invalid_argument` if the block is too large */
export function withBlock(attributes: Iterable<readonly [string, string]>, block: VersionBlock): Map<string, string> {
  const text = JSON.stringify(block);
  if (utf8Length(text) > blockBytesMax) throw invalidArgument("the attributes are too large for an older version");
  return new Map(attributes).set(blockName, text);
}

/** The attributes that users see. */
export function withoutBlock(attributes: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  if (!attributes.has(blockName)) return attributes;
  const visible = new Map(attributes);
  visible.delete(blockName);
  return visible;
}

/** Checks the attributes of a value from another node. @throws QuorumError `invalid_argument` */
export function checkStoredAttributes(attributes: ReadonlyMap<string, string>): void {
  checkAttributes(withoutBlock(attributes));
  const text = attributes.get(blockName);
  if (text === undefined) return;
  if (utf8Length(text) > blockBytesMax || !isBlock(text)) throw invalidArgument("the version block is not valid");
}

function isBlock(text: string): boolean {
  try {
    const { id, revision, pending } = decodeBlock(text);
    return [id, revision, pending?.id ?? 0].every((counter) => Number.isSafeInteger(counter) && counter >= 0);
  } catch {
    return false;
  }
}

/** One step of a change asks for the same block many times. */
let lastDecoded = { text: JSON.stringify(noVersion), block: noVersion };

function decodeBlock(text: string): VersionBlock {
  if (text !== lastDecoded.text) lastDecoded = { text, block: JSON.parse(text) as VersionBlock };
  return lastDecoded.block;
}
