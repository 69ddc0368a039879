/**
 * A rotated log file that never harms its process. Lines are left out while the volume is nearly full or writes fail,
 * and the file says how many once it is written again.
 */
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Writable } from "node:stream";
import { noop, QuorumError } from "@quorumfs/core";
import { closeEntries, isNodeError, watchRoomForLogs } from "@quorumfs/platform";
import DailyRotateFile from "winston-daily-rotate-file";

// A busy node logs a few MiB a day at level info. These limits keep weeks of logs, and cap an error storm.
const fileBytesMax = "20m";
const filesMax = 5;
/** Each date begins a new file, so with days in it the files would hold five days at most. */
const datePattern = "YYYY-MM";

/** A file whose write has failed is opened again with the first line after this time. */
const reopenAfterMs = 5000;

/** The logs of our servers, which name files and keys. Those of earlier starts may have another port in their name. */
const ownFile = /^\.?(server|supernode|datanode|s3)[-\d]*\.(\d{4}-\d\d\.log|audit\.json)/;

export interface LogFileOptions {
  readonly directory: string;
  /** Without the extension. */
  readonly name: string;
  /** The line that stands in for those that were left out. */
  readonly gapLine: (lines: number) => string;
}

export class LogFile extends Writable {
  readonly #options: LogFileOptions;
  readonly #hasRoom: () => boolean;
  #stream: NodeJS.WritableStream | undefined;
  #failedAtMs = -Infinity;
  #linesLeftOut = 0;

  /** @throws QuorumError `unavailable` if the directory cannot be used, unless that is for lack of room */
  constructor(options: LogFileOptions) {
    super({ decodeStrings: false });
    const { directory } = (this.#options = options);
    this.#hasRoom = watchRoomForLogs(directory);
    try {
      mkdirSync(directory, { recursive: true });
      closeEntries(directory, (name) => ownFile.test(name));
      if (this.#hasRoom()) this.#open();
    } catch (cause) {
      if (isNodeError(cause) && (cause.code === "ENOSPC" || cause.code === "EDQUOT")) return;
      const message = `cannot write logs to ${directory}: ${QuorumError.from(cause).message}`;
      throw new QuorumError({ code: "unavailable", message, cause });
    }
  }

  override _write(line: string, _encoding: string, done: () => void): void {
    if (!this.#hasRoom()) this.#leaveOut("the volume is nearly full");
    else if (performance.now() - this.#failedAtMs < reopenAfterMs) this.#linesLeftOut += 1;
    else this.#append(line);
    done();
  }

  override _final(done: () => void): void {
    if (this.#stream) this.#stream.end(() => done());
    else done();
  }

  #append(line: string): void {
    try {
      const stream = this.#stream ?? this.#open();
      if (this.#linesLeftOut > 0) stream.write(`${this.#options.gapLine(this.#linesLeftOut)}\n`);
      this.#linesLeftOut = 0;
      stream.write(line);
    } catch (error) {
      this.#onFailure(error);
    }
  }

  #open(): NodeJS.WritableStream {
    const { directory, name } = this.#options;
    const auditFile = join(directory, `.${name}.audit.json`);
    removeIfDamaged(auditFile);
    const file = new DailyRotateFile({
      dirname: directory,
      filename: `${name}.%DATE%`,
      datePattern,
      extension: ".log",
      createSymlink: true,
      symlinkName: `${name}.log`,
      auditFile,
      maxSize: fileBytesMax,
      maxFiles: filesMax,
    });
    const stream = file.logStream;
    file.on("error", noop);
    stream.on("error", (error: unknown) => stream === this.#stream && this.#onFailure(error));
    return (this.#stream = stream);
  }

  #onFailure(error: unknown): void {
    this.#stream?.end();
    this.#stream = undefined;
    this.#failedAtMs = performance.now();
    this.#leaveOut(QuorumError.from(error).message);
  }

  #leaveOut(reason: string): void {
    if (this.#linesLeftOut === 0) process.stderr.write(`cannot write logs to ${this.#options.directory}: ${reason}\n`);
    this.#linesLeftOut += 1;
  }
}

/** The library lists its files there. A full volume leaves the list empty, and it would never delete a file again. */
function removeIfDamaged(path: string): void {
  try {
    JSON.parse(readFileSync(path, "utf8"));
  } catch (error) {
    if (error instanceof SyntaxError) rmSync(path, { force: true });
  }
}
