/** Finds the stores and chunk files below whatever directories a user names. Opens nothing for writing. */
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { invalidArgument, unlessThrown } from "@quorumfs/core";
import { localError } from "@quorumfs/platform";
import { mainStore, spareStore } from "../../machine/adapters/machine-directory.js";
import type { Finding } from "../finding.js";
import type { FoundStore } from "../found-records.js";

/** From a folder of several machines' volumes down to `_quorumfs/datanode/process-2`. */
const depthMax = 5;

/** A node's own folders, which hold no other node. */
const ownFolders = /^(chunks|records.*|spare-records.*|set-aside-\d+|control|audit|logs|tls|lost\+found)$/;

export interface Remains {
  /** Everything that was looked at lies in these, with links resolved. */
  readonly roots: readonly string[];
  readonly stores: readonly Omit<FoundStore, "tables">[];
  /** The data directories of the nodes. */
  readonly homes: readonly string[];
  /** The stores of SuperNodes. */
  readonly controlStores: readonly string[];
  readonly findings: readonly Finding[];
}

/**
 * @param metadataDirectories where to look for records that are kept apart, before the place that a node has noted
 * @throws QuorumError `not_found`, `permission_denied`, `invalid_argument`: a directory cannot be read, or has no data
 */
export function findRemains(directories: readonly string[], metadataDirectories: readonly string[]): Remains {
  const search = new Search(metadataDirectories.map(readableDirectory));
  for (const directory of directories) {
    const path = readableDirectory(directory);
    // The user may name a store or the chunks themselves.
    const isPart = /^(chunks|records|spare-records|set-aside-\d+)$/.test(basename(path));
    if (!search.from(path) && !(isPart && search.from(dirname(path))))
      throw invalidArgument(`${directory} holds no data of QuorumFS: no folder named records or chunks is in it`);
  }
  return search.result();
}

class Search {
  readonly #metadataDirectories: readonly string[];
  readonly #roots = new Set<string>();
  readonly #homes = new Set<string>();
  readonly #stores = new Map<string, Omit<FoundStore, "tables">>();
  readonly #controlStores = new Set<string>();
  readonly #findings: Finding[] = [];
  /** By directory: whether there is data in it. */
  readonly #seen = new Map<string, boolean>();
  /** Directories that the nodes name, with the file that does. */
  readonly #disks = new Map<string, string>();

  constructor(metadataDirectories: readonly string[]) {
    this.#metadataDirectories = metadataDirectories;
  }

  from(root: string): boolean {
    const hasData = this.#visit(root, 0);
    if (hasData) this.#roots.add(root);
    return hasData;
  }

  result(): Remains {
    // Disks that are mounted elsewhere now are named by the user. What is lacking shows in the layout.
    for (const [disk, roster] of this.#disks) {
      if (!existsSync(disk) || !this.from(realpathSync(disk)))
        this.#findings.push({ kind: "note", reason: `${roster} names the disk ${disk}, which has no data there` });
    }
    return {
      roots: [...this.#roots],
      stores: [...this.#stores.values()],
      homes: [...this.#homes],
      controlStores: [...this.#controlStores],
      findings: this.#findings,
    };
  }

  #visit(directory: string, depth: number): boolean {
    const seen = this.#seen.get(directory);
    if (seen !== undefined) return seen;
    this.#seen.set(directory, false);
    const names = this.#namesIn(directory);
    let hasData = this.#addStores(directory, directory) || isDirectory(join(directory, "chunks"));
    if (names.includes(mainStore) && !isDirectory(join(directory, mainStore)))
      hasData = this.#followLink(directory) || hasData;
    if (hasData) this.#homes.add(directory);
    if (existsSync(join(directory, "control", "data.mdb"))) this.#controlStores.add(join(directory, "control"));
    if (names.includes("disk-roster")) {
      const roster = join(directory, "disk-roster");
      for (const [, disk = ""] of textOf(roster).matchAll(/^\d+ \w+ (.+)$/gm)) this.#disks.set(disk, roster);
      hasData = true;
    }
    for (const name of depth < depthMax ? names : []) {
      const path = join(directory, name);
      if (ownFolders.test(name) || !isDirectory(path)) continue;
      const real = realpathSync(path);
      if (!this.#visit(real, depth + 1)) continue;
      hasData = true;
      if (real !== path) this.#roots.add(real);
    }
    this.#seen.set(directory, hasData);
    return hasData;
  }

  #addStores(directory: string, home: string): boolean {
    let hasStores = false;
    for (const name of this.#namesIn(directory)) {
      const path = join(directory, name);
      const isOld = /^(set-aside-\d+|records\.moved)$/.test(name);
      const kind = name === mainStore ? "current" : name === spareStore ? "spare" : isOld ? "set aside" : undefined;
      if (!kind || !isDirectory(path) || this.#namesIn(path).length === 0) continue;
      hasStores = true;
      // The link of a node says more about a store in a metadata directory than the place where it was found.
      if (home !== directory || !this.#stores.has(path)) this.#stores.set(path, { directory: path, home, kind });
      // A rebuild that was interrupted leaves the store's files in these.
      const parts = ["rebuilt", "installing", "damaged", "old-journal"].map((each) => join(path, each));
      for (const part of parts.filter(isDirectory))
        this.#stores.set(part, { directory: part, home, kind: "set aside" });
    }
    return hasStores;
  }

  /** See `metadata-directory.ts`. */
  #followLink(home: string): boolean {
    const [, id, noted = ""] = /^id ([0-9a-f]{32})\nin (.+)$/m.exec(textOf(join(home, mainStore))) ?? [];
    const candidates = [...this.#metadataDirectories, noted].filter((directory) => isDirectory(directory));
    // If the link is damaged, the store's own note of its node is left.
    const isOwn = (path: string) =>
      id === undefined ? textOf(join(path, "data-dir")).trim() === home : basename(path) === id;
    const found = candidates.flatMap((parent) => this.#namesIn(parent).map((name) => join(parent, name))).find(isOwn);
    if (found === undefined) {
      const reason = `the records of ${home} were in ${noted || "a metadata directory"}; pass --metadata-dir if it has moved`;
      this.#findings.push({ kind: "note", reason });
      return false;
    }
    this.#roots.add(realpathSync(found));
    return this.#addStores(realpathSync(found), home);
  }

  #namesIn(directory: string): readonly string[] {
    try {
      return readdirSync(directory);
    } catch (error) {
      const { message: reason } = localError(`cannot read ${directory}`, error);
      if (!this.#findings.some((finding) => finding.reason === reason)) this.#findings.push({ kind: "lost", reason });
      return [];
    }
  }
}

function readableDirectory(directory: string): string {
  try {
    readdirSync(directory);
    return realpathSync(directory);
  } catch (error) {
    throw localError(`cannot read ${directory}`, error);
  }
}

function isDirectory(path: string): boolean {
  return unlessThrown(() => statSync(path).isDirectory()) ?? false;
}

function textOf(path: string): string {
  return unlessThrown(() => readFileSync(path, "utf8")) ?? "";
}
