import { assert, type Clock, QuorumError } from "@quorumfs/core";
import type { UniqueContent } from "../content/unique-content.js";
import type { Ending, Sample } from "../measure/measurements.js";
import type { OperationKind } from "../plan/mix.js";
import type { PlannedOperation } from "../plan/plan.js";
import type { FileSpace } from "./file-space.js";
import type { Attempt, Recorder } from "./recorder.js";
import type { StoredFile, Target } from "./target.js";

/** Entries that a `list` of a state-query run asks for. */
const listEntriesMax = 100;

/** The last state of a file that this process saw; conditional writes are based on it. */
interface KnownFile {
  /** The content's stamp: the unique text at its start, which identifies the write. */
  readonly value: string;
  readonly version: number | undefined;
  readonly etag: string;
}

export interface ExecutorOptions {
  readonly target: Target;
  readonly files: FileSpace;
  readonly content: UniqueContent;
  readonly knownFiles: KnownFiles;
  readonly clock: Clock;
  /** The prefix of this process's stamps; unique among all processes of all runs. */
  readonly stampPrefix: string;
  /** Ids of the DataNodes, for queries about one of them. */
  readonly nodes: readonly number[];
  readonly timeoutMs: number;
  /** Records the history, if it is to be verified. */
  readonly recorder: Recorder | undefined;
}

/** The operations of a state-query run. */
type QueryKind = Extract<OperationKind, "stat" | "list" | "state" | "node state" | "under-replicated" | "nodes">;

/** Performs single operations and returns their samples. Never throws: a failure is a result too. */
export class Executor {
  readonly #options: ExecutorOptions;
  #writes = 0;

  constructor(options: ExecutorOptions) {
    this.#options = options;
  }

  async execute(operation: PlannedOperation, intendedAt?: number): Promise<Sample> {
    const { clock } = this.#options;
    const startedAt = clock.nowMs();
    const { ending, bytes } = await this.#perform(operation, startedAt);
    const endedAt = clock.nowMs();
    const sample = { kind: operation.kind, startedAt, endedAt, ending, bytes };
    return intendedAt === undefined ? sample : { ...sample, intendedAt };
  }

