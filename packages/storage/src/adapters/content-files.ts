/**
 * The ContentFiles port on a directory:
 *
 *     000000/, 000001/, ...   the files, in subdirectories that fill up in turn
 *     drafts/                 the file that is being rewritten; emptied at each start
 *     quarantine/             damaged files, kept for inspection
 *     has-links/              empty and unused; 0.9.0 makes it
 *
 * A file is written under its final name, since a rename would cost another commit of the file system's journal. It is
 * published once it and its subdirectory are synced, and is not listed until then. So a crash can leave an incomplete
 * file, but only at a place that no caller has been told.
 */
import { randomBytes } from "node:crypto";
import { mkdirSync, readdirSync, rmSync } from "node:fs";
import { dirname, resolve } from "node:path";
import {
  assert,
  type ContentDraft,
  type ContentFiles,
  type ContentLinks,
  noop,
  QuorumError,
  Semaphore,
} from "@quorumfs/core";
import { alignedBuffer, lockDirectory, threadPool, withinFileLimit } from "@quorumfs/platform";
import { BlockingCalls } from "../blocking-calls.js";
import { DiskTrust } from "../content/disk-trust.js";
import { FileDraft } from "../content/file-draft.js";
import type { FileSystem, OpenDirectory, OpenFile } from "../content/file-system.js";
import { filesOfEntries, linkedFileSystem } from "../content/linked-file-system.js";
import { OpenFiles } from "../content/open-files.js";
import { Quarantine, quarantineBytesMax } from "../content/quarantine.js";
import { Rewriter } from "../content/rewriter.js";
import {
  subdirectoryFilesMax,
  subdirectoryNameOf,
  subdirectoryNumberOf,
  Subdirectories,
} from "../content/subdirectories.js";
import { exhaustionOf, isMissing, systemCodeOf } from "../content/system-error.js";
import { type DataKeys, saltBytes } from "../encryption/data-keys.js";
import { encryptedFileSystem } from "../encryption/encrypted-file-system.js";
import type { Rewritable, RewriteStep } from "../encryption/rewrite-step.js";
import { type SpaceWatchOptions, watchedSpace } from "../watched-space.js";
import { directFileSystem } from "./direct-file-system.js";
import { nodeFileSystem, withBlockingOpens } from "./node-file-system.js";
import { syncDirectory } from "./sync-directory.js";

/** Keeping files open only saves time, so it gets few of the descriptors if those are scarce. */
const openFilesMaxDefault = withinFileLimit(256, { share: 1 / 16 });

/** A file that bypasses the page cache is read once, and stays open only between consecutive reads. */
const uncachedFilesMax = 16;

/** An fsync holds a thread for milliseconds, and reads and the journal need threads too. */
const syncsMaxDefault = Math.max(1, Math.floor((2 * threadPool.forChunks) / 3));

const namePattern = /^[0-9a-f]{1,64}$/;
const placePattern = /^(\d{6,12})\/[0-9a-f]{1,64}$/;

export interface ContentFilesOptions extends SpaceWatchOptions {
  /** Created if missing. Only one process may use it at a time, and it must be on a single volume. */
  readonly directory: string;
  /** Files per subdirectory. Default: 4,096. */
  readonly subdirectoryFilesMax?: number;
  /** How many files stay open after a read. Default: 256. */
  readonly openFilesMax?: number;
  /** Maximum number of concurrent file syncs. Default: two thirds of the threads for chunks. */
  readonly syncsMax?: number;
  /** Disk space for damaged files. Default: 256 MiB. */
  readonly quarantineBytesMax?: number;
  /** Whether writes, and reads that ask for it, bypass the page cache where that is possible; default true. */
  readonly directIo?: boolean;
  /** Whether the main thread may wait for a fast disk when it opens a file for reading; default false. */
  readonly mayBlock?: boolean;
  /** For tests: replaces the real file system. */
  readonly fileSystem?: FileSystem;
  /** Encrypts everything that is written from now on. `rewriteSome` encrypts the rest. */
  readonly keys?: DataKeys | undefined;
}

/**
 * Opens or creates a directory of content files.
 *
 * @throws QuorumError `unavailable`: another process has it open, or it cannot be read or written
 */
