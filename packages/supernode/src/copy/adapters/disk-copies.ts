/**
 * Further copies of a lone SuperNode's store, one on each disk of its machine, so that it can lose its data directory.
 *
 * Disks fail, hang and come back. One that misses a commit is simply written anew later, since a start takes the newest
 * copy that it finds. A directory that does not exist is never created, because its disk may not be mounted.
 */
import { access } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type Clock, type Log, noop, pause, QuorumError } from "@quorumfs/core";
import type { DiskKey } from "@quorumfs/platform";
import type { ControlRow } from "@quorumfs/proto";
import { asTables, compareAges, type Contents, contentsOf, merged } from "../contents.js";
import { CopyFile } from "./copy-file.js";

/** Once enough disks have a commit, it waits this long for the others. */
const graceMs = 1000;
/** After this long, a disk counts as hung. One that has to spin up takes about 10 s. */
const patienceMs = 15_000;

interface Copy {
  readonly file: CopyFile;
  /** How many changes the file has; undefined if it has to be written anew. */
  changes: number | undefined;
  isBusy: boolean;
  isFailing: boolean;
}

export interface DiskCopiesOptions {
  readonly directories: readonly string[];
  readonly diskKey?: DiskKey | undefined;
  readonly clock: Clock;
  readonly log: Log;
}

/** Calls must not overlap. None rejects. */
export class DiskCopies {
  readonly #options: DiskCopiesOptions;
  readonly #copies: readonly Copy[];
  /** All rows when they were last written, and then those of each commit. */
  #rows: (readonly ControlRow[])[] = [];
  #changes = 0;

  constructor(options: DiskCopiesOptions) {
    this.#options = options;
    this.#copies = options.directories.map((directory) => ({
      file: new CopyFile(join(directory, "rows"), options.diskKey),
      changes: undefined,
      isBusy: false,
      isFailing: false,
    }));
  }

  /** The newest intact copy of this cluster's store. */
  async newest(clusterId: string | undefined): Promise<Contents | undefined> {
    const found: Contents[] = [];
    await this.#onEach(this.#copies.length, async ({ file }) => {
      await file.encryptRemains().catch(noop);
      const contents = await contentsIn(file);
      if (contents?.identity && contents.identity.clusterId === clusterId) found.push(contents);
    });
    return found.sort(compareAges).at(-1);
  }

  write(rows: readonly ControlRow[]): Promise<void> {
    this.#rows = [rows];
    return this.#spread(undefined);
  }

  /** Only after {@link write}. */
  append(rows: readonly ControlRow[]): Promise<void> {
    this.#rows.push(rows);
    return this.#spread(rows);
  }

  /** Removes the copies that this process has written. */
  remove(): Promise<void> {
    return this.#onEach(this.#copies.length, async (copy) => {
      if (copy.changes !== undefined) await copy.file.remove();
      copy.changes = undefined;
    });
  }

  #spread(commit: readonly ControlRow[] | undefined): Promise<void> {
    const changes = (this.#changes += 1);
    const all = [...this.#rows];
    // Two, so that the commit outlives any one disk.
    return this.#onEach(2, async (copy) => {
      const { file, changes: before } = copy;
      copy.changes = undefined;
      // An append fails if the disk has been emptied or swapped.
      const isAppended = commit && before === changes - 1 && (await file.append(commit).then(() => true, noop));
      if (!isAppended)
        await rewrite(
          file,
          merged(all.flat()).filter(({ value }) => value),
        );
      copy.changes = changes;
    });
  }

  /** Resolves when all disks have answered, soon after `enough` of them have succeeded, or when the others hang. */
  async #onEach(enough: number, task: (copy: Copy) => Promise<void>): Promise<void> {
    const { clock, log } = this.#options;
    const done = new AbortController();
    let successes = 0;
    const run = async (copy: Copy): Promise<void> => {
      copy.isBusy = true;
      try {
        await task(copy);
        copy.isFailing = false;
        if ((successes += 1) === enough) void pause(clock, graceMs, done.signal).then(() => done.abort());
      } catch (thrown) {
        const fields = { file: copy.file.path, reason: QuorumError.from(thrown).message };
        if (!copy.isFailing) log.warn("supernode.copy-not-written", fields);
        copy.isFailing = true;
      }
      copy.isBusy = false;
    };
    const tasks = this.#copies.filter(({ isBusy }) => !isBusy).map(run);
    if (tasks.length > 0) await Promise.race([Promise.all(tasks), pause(clock, patienceMs, done.signal)]);
    done.abort();
  }
}

async function contentsIn(file: CopyFile): Promise<Contents | undefined> {
  const rows = await file.read();
  return typeof rows === "string" ? undefined : contentsOf(asTables(rows));
}

async function rewrite(file: CopyFile, rows: readonly ControlRow[]): Promise<void> {
  await access(dirname(file.path));
  const owner = (await contentsIn(file))?.identity?.clusterId;
  if (owner !== undefined && owner !== contentsOf(asTables(rows)).identity?.clusterId)
    throw new QuorumError({ code: "precondition_failed", message: `it belongs to cluster ${owner}` });
  await file.write(rows);
}
