/** One pass through a directory. It holds a page at a time, so the size of the directory does not matter. */
import type { FileInfo } from "@quorumfs/client";
import { comparePaths } from "@quorumfs/core";
import type { InodeTable } from "./inode-table.js";
import type { Inode, InodeContext } from "./inode.js";
import { directoryPrefix, splitPath } from "./paths.js";
import { type Kind, kindOfFile, nameBytesMax } from "./metadata.js";
import type { Call, Listed } from "./remote.js";

export interface DirectoryEntry {
  readonly name: string;
  readonly kind: Kind;
  /** The file as listed or the directory's marker, and the inode table's epoch from before the listing. */
  readonly seen?: { readonly path: string; readonly file: FileInfo | undefined; readonly epoch: number };
}

const pageEntries = 1000;
/** For each page. This bounds what a program that wants only the names has to wait for. */
const markersMax = 100;

export class Listing {
  readonly #context: InodeContext;
  readonly #inodes: InodeTable;
  readonly #directory: Inode;
  #entries: DirectoryEntry[] = [];
  /** The position of `entries[0]` in the directory. Infinity before the first read. */
  #start = Infinity;
  /** The last path that was fetched, relative to the directory, which may be renamed; undefined at the end. */
  #after: string | undefined;
  /** The names of new files that were not stored yet when the pass began, in order. */
  #unsaved: string[] = [];
  /**
   * Names of listed files that may hide a directory still to come: `a` sorts before `a.txt`, which sorts before `a/`.
   */
  #fileNames: string[] = [];

  constructor(context: InodeContext, inodes: InodeTable, directory: Inode) {
    this.#context = context;
    this.#inodes = inodes;
    this.#directory = directory;
  }

  /** Returns up to a page of entries, starting at `position`. An empty result means the end of the directory. */
  async from(position: number, call: Call): Promise<readonly DirectoryEntry[]> {
    if (position === 0 || position < this.#start) await this.#rewind(call);
    while (position >= this.#start + this.#entries.length && this.#after !== undefined) {
      const entries = await this.#fetch(this.#after, call);
      this.#start += this.#entries.length;
      this.#entries = entries;
    }
    const prefix = directoryPrefix(this.#directory.path);
    // The directory may have been renamed since.
    return this.#entries
      .slice(position - this.#start)
      .map(({ seen, ...entry }) => (seen?.path === prefix + entry.name ? { ...entry, seen } : entry));
  }

  async #rewind(call: Call): Promise<void> {
    this.#start = Infinity;
    this.#fileNames = [];
    this.#unsaved = unsavedIn(this.#context, this.#directory.path).sort(comparePaths);
    const dots = [".", ".."].map((name) => ({ name, kind: "directory" }) as const);
    this.#entries = [...dots, ...(await this.#fetch("", call))];
    this.#start = 0;
  }

  async #fetch(after: string, call: Call): Promise<DirectoryEntry[]> {
    const prefix = directoryPrefix(this.#directory.path);
    const { epoch } = this.#inodes;
    const page = await this.#context.remote.list(prefix, { after: after && prefix + after, count: pageEntries }, call);
    const last = page.length < pageEntries ? undefined : page.at(-1)?.path.slice(prefix.length);
    this.#after = last;
    const unsavedInPage = this.#unsaved.filter((name) => last === undefined || comparePaths(name, last) <= 0);
    this.#unsaved = this.#unsaved.slice(unsavedInPage.length);
    const listed: Listed[] = [...page, ...unsavedInPage.map((name) => ({ path: prefix + name }))].sort((a, b) =>
      comparePaths(a.path, b.path),
    );
    const markers = await this.#markersOf(page, call);
    return listed.flatMap(({ path, file }): DirectoryEntry[] => {
      const name = path.slice(prefix.length).replace(/\/$/, "");
      this.#fileNames = this.#fileNames.filter((other) => name.startsWith(other));
      // A name comes twice if a file hides a directory, or if a stored file also has unsaved changes.
      if (this.#fileNames.includes(name) || !isValidName(name)) return [];
      if (path.endsWith("/")) {
        const seen = markers.has(path) && { path: prefix + name, file: markers.get(path), epoch };
        return [{ name, kind: "directory", ...(seen && { seen }) }];
      }
      this.#fileNames.push(name);
      return [file ? { name, kind: kindOfFile(file.attributes), seen: { path, file, epoch } } : { name, kind: "file" }];
    });
  }

  /**
   * Fetches the markers of subdirectories side by side. Otherwise the kernel would look up one after the other, each
   * with two round trips. Those that fail are left to that lookup.
   */
  async #markersOf(page: readonly Listed[], call: Call): Promise<Map<string, FileInfo | undefined>> {
    const markers = new Map<string, FileInfo | undefined>();
    const unknown = page.filter(({ path, file }) => {
      if (file) return false;
      const known = this.#inodes.at(path.slice(0, -1));
      return !known || this.#inodes.validMs(known) === 0;
    });
    await Promise.allSettled(
      unknown
        .slice(0, markersMax)
        .map(async ({ path }) => markers.set(path, await this.#context.remote.stat(path, call))),
    );
    return markers;
  }
}

export async function isEmptyDirectory(context: InodeContext, directory: string, call: Call): Promise<boolean> {
  const prefix = directoryPrefix(directory);
  // One entry may be the directory's own marker, so it takes two to tell whether there is anything else.
  const entries = await context.remote.list(prefix, { count: 2 }, call);
  return entries.every(({ path }) => path === prefix) && unsavedIn(context, directory).length === 0;
}

/** The names of the files in a directory that have unsaved changes. */
function unsavedIn({ dirty }: InodeContext, directory: string): string[] {
  return [...dirty].flatMap(({ path, isRemoved }) =>
    !isRemoved && splitPath(path).directory === directory ? splitPath(path).name : [],
  );
}

function isValidName(name: string): boolean {
  return name !== "" && name !== "." && name !== ".." && Buffer.byteLength(name) <= nameBytesMax;
}