  async #perform(operation: PlannedOperation, startedAt: number): Promise<{ ending: Ending; bytes: number }> {
    const { kind, file } = operation;
    switch (kind) {
      case "get":
        return this.#get(file, startedAt);
      case "put":
      case "put if absent":
      case "put if version":
      case "put if match":
        return this.#put(kind, file, operation.sizeBytes, startedAt);
      case "delete":
        return this.#delete(file, startedAt);
      case "stat":
      case "list":
      case "state":
      case "node state":
      case "under-replicated":
      case "nodes":
        return this.#performQuery(kind, file, operation.randomFraction);
    }
  }

  async #get(file: number, startedAt: number): Promise<{ ending: Ending; bytes: number }> {
    const { target, files, content, knownFiles, recorder, timeoutMs } = this.#options;
    const attempt = recorder?.begin({ kind: "read", file: files.name(file) }, startedAt);
    try {
      const result = await target.get(files.name(file), { timeoutMs });
      if (recorder && attempt) {
        const value = content.identify(result.content);
        recorder.found(attempt, { value, version: result.file.version });
        knownFiles.remember(file, { value, version: result.file.version, etag: result.file.etag });
      }
      return { ending: "ok", bytes: result.content.length };
    } catch (thrown) {
      return this.#recordFailure(file, attempt, thrown);
    }
  }

  async #put(
    kind: "put" | "put if absent" | "put if version" | "put if match",
    file: number,
    sizeBytes: number,
    startedAt: number,
  ): Promise<{ ending: Ending; bytes: number }> {
    const { target, files, content, knownFiles, recorder, timeoutMs, stampPrefix } = this.#options;
    const value = `${stampPrefix}${(this.#writes++).toString(36)}`;
    const bytes = content.make(value, sizeBytes);
    const lastSeen = knownFiles.get(file);
    const baseOptions = { timeoutMs };
    // If no version is known, make the write conditional on the file being absent instead.
    const [condition, options] =
      kind === "put"
        ? [undefined, baseOptions]
        : kind === "put if absent" || lastSeen === undefined
          ? [{ kind: "absent" } as const, { ...baseOptions, ifAbsent: true }]
          : kind === "put if version" && lastSeen.version !== undefined
            ? [{ kind: "version", version: lastSeen.version } as const, { ...baseOptions, ifVersion: lastSeen.version }]
            : [{ kind: "value", value: lastSeen.value } as const, { ...baseOptions, ifMatch: lastSeen.etag }];
    const request = { kind: "write", file: files.name(file), value } as const;
    const attempt = recorder?.begin(condition ? { ...request, condition } : request, startedAt);
    try {
      const result = await target.put(files.name(file), bytes, options);
      if (attempt) this.#recordWrite(file, attempt, value, result.file);
      return { ending: "ok", bytes: sizeBytes };
    } catch (thrown) {
      const failure = this.#recordFailure(file, attempt, thrown);
      // A put does not need an existing file, so `not_found` means that the bucket is missing, which is a failure.
      if (failure.error.code !== "not_found") return failure;
      return { ending: failure.error, bytes: 0 };
    }
  }

  #recordWrite(file: number, attempt: Attempt, value: string, { version, etag }: StoredFile): void {
    this.#options.recorder?.done(attempt, version);
    this.#options.knownFiles.remember(file, { value, version, etag });
  }

  async #delete(file: number, startedAt: number): Promise<{ ending: Ending; bytes: number }> {
    const { target, files, knownFiles, recorder, timeoutMs } = this.#options;
    const request = { kind: "delete", file: files.name(file) } as const;
    const attempt = recorder?.begin(target.deletesMissing ? { ...request, missingOk: true } : request, startedAt);
    try {
      const { version } = await target.delete(files.name(file), { timeoutMs });
      if (attempt) recorder?.done(attempt, version);
      knownFiles.forget(file);
      return { ending: "ok", bytes: 0 };
    } catch (thrown) {
      return this.#recordFailure(file, attempt, thrown);
    }
  }

  #recordFailure(file: number, attempt: Attempt | undefined, thrown: unknown) {
    const error = QuorumError.from(thrown);
    if (attempt) this.#options.recorder?.failed(attempt, error);
    if (error.code === "not_found") this.#options.knownFiles.forget(file);
    const isAnswer = error.code === "not_found" || error.code === "precondition_failed";
    const ending: Ending = isAnswer ? "missed" : error;
    return { ending, bytes: 0, error };
  }

  async #performQuery(
    kind: QueryKind,
    file: number,
    randomFraction: number,
  ): Promise<{ ending: Ending; bytes: number }> {
    try {
      await this.#sendQuery(kind, file, randomFraction);
      return { ending: "ok", bytes: 0 };
    } catch (thrown) {
      return this.#recordFailure(file, undefined, thrown);
    }
  }

  async #sendQuery(kind: QueryKind, file: number, randomFraction: number): Promise<void> {
    const { target, files, nodes, timeoutMs } = this.#options;
    assert("nodes" in target, "only a cluster is sent queries");
    const options = { timeoutMs };
    const prefix = files.directory(file);
    switch (kind) {
      case "stat":
        await target.stat(files.name(file), options);
        return;
      case "list":
        await consumeEntries(
          target.list(files.bucket, { ...options, prefix, pageSize: listEntriesMax }),
          listEntriesMax,
        );
        return;
      case "state":
        await consumeEntries(target.state({ ...options, bucket: files.bucket, prefix }), Infinity);
        return;
      case "node state": {
        const node = nodes[Math.floor(randomFraction * nodes.length)];
        if (node === undefined) return;
        await consumeEntries(target.state({ ...options, bucket: files.bucket, prefix, node }), Infinity);
        return;
      }
      case "under-replicated": {
        const query = target.state({ ...options, bucket: files.bucket, prefix, health: "under_replicated" });
        await consumeEntries(query, Infinity);
        return;
      }
      case "nodes":
        await target.nodes(options);
        return;
    }
  }
}

async function consumeEntries(entries: AsyncIterable<unknown>, entriesMax: number): Promise<void> {
  let count = 0;
  for await (const _ of entries) {
    count += 1;
    if (count >= entriesMax) return;
  }
}

/**
 * The last seen state of each file, by file number. A file without an entry was absent when last seen, or has not been
 * seen.
 */
export class KnownFiles {
  readonly #files = new Map<number, KnownFile>();

  get(file: number): KnownFile | undefined {
    return this.#files.get(file);
  }

  /** Replies can arrive out of version order, so keep the highest version. Without versions, keep the last. */
  remember(file: number, state: KnownFile): void {
    const lastSeen = this.#files.get(file);
    if ((lastSeen?.version ?? -1) < (state.version ?? Infinity)) this.#files.set(file, state);
  }

  forget(file: number): void {
    this.#files.delete(file);
  }
}
