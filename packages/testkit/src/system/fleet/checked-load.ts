/**
 * A steady load of reads, writes and listings with the SDK's default timeout. Its history must be linearizable, and a
 * request may fail only if {@link QuorumWatch} has excused it at some time while it ran.
 */
import type { QuorumFs } from "@quorumfs/client";
import { checkLinearizable, formatTimeline, outcomeOf } from "@quorumfs/workload-generator";
import type { Coverage } from "../../simulation/coverage.js";
import type { Prng } from "../../simulation/prng.js";
import { requireExpectedError } from "../../versions/user.js";
import type { Need, QuorumWatch } from "../check/quorum-watch.js";
import { Contents } from "../workload/contents.js";
import { History } from "../workload/history.js";
import type { World } from "../world/world.js";

export interface LoadOptions {
  readonly world: World;
  readonly clients: readonly QuorumFs[];
  readonly quorums: QuorumWatch;
  readonly coverage: Coverage;
  readonly bucket: string;
  /** Small files are overwritten all the time, and each large one is written once. */
  readonly smallFiles: number;
  readonly largeFiles: number;
}

const call = { timeoutMs: 30_000 };
const requestEveryMs = 100;
/** Large enough to be coded. */
const largeBytes = 256 * 1024;

export class CheckedLoad {
  readonly #options: LoadOptions;
  readonly #random: Prng;
  readonly #contents = new Contents();
  readonly #history: History;
  readonly #small: readonly string[];
  /** The files that have been stored. */
  readonly #paths = new Set<string>();
  /** One writer at a time, since a duel may rightly end with an unknown outcome. */
  readonly #beingWritten = new Set<string>();
  readonly #unexcused = new Set<Need>();
  readonly #running = new Set<Promise<void>>();
  #requests = 0;
  #isStopped = false;

  constructor(options: LoadOptions) {
    this.#options = options;
    this.#random = options.world.random.fork();
    this.#history = new History(options.world, this.#contents);
    this.#small = Array.from({ length: options.smallFiles }, (_, index) => `small${index}`);
  }

  /** Stores the files, and then goes on in the background. */
  async start(): Promise<void> {
    const large = Array.from({ length: this.#options.largeFiles }, () => this.#putLarge());
    await Promise.all([...large, ...this.#small.map((path) => this.#put(path))]);
    this.#track(this.#work());
  }

  /** Reads every file, writes every small one and a new large one, and lists them, all at once. */
  async touchAll(): Promise<void> {
    const reads = [...this.#paths].map((path) => this.#get(path));
    await Promise.all([...reads, ...this.#small.map((path) => this.#put(path)), this.#putLarge(), this.#list()]);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    while (this.#running.size > 0) await Promise.all(this.#running);
  }

  /** @returns what is wrong with the history */
  check(): string | undefined {
    const verdict = checkLinearizable(this.#history.operations);
    return verdict.ok ? undefined : `${verdict.file} is not linearizable:\n${formatTimeline(verdict.minimal)}`;
  }

  /** No request waits for another, so those that hang do not thin out the load. */
  async #work(): Promise<void> {
    const { world, quorums } = this.#options;
    while (!this.#isStopped) {
      for (const need of this.#unexcused) if (quorums.mayFail(need)) this.#unexcused.delete(need);
      const requests = {
        get: () => this.#get(this.#random.pick([...this.#paths])),
        put: () => this.#put(this.#random.pick(this.#small)),
        large: () => this.#putLarge(),
        list: () => this.#list(),
      };
      this.#track(requests[this.#random.weighted({ get: 60, put: 38, large: 1, list: 1 })]());
      await world.sleep(requestEveryMs);
    }
  }

  #track(task: Promise<void>): void {
    const tracked = task.finally(() => this.#running.delete(tracked));
    this.#running.add(tracked);
    tracked.catch((thrown: unknown) => this.#options.world.fail(thrown));
  }

  async #get(path: string): Promise<void> {
    const file = `${this.#options.bucket}/${path}`;
    const attempt = this.#history.begin(`r${this.#requests}`, { kind: "read", file });
    const error = await this.#request("get", path, async (client) => {
      const { file: info, content } = await client.get(file, call);
      const value = this.#contents.identify(content);
      if (value === undefined) throw new Error(`${file} has bytes that were never written`);
      this.#history.endRead(attempt, { kind: "found", value, version: info.version });
    });
    if (error) this.#history.endRead(attempt, { kind: error.code === "not_found" ? "absent" : "failed" });
  }

  #putLarge(): Promise<void> {
    return this.#put(`large${this.#requests}`, "large put");
  }

  async #put(path: string, kind: "put" | "large put" = "put"): Promise<void> {
    if (this.#beingWritten.has(path)) return;
    this.#beingWritten.add(path);
    const file = `${this.#options.bucket}/${path}`;
    const value = `w${this.#requests}`;
    const content = this.#contents.make(value, kind === "put" ? 100 : largeBytes);
    const attempt = this.#history.begin(value, { kind: "write", file, value });
    const error = await this.#request(kind, path, async (client) => {
      const { version } = (await client.put(file, content, call)).file;
      this.#history.endMutation(attempt, { kind: "done", version });
      this.#paths.add(path);
    });
    if (error) this.#history.endMutation(attempt, outcomeOf("write", error));
    this.#beingWritten.delete(path);
  }

  async #list(): Promise<void> {
    const missing = new Set(this.#paths);
    await this.#request("list", "", async (client) => {
      for await (const { path } of client.list(this.#options.bucket, call)) missing.delete(path);
      if (missing.size > 0) throw new Error(`a listing omits ${[...missing].join()}`);
    });
  }

  /** @returns the error of a request that was allowed to fail */
  async #request(kind: Need["kind"], path: string, perform: (client: QuorumFs) => Promise<void>) {
    const { clients, quorums, coverage, bucket } = this.#options;
    const need = { kind, bucket, path };
    this.#requests += 1;
    if (!quorums.mayFail(need)) this.#unexcused.add(need);
    const error = await perform(this.#random.pick(clients)).then(() => undefined, requireExpectedError);
    coverage.count(`operation: ${kind}: ${error?.code ?? "done"}`);
    if (this.#unexcused.delete(need) && error && !quorums.mayFail(need))
      throw new Error(`${kind} ${bucket}/${path} has a quorum, but fails: ${error.code}: ${error.message}`);
    return error;
  }
}
