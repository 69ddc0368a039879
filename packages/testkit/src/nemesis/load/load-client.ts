/**
 * The workload of one client process: reads, writes, conditional writes, deletes and listings of a few small and
 * multi-chunk files that all clients contend for. Every content is unique, so each read identifies the write it saw.
 */
import type { Clock } from "@quorumfs/core";
import { drive, type MutationOutcome, type Operation, seededDraw, UniqueContent } from "@quorumfs/workload-generator";
import {
  type MutationResult,
  type Failure,
  type FileApi,
  type OperationKind,
  type SeenFile,
  valueOf,
  type WriteCondition,
} from "./file-api.js";
import type { BegunMutation, ClientTask, FromClient } from "./messages.js";

/** Concurrent operations per client. The limit for big files is lower, since each may hold tens of MiB. */
const concurrency = 12;
const bigConcurrency = 2;
/**
 * A separate limit for the bucket with W = N. Its operations wait for any unavailable replica, and if they took every
 * slot, the others would seem to stall too.
 */
const narrowConcurrency = 3;
const smallBytes = { least: 100, most: 6_000 } as const;
/** Occasionally a write uses the largest size that is still sent inline with a vote. */
const largestInlineBytes = 128 * 1024;
const bigBytesMin = 200_000;

const bigKinds: ReadonlySet<OperationKind> = new Set(["get big", "put big", "put in parts"]);
/** The fraction of multipart uploads that are conditional. */
const conditionalShare = 0.3;

interface PlannedOperation {
  readonly kind: OperationKind;
  /** For a listing, the directory. */
  readonly file: string;
  readonly sizeBytes: number;
  readonly isBig: boolean;
  readonly timeoutMs: number;
}

interface LoadClientOptions {
  readonly task: ClientTask;
  readonly api: FileApi;
  readonly clock: Clock;
  /** Resolves once the message will be delivered even if this process dies. */
  readonly send: (message: FromClient) => Promise<void>;
}

/** An operation's entries for the history and, if it got no answer, the failure. */
type OperationResult = Pick<Extract<FromClient, { kind: "ended" }>, "attempts" | "reads"> & {
  readonly failure?: Failure | undefined;
};

export class LoadClient {
  readonly #options: LoadClientOptions;
  readonly #draw: () => number;
  readonly #content: UniqueContent;
  readonly #lastSeen = new Map<string, SeenFile>();
  #writes = 0;
  #attempts = 0;
  #bigInFlight = 0;
  #narrowInFlight = 0;

  constructor(options: LoadClientOptions) {
    const { task } = options;
    this.#options = options;
    this.#draw = seededDraw(task.seed);
    this.#content = new UniqueContent({ draw: seededDraw(1), contentBytesMax: task.files.bigBytesMax });
  }

  /** Starts the load. `ended` resolves when it has finished after `stop`. */
  start(): { readonly ended: Promise<void>; stop(): void } {
    return drive<PlannedOperation>({
      next: () => this.#plan(),
      perform: (operation) => this.#perform(operation),
      concurrency,
      ratePerSecond: this.#options.task.operationsPerSecond,
      durationMs: undefined,
      clock: this.#options.clock,
    });
  }

