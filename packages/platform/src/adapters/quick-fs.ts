/**
 * File system calls for jobs with many small files. On a local disk, most calls take a few microseconds, and handing
 * one to the thread pool takes ten times as long. On a share, each takes a round trip, and they must overlap.
 *
 * So calls are made on this thread for as long as they turn out to be quick, and on the thread pool otherwise. Flushes
 * and large reads and writes always go to the pool.
 */
import * as fs from "node:fs";
import { promisify } from "node:util";
import { assert } from "@quorumfs/core";

/** How long a call may block this thread, on average: a little more than the way through the pool costs. */
const allowanceMs = 0.15;
/** Outlasts a few slow calls, such as those that wait for a journal. */
const creditMsMax = 50;
/** The pool also gets every so many calls, so that a loop of quick ones lets timers, signals and sockets through. */
const callsPerTurn = 256;
const quickBytesMax = 128 * 1024;

/** Decides where calls of one kind run. A disk may be quick to `stat` a file, and slow to read it. */
export class CallPlacement {
  readonly #nowMs: () => number;
  #creditMs = creditMsMax / 10;
  #calls = 0;

  constructor(nowMs = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  async run<Result>(here: () => Result, onPool: () => Promise<Result>): Promise<Result> {
    this.#creditMs = Math.min(creditMsMax, this.#creditMs + allowanceMs);
    if (this.#creditMs < 0 || (this.#calls += 1) % callsPerTurn === 0) return onPool();
    const beganMs = this.#nowMs();
    try {
      return here();
    } finally {
      // One long stall says little about the next calls.
      this.#creditMs = Math.max(-creditMsMax, this.#creditMs - (this.#nowMs() - beganMs));
    }
  }
}

function quick<Args extends unknown[], Result>(
  here: (...args: Args) => Result,
  onPool: (...args: Args) => Promise<Result>,
): (...args: Args) => Promise<Result> {
  const placement = new CallPlacement();
  return (...args) =>
    placement.run(
      () => here(...args),
      () => onPool(...args),
    );
}

const pool = {
  open: promisify(fs.open),
  read: promisify(fs.read),
  write: promisify(fs.write),
  fstat: promisify(fs.fstat),
  fsync: promisify(fs.fsync),
  fdatasync: promisify(fs.fdatasync),
  close: promisify(fs.close),
};
const asEntries = { encoding: "buffer", withFileTypes: true } as const;
const open = quick<[string, string, number | undefined], number>(fs.openSync, pool.open);
const fstat = quick<[number], fs.Stats>(fs.fstatSync, pool.fstat);
const [reads, writes] = [new CallPlacement(), new CallPlacement()];
const close = quick<[number], void>(fs.closeSync, pool.close);

/** Like their namesakes in `node:fs/promises`. */
export const quickFs = {
  stat: quick<[string], fs.Stats>(fs.statSync, (path) => fs.promises.stat(path)),
  /** May return undefined instead of throwing `ENOENT`, since an error costs more than the call. */
  statIfExists: quick(
    (path: string) => fs.statSync(path, { throwIfNoEntry: false }),
    (path) => fs.promises.stat(path),
  ),
  lstat: quick<[string], fs.Stats>(fs.lstatSync, (path) => fs.promises.lstat(path)),
  chmod: quick<[string, number], void>(fs.chmodSync, (...args) => fs.promises.chmod(...args)),
  utimes: quick<[string, fs.TimeLike, fs.TimeLike], void>(fs.utimesSync, (...args) => fs.promises.utimes(...args)),
  rename: quick<[string, string], void>(fs.renameSync, (...args) => fs.promises.rename(...args)),
  /** Like `mkdir -p`. */
  makeDirectories: quick(
    (path: string) => fs.mkdirSync(path, { recursive: true }),
    (path) => fs.promises.mkdir(path, { recursive: true }),
  ),
  /** A directory's entries, with their names as bytes. */
  entries: quick(
    (path: string) => fs.readdirSync(path, asEntries),
    (path) => fs.promises.readdir(path, asEntries),
  ),
  /** For regular files only, since a pipe would block this thread until its other end is ready. */
  open: async (path: string, flags: string, mode?: number): Promise<OpenFile> =>
    new QuickFile(await open(path, flags, mode)),
};

/** What is used of a `FileHandle`. */
export interface OpenFile {
  /** Negative once the file is being closed. */
  readonly fd: number;
  read(buffer: Uint8Array, at: number, length: number, position: number | null): Promise<{ bytesRead: number }>;
  /** Writes the bytes from `at` on, or some of them. */
  write(bytes: Uint8Array, at: number, length?: number, position?: number | null): Promise<{ bytesWritten: number }>;
  stat(): Promise<fs.Stats>;
  sync(): Promise<void>;
  datasync(): Promise<void>;
  close(): Promise<void>;
}

class QuickFile implements OpenFile {
  readonly #fd: number;
  /** The next file that is opened gets this one's descriptor, so closing has to wait for these calls. */
  readonly #running = new Set<Promise<unknown>>();
  #closing: Promise<void> | undefined;

  constructor(fd: number) {
    this.#fd = fd;
  }

  get fd(): number {
    return this.#closing ? -1 : this.#fd;
  }

  read(buffer: Uint8Array, at: number, length: number, position: number | null): Promise<{ bytesRead: number }> {
    return this.#use((fd) => {
      const onPool = (): Promise<{ bytesRead: number }> => pool.read(fd, buffer, at, length, position);
      const here = () => ({ bytesRead: fs.readSync(fd, buffer, at, length, position) });
      return length > quickBytesMax ? onPool() : reads.run(here, onPool);
    });
  }

  write(bytes: Uint8Array, at: number, length = bytes.length - at, position: number | null = null) {
    return this.#use((fd) => {
      const onPool = (): Promise<{ bytesWritten: number }> => pool.write(fd, bytes, at, length, position);
      const here = () => ({ bytesWritten: fs.writeSync(fd, bytes, at, length, position) });
      return length > quickBytesMax ? onPool() : writes.run(here, onPool);
    });
  }

  stat(): Promise<fs.Stats> {
    return this.#use(fstat);
  }

  sync(): Promise<void> {
    return this.#use(pool.fsync);
  }

  datasync(): Promise<void> {
    return this.#use(pool.fdatasync);
  }

  close(): Promise<void> {
    return (this.#closing ??= Promise.allSettled(this.#running).then(() => close(this.#fd)));
  }

  async #use<Result>(call: (fd: number) => Promise<Result>): Promise<Result> {
    assert(this.#closing === undefined, "a file must be open to be used");
    const running = call(this.#fd);
    this.#running.add(running);
    try {
      return await running;
    } finally {
      this.#running.delete(running);
    }
  }
}
