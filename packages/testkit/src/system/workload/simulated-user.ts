import type { PutOptions, PutResult, QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { outcomeOf } from "@quorumfs/workload-generator";
import type { Prng } from "../../simulation/prng.js";
import type { Coverage } from "../../simulation/coverage.js";
import { requireExpectedError } from "../../versions/user.js";
import type { World } from "../world/world.js";
import { nameOfEtag } from "./appends.js";
import { Contents } from "./contents.js";
import type { History } from "./history.js";

export interface WorkloadOptions {
  readonly world: World;
  readonly history: History;
  readonly contents: Contents;
  readonly coverage: Coverage;
  readonly buckets: readonly string[];
  readonly filesPerBucket: number;
  readonly largeShare: number;
  readonly largeBytes?: number | undefined;
  readonly thinkMs: number;
}

/** A connected client. */
export interface Caller {
  readonly name: string;
  readonly client: QuorumFs;
  readonly random: Prng;
}

const operationWeights = {
  get: 32,
  put: 26,
  "put if version": 8,
  "put if absent": 5,
  "put if match": 3,
  append: 10,
  delete: 10,
  stat: 5,
  list: 7,
} as const;
type Kind = keyof typeof operationWeights;

/**
 * The file that receives the appends when other files may be large. It stays small, because appending to a large file
 * initializes a hasher outside this thread's microtask queue, which would make the run nondeterministic.
 */
const appendedFile = "file0";

interface SeenFile {
  readonly version: number;
  readonly value: string | undefined;
}

/** A user of the SDK that runs one operation at a time on shared files, and records what it sees. */
export class SimulatedUser {
  readonly #options: WorkloadOptions;
  readonly #name: string;
  readonly #client: QuorumFs;
  readonly #random: Prng;
  /** The last state seen of each file, from which conditions are built. */
  readonly #lastSeen = new Map<string, SeenFile>();
  #writes = 0;

  constructor(options: WorkloadOptions & Caller) {
    this.#options = options;
    this.#name = options.name;
    this.#client = options.client;
    this.#random = options.random;
  }

  async work(operations: number): Promise<void> {
    const { world, thinkMs } = this.#options;
    for (let count = 0; count < operations; count += 1) {
      await this.#perform(this.#random.weighted(operationWeights));
      await world.sleep(this.#random.fraction() ** 2 * thinkMs);
    }
  }

  /**
   * Reads a file, retrying until the read succeeds.
   * @throws Error if it still fails after `timeoutMs`
   */
  async readWithRetries(name: string, timeoutMs: number): Promise<void> {
    const { world } = this.#options;
    const endMs = world.nowMs + timeoutMs;
    for (;;) {
      const error = await this.#get(name);
      if (error === undefined) return;
      if (world.nowMs > endMs)
        throw new Error(`after healing, ${name} cannot be read: ${error.code}: ${error.message}`);
      await world.sleep(200);
    }
  }

  /**
   * Writes a file, retrying until the write succeeds.
   * @throws Error if it still fails after `timeoutMs`
   */
  async writeWithRetries(name: string, timeoutMs: number): Promise<void> {
    const { world } = this.#options;
    const endMs = world.nowMs + timeoutMs;
    for (;;) {
      const error = await this.#put("put", name);
      if (error === undefined) return;
      if (world.nowMs > endMs)
        throw new Error(`after healing, ${name} cannot be written: ${error.code}: ${error.message}`);
      await world.sleep(200);
    }
  }

  get #timeoutMs(): number {
    return this.#random.pick([300, 3_000, 10_000, 30_000]);
  }

  async #perform(kind: Kind): Promise<void> {
    const { buckets, filesPerBucket } = this.#options;
    const bucket = this.#random.pick(buckets);
    const name = `${bucket}/file${this.#random.below(filesPerBucket)}`;
    switch (kind) {
      case "get":
        await this.#get(name);
        break;
      case "stat":
        await this.#stat(name);
        break;
      case "list":
        await this.#list(bucket);
        break;
      case "delete":
        await this.#delete(name);
        break;
      case "append":
        await this.#append(this.#mayBeLarge(name) ? `${bucket}/${appendedFile}` : name);
        break;
      case "put":
      case "put if version":
      case "put if absent":
      case "put if match":
        await this.#put(kind, name);
        break;
    }
  }

  async #get(name: string): Promise<QuorumError | undefined> {
    const { history, contents } = this.#options;
    const attempt = history.begin(this.#name, { kind: "read", file: name });
    try {
      const { file, content } = await this.#client.get(name, { timeoutMs: this.#timeoutMs });
      const value = contents.identify(content);
      if (value === undefined) throw new Error(`${this.#name} got bytes from ${name} that were never written`);
      this.#lastSeen.set(name, { version: file.version, value });
      this.#count("get", "done");
      history.endRead(attempt, { kind: "found", value, version: file.version });
      return undefined;
    } catch (thrown) {
      const error = requireExpectedError(thrown);
      this.#count("get", error.code);
      history.endRead(attempt, error.code === "not_found" ? { kind: "absent" } : { kind: "failed" });
      if (error.code === "not_found") this.#lastSeen.delete(name);
      return error.code === "not_found" ? undefined : error;
    }
  }

  async #stat(name: string): Promise<void> {
    const { history, contents } = this.#options;
    const attempt = history.begin(this.#name, { kind: "read", file: name });
    try {
      const { file } = await this.#client.stat(name, { timeoutMs: this.#timeoutMs });
      const value = nameOfEtag(contents, file.etag);
      this.#lastSeen.set(name, { version: file.version, value: contents.nameByEtag(file.etag) });
      this.#count("stat", "done");
      history.endRead(attempt, { kind: "found", value, version: file.version });
    } catch (thrown) {
      const error = requireExpectedError(thrown);
      this.#count("stat", error.code);
      history.endRead(attempt, error.code === "not_found" ? { kind: "absent" } : { kind: "failed" });
    }
  }

  /** A listing counts as a read of every possible file, present or absent, at some instant during the call. */
  async #list(bucket: string): Promise<void> {
    const { world, history, contents, filesPerBucket } = this.#options;
    const startedAt = world.nowMs;
    const listedFiles = new Map<string, { readonly version: number; readonly value: string }>();
    try {
      const options = { timeoutMs: this.#timeoutMs, pageSize: this.#random.pick([1, 2, 1000]) };
      let lastPath = "";
      for await (const entry of this.#client.list(bucket, options)) {
        if (entry.kind !== "file") throw new Error(`${entry.name}: a prefix in a listing that did not ask for one`);
        if (entry.path <= lastPath)
          throw new Error(`a listing of ${bucket} has ${entry.path} after ${lastPath}, out of order`);
        lastPath = entry.path;
        const value = nameOfEtag(contents, entry.etag);
        listedFiles.set(entry.name, { version: entry.version, value });
      }
    } catch (thrown) {
      this.#count("list", requireExpectedError(thrown).code);
      return;
    }
    this.#count("list", "done");
    for (let index = 0; index < filesPerBucket; index += 1) {
      const file = `${bucket}/file${index}`;
      const listedFile = listedFiles.get(file);
      const outcome = listedFile ? ({ kind: "found", ...listedFile } as const) : ({ kind: "absent" } as const);
      history.addRead({ client: `${this.#name} (listing)`, file, startedAt, outcome });
    }
  }

  async #put(
    kind: "put" | "put if version" | "put if absent" | "put if match",
    name: string,
  ): Promise<QuorumError | undefined> {
    const { history, contents, largeShare, largeBytes } = this.#options;
    this.#writes += 1;
    const value = `${this.#name}-${this.#writes}`;
    const isLarge = this.#mayBeLarge(name) && this.#random.chance(largeShare);
    const size = isLarge ? Contents.largeSize(this.#random.below(2_000), largeBytes) : this.#random.below(300);
    const content = contents.make(value, size);
    const lastSeen = this.#lastSeen.get(name);
    const condition = conditionOf(kind, lastSeen);
    const attempt = history.begin(this.#name, { kind: "write", file: name, value, ...(condition && { condition }) });
    const conditionOptions =
      condition === undefined
        ? {}
        : condition.kind === "absent"
          ? { ifAbsent: true }
          : condition.kind === "version"
            ? { ifVersion: condition.version }
            : { ifMatch: contents.etagOf(condition.value) };
    const coverageName = isLarge ? "large put" : kind;
    let retryOptions: { readonly requestId: string; readonly mayHaveRun: true } | undefined;
    const inParts = isLarge && largeBytes !== undefined && this.#random.chance(0.3);
    for (;;) {
      try {
        const options = { timeoutMs: this.#timeoutMs, ...conditionOptions, ...retryOptions };
        const { file } = await (inParts
          ? this.#putAsPart(name, content, options)
          : this.#client.put(name, content, options));
        this.#lastSeen.set(name, { version: file.version, value });
        this.#count(retryOptions ? `${coverageName} again` : coverageName, "done");
        history.endMutation(attempt, { kind: "done", version: file.version });
        return undefined;
      } catch (thrown) {
        const error = requireExpectedError(thrown);
        this.#count(retryOptions ? `${coverageName} again` : coverageName, error.code);
        const { requestId } = error.details;
        // Half of the unknown outcomes are retried under the same request id, which must not apply the put twice.
        if (error.code === "unknown_outcome" && requestId !== undefined && !inParts && this.#random.chance(0.5)) {
          retryOptions = { requestId, mayHaveRun: true };
          continue;
        }
        const outcome = outcomeOf("write", error);
        // A retry that had no effect says nothing about the earlier attempts.
        history.endMutation(attempt, retryOptions && outcome.kind === "failed" ? { kind: "unknown" } : outcome);
        return error;
      }
    }
  }

  /** Leaves time for faults between storing the content and the vote. */
  async #putAsPart(name: string, content: Uint8Array, options: PutOptions): Promise<PutResult> {
    const { uploads } = this.#client;
    const uploadId = Buffer.from(Array.from({ length: 16 }, () => this.#random.below(256))).toString("hex");
    const part = await uploads.part(name, { uploadId, number: 1, content, timeoutMs: this.#timeoutMs });
    await this.#options.world.sleep(this.#random.pick([0, 500, 3_000]));
    try {
      return await uploads.complete(name, { ...options, uploadId, parts: [part] });
    } catch (cause) {
      // The part's lease may have ended during a pause.
      if (QuorumError.from(cause).code !== "invalid_argument") throw cause;
      throw new QuorumError({ code: "unavailable", message: "the part is gone", cause });
    }
  }

  async #append(name: string): Promise<void> {
    const { history, contents } = this.#options;
    this.#writes += 1;
    const fragment = `${this.#name}-${this.#writes}`;
    const content = contents.make(fragment, this.#random.below(300));
    const attempt = history.begin(this.#name, { kind: "append", file: name, fragment });
    try {
      const { file } = await this.#client.append(name, content, { timeoutMs: this.#timeoutMs });
      this.#lastSeen.set(name, { version: file.version, value: contents.nameByEtag(file.etag) });
      this.#count("append", "done");
      history.endAppend(attempt, { kind: "done", version: file.version, etag: file.etag });
    } catch (thrown) {
      const error = requireExpectedError(thrown);
      this.#count("append", error.code);
      // The SDK must handle an append's internal condition itself.
      if (error.code === "precondition_failed") throw error;
      history.endAppend(attempt, { kind: outcomeOf("write", error).kind === "failed" ? "failed" : "unknown" });
    }
  }

  /** Whether a file may be large. */
  #mayBeLarge(name: string): boolean {
    return this.#options.largeShare > 0 && !name.endsWith(`/${appendedFile}`);
  }

  async #delete(name: string): Promise<void> {
    const { history } = this.#options;
    const attempt = history.begin(this.#name, { kind: "delete", file: name });
    try {
      const { version } = await this.#client.delete(name, { timeoutMs: this.#timeoutMs });
      this.#lastSeen.delete(name);
      this.#count("delete", "done");
      history.endMutation(attempt, { kind: "done", version });
    } catch (thrown) {
      const error = requireExpectedError(thrown);
      this.#count("delete", error.code);
      history.endMutation(attempt, outcomeOf("delete", error));
    }
  }

  #count(kind: string, outcome: string): void {
    this.#options.coverage.count(`operation: ${kind}: ${outcome}`);
  }
}

function conditionOf(kind: Kind, lastSeen: SeenFile | undefined) {
  if (kind === "put if absent") return { kind: "absent" } as const;
  if (kind === "put if version" && lastSeen) return { kind: "version", version: lastSeen.version } as const;
  if (kind === "put if match" && lastSeen?.value !== undefined)
    return { kind: "value", value: lastSeen.value } as const;
  return undefined;
}
