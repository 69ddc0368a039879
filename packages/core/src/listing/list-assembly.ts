/**
 * Assembles one page of a listing from files in byte order. With a delimiter, all paths that are equal up to the first
 * delimiter after the prefix are rolled up into one common prefix.
 *
 * A common prefix may stand for a million files, so the assembly also provides a cursor that skips all of them.
 */
import { attributesMessageBytes } from "../file/attributes.js";
import { pathBytesMax } from "../file/path.js";
import { utf8Length } from "../file/utf8.js";
import type { Value } from "../register/value.js";

export interface ListQuery {
  /** Only paths that start with this prefix are listed; empty to list all. */
  readonly prefix: string;
  /** The delimiter at which paths are rolled up into common prefixes; empty for none. */
  readonly delimiter: string;
  /** The listing starts after this path or common prefix; empty to start at the beginning. */
  readonly after: string;
  /** The maximum number of files and common prefixes; at least 1. */
  readonly limit: number;
}

export interface ListedFile {
  readonly path: string;
  readonly value: Value;
  /** The encoded size of the value's attributes, if the caller knows it without decoding them. */
  readonly attributesBytes?: number;
}

// Half of the message size limit, so that an estimate is good enough.
const pageBytesMax = 2 * 1024 * 1024;
// The size of an item apart from its path and attributes.
const itemBytes = 100;

export class ListAssembly {
  readonly files: ListedFile[] = [];
  readonly commonPrefixes: string[] = [];
  readonly #query: ListQuery;
  /** The common prefix that was rolled up last; further paths under it are skipped. */
  #currentPrefix: string | undefined;
  /** The last file or common prefix on the page. */
  #lastItem: string;
  #cursor: string;
  #bytes = 0;
  #nextAfter: string | undefined;

  constructor(query: ListQuery) {
    this.#query = query;
    this.#lastItem = query.after;
    this.#cursor = query.after;
    // If `after` is itself a common prefix, it has been listed already, so skip all paths under it.
    if (commonPrefixOf(query.after, query) === query.after) {
      this.#currentPrefix = query.after;
      this.#cursor = behindPrefix(query.after);
    }
  }

  /** The next range starts after this path. */
  get cursor(): string {
    return this.#cursor;
  }

  /** How many more items fit on the page. */
  get room(): number {
    return this.#query.limit - this.files.length - this.commonPrefixes.length;
  }

  /** Whether the page is finished: full, or everything has been seen. */
  get done(): boolean {
    return this.#nextAfter !== undefined;
  }

  /** What to pass as `after` for the next page; empty when there is none. */
  get nextAfter(): string {
    return this.#nextAfter ?? this.#lastItem;
  }

  /** Whether the path falls under a common prefix that is already listed. */
  covers(path: string): boolean {
    return this.#currentPrefix !== undefined && path.startsWith(this.#currentPrefix);
  }

  /** Adds the next file, in byte order. Ignores it if the page is full. */
  add(file: ListedFile): void {
    if (this.done || this.covers(file.path)) return;
    if (this.room === 0 || this.#bytes >= pageBytesMax) {
      this.#nextAfter = this.#lastItem;
      return;
    }
    this.#currentPrefix = commonPrefixOf(file.path, this.#query);
    if (this.#currentPrefix === undefined) this.files.push(file);
    else this.commonPrefixes.push(this.#currentPrefix);
    this.#lastItem = this.#currentPrefix ?? file.path;
    this.#bytes += itemBytes + utf8Length(this.#lastItem);
    if (this.#currentPrefix === undefined)
      this.#bytes += file.attributesBytes ?? attributesMessageBytes(file.value.attributes);
  }

  /** Records that every file up to and including `upTo` has been added. An undefined `upTo` means all files. */
  reached(upTo: string | undefined): void {
    if (this.done) return;
    if (upTo === undefined) this.#nextAfter = "";
    else
      this.#cursor = this.#currentPrefix !== undefined && this.covers(upTo) ? behindPrefix(this.#currentPrefix) : upTo;
  }

  /**
   * Ends the page early, because scanning further would take too long. Returns false if it cannot end here, because the
   * next page would mistake `upTo` for a common prefix and skip the paths under it.
   */
  stopHere(upTo: string): boolean {
    if (this.done) return true;
    if (this.covers(upTo)) this.#nextAfter = this.#lastItem;
    else if (commonPrefixOf(upTo, this.#query) !== upTo) this.#nextAfter = upTo;
    return this.done;
  }
}

/** The common prefix that a path rolls up into, if any. */
export function commonPrefixOf(
  path: string,
  query: { readonly prefix: string; readonly delimiter: string },
): string | undefined {
  const { prefix, delimiter } = query;
  if (delimiter === "" || !path.startsWith(prefix)) return undefined;
  const delimiterIndex = path.indexOf(delimiter, prefix.length);
  // A NUL starts the id of an older version, so ignore any delimiter after it.
  return delimiterIndex < 0 || path.lastIndexOf("\0", delimiterIndex) >= 0
    ? undefined
    : path.slice(0, delimiterIndex + delimiter.length);
}

/** A string that sorts after every path with this prefix, and before every other greater path. */
export function behindPrefix(prefix: string): string {
  const bytesLeft = Math.max(0, pathBytesMax - utf8Length(prefix));
  // The highest code point takes four bytes. The result is longer than any path, so it also sorts after the entries of
  // older versions.
  return prefix + "\u{10ffff}".repeat(Math.floor(bytesLeft / 4) + 1);
}