  #plan(): PlannedOperation {
    const { files, timeoutMs } = this.#options.task;
    let kind = this.#drawKind();
    if (bigKinds.has(kind) && this.#bigInFlight >= bigConcurrency) kind = "get";
    const isBig = bigKinds.has(kind);
    const filesOfKind = isBig ? files.big : kind === "list" ? files.directories.map(({ name }) => name) : files.small;
    const candidates =
      this.#narrowInFlight < narrowConcurrency
        ? filesOfKind
        : filesOfKind.filter((file) => !this.#needsAllReplicas(file));
    const file = candidates[Math.floor(this.#draw() * candidates.length)] ?? "";
    return { kind, file, isBig, sizeBytes: this.#drawSize(isBig), timeoutMs: timeoutMs * (isBig ? 3 : 1) };
  }

  /** Whether the file's operations need every replica. Even reads may, since a write-back needs W of them. */
  #needsAllReplicas(file: string): boolean {
    return file.startsWith(`${this.#options.task.files.narrowBucket}/`);
  }

  #drawKind(): OperationKind {
    const { mix } = this.#options.api;
    let remainingWeight = this.#draw() * mix.reduce((sum, [, share]) => sum + share, 0);
    for (const [kind, share] of mix) {
      remainingWeight -= share;
      if (remainingWeight < 0) return kind;
    }
    return "get";
  }

  #drawSize(isBig: boolean): number {
    const { bigBytesMax } = this.#options.task.files;
    if (isBig) return Math.floor(bigBytesMin + this.#draw() ** 2 * (bigBytesMax - bigBytesMin));
    if (this.#draw() < 0.01) return largestInlineBytes;
    return Math.floor(smallBytes.least + this.#draw() * (smallBytes.most - smallBytes.least));
  }

  async #perform(operation: PlannedOperation): Promise<void> {
    const { task, clock, send } = this.#options;
    const { kind, file, isBig } = operation;
    const needsAll = this.#needsAllReplicas(file);
    if (isBig) this.#bigInFlight += 1;
    if (needsAll) this.#narrowInFlight += 1;
    try {
      const startedAt = clock.nowMs();
      const { failure, ...results } = await this.#execute(operation);
      const group = kind.startsWith("put") || kind.startsWith("delete") ? "writes" : "reads";
      const sample = { api: task.target.api, kind, file, group, needsAll, startedAt, endedAt: clock.nowMs() } as const;
      await send({ kind: "ended", sample: { ...sample, failure }, ...results });
    } finally {
      if (isBig) this.#bigInFlight -= 1;
      if (needsAll) this.#narrowInFlight -= 1;
    }
  }

  #execute(operation: PlannedOperation): Promise<OperationResult> {
    const { kind, file } = operation;
    switch (kind) {
      case "get":
      case "get big":
        return this.#get(operation);
      case "list":
        return this.#list(operation);
      case "delete":
        return this.#delete(operation, undefined);
      case "delete if match":
        return this.#delete(operation, this.#lastSeen.get(file));
      case "put":
      case "put big":
        return this.#put(operation, undefined);
      case "put in parts":
        return this.#put(operation, this.#draw() < conditionalShare ? this.#condition("value", file) : undefined);
      case "put if absent":
        return this.#put(operation, { kind: "absent" });
      case "put if version":
        return this.#put(operation, this.#condition("version", file));
      case "put if match":
        return this.#put(operation, this.#condition("value", file));
    }
  }

  /** If the client has seen no version of the file, the condition is that the file is absent. */
  #condition(kind: "version" | "value", file: string): WriteCondition {
    const seenFile = this.#lastSeen.get(file);
    if (!seenFile) return { kind: "absent" };
    const { version, value, etag } = seenFile;
    return kind === "version" && version !== undefined ? { kind, version } : { kind: "value", value, etag };
  }

  #get({ file, timeoutMs }: PlannedOperation): Promise<OperationResult> {
    return this.#read([file], async () => {
      const seenFile = await this.#options.api.get(file, timeoutMs);
      if (!seenFile) this.#lastSeen.delete(file);
      else this.#remember(file, seenFile);
      return new Map([[file, seenFile]]);
    });
  }

  /**
   * A listing counts as one read per file, since each file's presence or absence was true at some instant during the
   * call.
   */
  #list({ file: directory, timeoutMs }: PlannedOperation): Promise<OperationResult> {
    const { api, task } = this.#options;
    const files = task.files.directories.find(({ name }) => name === directory)?.files ?? [];
    return this.#read(files, () => api.list(directory, timeoutMs));
  }

  async #read(
    files: readonly string[],
    call: () => Promise<ReadonlyMap<string, SeenFile | undefined>>,
  ): Promise<OperationResult> {
    const { api, clock, task } = this.#options;
    const startedAt = clock.nowMs();
    let foundFiles: ReadonlyMap<string, SeenFile | undefined>;
    try {
      foundFiles = await call();
    } catch (thrown) {
      return { failure: api.failureOf(thrown) };
    }
    const commonFields = { client: task.name, startedAt, endedAt: clock.nowMs() };
    // A listed file that no client writes must appear in the history too.
    const reads = [...new Set([...files, ...foundFiles.keys()])].map((file): Operation => {
      const seenFile = foundFiles.get(file);
      if (!seenFile) return { ...commonFields, file, kind: "read", outcome: { kind: "absent" } };
      const { value, version } = seenFile;
      return { ...commonFields, file, kind: "read", outcome: { kind: "found", value, ...(version && { version }) } };
    });
    return { reads };
  }

  async #put(
    { kind, file, sizeBytes, timeoutMs }: PlannedOperation,
    condition: WriteCondition | undefined,
  ): Promise<OperationResult> {
    const { api, task } = this.#options;
    const content = this.#content.make(`${task.name}.${(this.#writes++).toString(36)}`, sizeBytes);
    const write = { file, content, condition, inParts: kind === "put in parts", timeoutMs };
    const value = valueOf(content);
    const etag = api.s3EtagOf({ ...write, value });
    const mutation = { kind: "write", file, value, etag, ...(condition && { condition }) } as const;
    const { result, change } = await this.#mutate(mutation, (onAttempt) => api.put({ ...write, onAttempt }));
    if (change.outcome.kind === "done") this.#remember(file, { value, etag, version: change.outcome.version });
    return result;
  }

  async #delete({ file, timeoutMs }: PlannedOperation, ifMatch: SeenFile | undefined): Promise<OperationResult> {
    const { api } = this.#options;
    const conditionFields = ifMatch
      ? { condition: { kind: "value", value: ifMatch.value } as const }
      : { missingOk: api.deletesMissingFiles };
    const { result, change } = await this.#mutate({ kind: "delete", file, ...conditionFields }, (onAttempt) =>
      api.delete({ file, ifMatch, timeoutMs, onAttempt }),
    );
    if (change.outcome.kind === "done") this.#lastSeen.delete(file);
    return result;
  }

  /**
   * Each attempt is a separate operation in the history. All get the first attempt's start time, because a retry may
   * report what an earlier attempt did. The response belongs to the last attempt. The others have unknown outcomes,
   * since S3 allows a retried request to take effect again. A failed condition is the exception: the client must be
   * able to rely on nothing having changed, so that outcome applies to all attempts.
   */
  async #mutate(
    mutation: WithoutAttempt<BegunMutation>,
    call: (onAttempt: () => Promise<void>) => Promise<MutationResult>,
  ): Promise<{ readonly result: OperationResult; readonly change: MutationResult }> {
    const { clock, send } = this.#options;
    const attemptIds: number[] = [];
    let startedAt: number | undefined;
    const change = await call(() => {
      const id = this.#attempts++;
      attemptIds.push(id);
      startedAt ??= clock.nowMs();
      return send({ kind: "began", mutation: { ...mutation, id, startedAt } });
    });
    const { outcome, failure } = change;
    const earlierOutcome: MutationOutcome = { kind: outcome.kind === "condition_failed" ? "failed" : "unknown" };
    const attempts = attemptIds.map((id) => ({ id, outcome: id === attemptIds.at(-1) ? outcome : earlierOutcome }));
    return { result: { attempts, failure }, change };
  }

  /**
   * Remembers the newest known version of a file. Responses may arrive out of order; without versions, the last to
   * arrive wins.
   */
  #remember(file: string, seenFile: SeenFile): void {
    if ((this.#lastSeen.get(file)?.version ?? 0) < (seenFile.version ?? Infinity)) this.#lastSeen.set(file, seenFile);
  }
}

type WithoutAttempt<Mutation> = Mutation extends unknown ? Omit<Mutation, "id" | "startedAt"> : never;