export function openContentFiles(options: ContentFilesOptions): ContentFiles & Rewritable {
  const directory = resolve(options.directory);
  const unlock = lockDirectory(directory);
  try {
    mkdirSync(`${directory}/quarantine`, { recursive: true });
    mkdirSync(`${directory}/drafts`, { recursive: true });
    for (const name of readdirSync(`${directory}/drafts`)) rmSync(`${directory}/drafts/${name}`, { recursive: true });
    const newest = newestSubdirectory(directory);
    syncDirectory(directory);
    syncDirectory(dirname(directory));
    return new DirectoryContentFiles({ ...options, directory, newest, unlock });
  } catch (error) {
    unlock();
    throw new QuorumError({
      code: "unavailable",
      message: `cannot open the content files in ${directory}: ${error instanceof Error ? error.message : String(error)}`,
      cause: error,
    });
  }
}

function realFileSystem({ directIo = true, mayBlock = false }: ContentFilesOptions): FileSystem {
  const fileSystem = directIo ? directFileSystem() : nodeFileSystem;
  return mayBlock ? withBlockingOpens(fileSystem, new BlockingCalls()) : fileSystem;
}

function newestSubdirectory(directory: string): { readonly number: number; readonly names: readonly string[] } {
  const numbers = readdirSync(directory)
    .map(subdirectoryNumberOf)
    .filter((number) => number !== undefined);
  const newest = Math.max(0, ...numbers);
  return {
    number: newest,
    names: numbers.length === 0 ? [] : filesOfEntries(readdirSync(`${directory}/${subdirectoryNameOf(newest)}`)),
  };
}

class DirectoryContentFiles implements ContentFiles, Rewritable {
  published = 0;
  readonly allocate = alignedBuffer;
  readonly shelves = {
    names: () => this.#subdirectoryNames(),
    list: (subdirectory: string) => this.#placesIn(subdirectory),
  };
  readonly links: ContentLinks;
  readonly space: ContentFiles["space"];
  readonly #directory: string;
  readonly #fileSystem: FileSystem;
  readonly #trust = new DiskTrust();
  readonly #subdirectories: Subdirectories;
  readonly #syncs: Semaphore;
  readonly #openFiles: OpenFiles;
  readonly #uncachedFiles: OpenFiles;
  readonly #quarantine: Quarantine;
  readonly #rewriter: Rewriter | undefined;
  readonly #unlock: () => void;
  readonly #drafts = new Set<FileDraft>();
  /** The calls in progress, which `close` waits for. */
  #runningCalls = 0;
  #onIdle: () => void = noop;
  #closing: Promise<void> | undefined;

  constructor(
    options: ContentFilesOptions & {
      readonly newest: ReturnType<typeof newestSubdirectory>;
      readonly unlock: () => void;
    },
  ) {
    const { directory, keys, newest, unlock } = options;
    const plainFiles = options.fileSystem ?? realFileSystem(options);
    const trust = this.#trust;
    const encryptedFiles =
      keys && encryptedFileSystem({ fileSystem: plainFiles, keys, newSalt: () => randomBytes(saltBytes) });
    // The rewriter may have passed a new link's directory, and the link would keep a key that is about to be dropped.
    const mayLink = async (path: string) => !(await encryptedFiles?.isOutdated(path));
    const fileSystem = linkedFileSystem(encryptedFiles ?? plainFiles, { mayLink });
    this.links = {
      create: (name, { place, bytes }) =>
        this.#draft(name, (path) => fileSystem.createLinked(path, { path: `${directory}/${place}`, bytes })),
      isShared: (place) => fileSystem.isShared(`${directory}/${place}`),
    };
    this.#directory = directory;
    this.#fileSystem = fileSystem;
    this.space = watchedSpace(directory, (path) => fileSystem.space(path), options);
    this.#unlock = unlock;
    this.#subdirectories = new Subdirectories({
      directory,
      fileSystem,
      trust,
      filesMax: options.subdirectoryFilesMax ?? subdirectoryFilesMax,
      newest,
    });
    this.#syncs = new Semaphore({ unitsMax: options.syncsMax ?? syncsMaxDefault });
    this.#openFiles = new OpenFiles({
      open: (path) => fileSystem.open(path),
      max: options.openFilesMax ?? openFilesMaxDefault,
    });
    this.#uncachedFiles = new OpenFiles({
      open: (path) => fileSystem.open(path, { bypassCache: true }),
      max: uncachedFilesMax,
    });
    this.#quarantine = new Quarantine({
      directory: `${directory}/quarantine`,
      fileSystem,
      bytesMax: options.quarantineBytesMax ?? quarantineBytesMax,
    });
    this.#rewriter =
      encryptedFiles &&
      new Rewriter({
        trust,
        draft: `${directory}/drafts/rewritten`,
        directories: async () =>
          [...(await this.#subdirectoryNames()), "quarantine"].map((name) => `${directory}/${name}`),
        fileSystem: encryptedFiles,
        isBeingWritten: (path) => this.#subdirectories.isDraft(path),
        onReplaced: (path) => this.#closeCached(path),
      });
  }

  create(name: string, { cached = false } = {}): ContentDraft {
    return this.#draft(name, (path) => this.#fileSystem.create(path, { cached }));
  }

  #draft(name: string, create: (path: string) => Promise<OpenFile>): ContentDraft {
    assert(namePattern.test(name), "the name of a content file must be 1 to 64 lower-case hexadecimal digits");
    const draft = new FileDraft({
      name,
      create,
      fileSystem: this.#fileSystem,
      trust: this.#trust,
      syncs: this.#syncs,
      subdirectories: this.#subdirectories,
      checkOpen: () => this.#checkOpen(),
      onEnd: (ended, how) => {
        this.#drafts.delete(ended);
        if (how === "published") this.published += 1;
      },
    });
    this.#drafts.add(draft);
    return draft;
  }

  async read(
    place: string,
    offset: number,
    target: Uint8Array,
    { bypassCache = false, enoughBytes = target.length } = {},
  ): Promise<number | undefined> {
    const path = this.#pathOf(place);
    if (path === undefined) return undefined;
    this.#beginCall();
    const files = bypassCache ? this.#uncachedFiles : this.#openFiles;
    const shared = files.take(path);
    try {
      const file = (shared.file ??= await shared.opening);
      let total = 0;
      while (total < enoughBytes) {
        const bytesRead = await file.read(target.subarray(total), offset + total);
        if (bytesRead === 0) break;
        total += bytesRead;
      }
      return total;
    } catch (error) {
      if (isMissing(error) && !shared.file) return undefined;
      throw readErrorOf(error);
    } finally {
      files.giveBack(shared);
      this.#endCall();
    }
  }

  async size(place: string): Promise<number | undefined> {
    const path = this.#pathOf(place);
    if (path === undefined) return undefined;
    try {
      return await this.#track(() => this.#fileSystem.size(path));
    } catch (error) {
      if (isMissing(error)) return undefined;
      throw readErrorOf(error);
    }
  }

  async sync(place: string): Promise<void> {
    const path = this.#pathOf(place);
    if (path === undefined) return;
    try {
      await this.#track(async () => {
        await this.#syncAndClose(await this.#fileSystem.open(path));
        await this.#syncAndClose(await this.#fileSystem.openDirectory(dirname(path)));
      });
    } catch (error) {
      if (!isMissing(error)) throw readErrorOf(error);
    }
  }

  remove(places: readonly string[]): Promise<void> {
    return this.#track(async () => {
      const subdirectories = new Set<number>();
      for (const place of places) {
        const path = this.#pathOf(place);
        if (path === undefined) continue;
        await this.#whileRemoving(path, () =>
          this.#fileSystem.unlink(path).catch((error: unknown) => {
            if (!isMissing(error)) throw QuorumError.from(error);
          }),
        );
        await this.#closeCached(path);
        subdirectories.add(subdirectoryOf(place));
      }
      await this.#subdirectories.removeEmpty(subdirectories);
    });
  }

  async quarantine(place: string): Promise<void> {
    const path = this.#pathOf(place);
    if (path === undefined) return;
    await this.#track(async () => {
      try {
        await this.#whileRemoving(path, () => this.#quarantine.take(path, place.replace("/", "-")));
      } catch (error) {
        throw exhaustionOf(error) ?? QuorumError.from(error);
      }
      await this.#closeCached(path);
      await this.#subdirectories.removeEmpty([subdirectoryOf(place)]);
    });
  }

  async *list(): AsyncGenerator<string, void, undefined> {
    for (const subdirectory of await this.#subdirectoryNames()) yield* await this.#placesIn(subdirectory);
  }

  async rewriteSome(sharersOf: (place: string) => readonly string[] = () => []): Promise<RewriteStep | undefined> {
    const pathsOf = (path: string) =>
      sharersOf(path.slice(this.#directory.length + 1)).flatMap((place) => this.#pathOf(place) ?? []);
    return this.#closing ? undefined : this.#track(async () => this.#rewriter?.rewriteSome(pathsOf));
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await Promise.all([...this.#drafts].map((draft) => draft.discard()));
    if (this.#runningCalls > 0) await new Promise<void>((resolve) => (this.#onIdle = resolve));
    await Promise.all([this.#openFiles.close(), this.#uncachedFiles.close()]);
    await this.#subdirectories.close();
    this.#unlock();
  }

  async #track<T>(action: () => Promise<T>): Promise<T> {
    this.#beginCall();
    try {
      return await action();
    } finally {
      this.#endCall();
    }
  }

  #beginCall(): void {
    this.#checkOpen();
    this.#runningCalls += 1;
  }

  #endCall(): void {
    this.#runningCalls -= 1;
    if (this.#runningCalls === 0) this.#onIdle();
  }

  #checkOpen(): void {
    if (this.#closing) throw new QuorumError({ code: "unavailable", message: "the content files are closed" });
  }

  async #syncAndClose(handle: OpenFile | OpenDirectory): Promise<void> {
    try {
      await this.#trust.sync(() => handle.sync());
    } finally {
      await handle.close();
    }
  }

  async #closeCached(path: string): Promise<void> {
    await Promise.all([this.#openFiles.forget(path), this.#uncachedFiles.forget(path)]);
  }

  async #whileRemoving(path: string, action: () => Promise<void>): Promise<void> {
    await (this.#rewriter ? this.#rewriter.whileRemoving(path, action) : action());
  }

  async #subdirectoryNames(): Promise<readonly string[]> {
    const names = await this.#namesIn(this.#directory);
    return names.filter((name) => subdirectoryNumberOf(name) !== undefined).sort();
  }

  /** Also removes the subdirectory if a crash has left it empty. */
  async #placesIn(subdirectory: string): Promise<readonly string[]> {
    const number = subdirectoryNumberOf(subdirectory);
    if (number === undefined) return [];
    const path = `${this.#directory}/${subdirectory}`;
    const names = await this.#namesIn(path);
    if (names.length === 0) await this.#track(() => this.#subdirectories.removeEmpty([number]));
    return names
      .filter((name) => namePattern.test(name) && !this.#subdirectories.isDraft(`${path}/${name}`))
      .map((name) => `${subdirectory}/${name}`);
  }

  async #namesIn(directory: string): Promise<readonly string[]> {
    try {
      return await this.#track(() => this.#fileSystem.list(directory));
    } catch (error) {
      if (isMissing(error)) return [];
      throw QuorumError.from(error);
    }
  }

  /** Returns undefined for a malformed place (`subdirectory/name`), which may come from a damaged store. */
  #pathOf(place: string): string | undefined {
    return placePattern.test(place) ? `${this.#directory}/${place}` : undefined;
  }
}

function subdirectoryOf(place: string): number {
  return Number(placePattern.exec(place)?.[1]);
}

/** An unreadable file is reported as corrupt, since other nodes have copies. */
function readErrorOf(error: unknown): QuorumError {
  if (error instanceof QuorumError) return error;
  if (systemCodeOf(error) !== "EIO") return exhaustionOf(error) ?? QuorumError.from(error);
  return new QuorumError({ code: "corrupt", message: "the disk cannot read a content file", cause: error });
}
