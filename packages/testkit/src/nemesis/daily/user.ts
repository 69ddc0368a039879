/** What operations and checks work with: the cluster as a user reaches it, the model, and seeded choices. */
import { createCipheriv, createHash } from "node:crypto";
import type { S3 } from "@aws-sdk/client-s3";
import { assert, type Clock, inlineBytesMax, pause } from "@quorumfs/core";
import { Prng } from "../../simulation/prng.js";
import { type Cluster, patienceMs, type Server } from "./adapters/cluster.js";
import { expectThat } from "./expect.js";
import type { Bucket } from "./model.js";

export const mebibyte = 2 ** 20;

/** Few, so that operations meet on the same files. */
const keys = ["state", "docs/a", "docs/b ü+", "logs/1", "logs/2"];
const polling = { shortestMs: 250, longestMs: 4000 };

interface UserOptions {
  readonly cluster: Cluster;
  readonly clock: Clock;
  /** Whether operations keep their sizes small. */
  readonly isBrief?: boolean;
  /** Adds a line to the run's trace. */
  readonly note: (line: string) => void;
}

export class User {
  /** The model. */
  buckets: Bucket[] = [];
  /** The operator's copy of the keys, as lines of a key file. Between rotations, every gateway has the same. */
  namedKeys: readonly string[] = [];
  /** Each step gets its own, so that one which has to repeat a request does not change the choices of the next. */
  random = new Prng(0);
  readonly note: (line: string) => void;
  readonly clock: Clock;
  readonly isBrief: boolean;
  /** The site that has the copies, with the keys of its gateways. */
  otherSite: { readonly cluster: Cluster; namedKeys: readonly string[] } | undefined;
  #cluster: Cluster;

  constructor({ cluster, clock, isBrief = false, note }: UserOptions) {
    this.#cluster = cluster;
    this.clock = clock;
    this.isBrief = isBrief;
    this.note = note;
  }

  /** A user of the copies, as they must be once everything has arrived. */
  atOtherSite(): User | undefined {
    if (!this.otherSite) return undefined;
    const { cluster } = this.otherSite;
    const user = new User({ cluster, clock: this.clock, note: (line) => this.note(`at ${cluster.name}, ${line}`) });
    user.buckets = this.buckets.map((bucket) => bucket.copy());
    return user;
  }

  switchSites(): void {
    assert(this.otherSite !== undefined, "a switch needs a second site");
    const { cluster, namedKeys } = this.otherSite;
    this.note(`going on at ${cluster.name}`);
    this.otherSite = { cluster: this.#cluster, namedKeys: this.namedKeys };
    this.#cluster = cluster;
    this.namedKeys = namedKeys;
    this.buckets = this.buckets.map((bucket) => bucket.copy());
  }

  get servers(): readonly Server[] {
    return this.#cluster.servers;
  }

  /** Any machine that runs, as behind a load balancer. */
  get server(): Server {
    return this.random.pick(this.servers.filter(({ isStarted }) => isStarted));
  }

  get s3(): S3 {
    return this.server.s3;
  }

  /** Any bucket, if possible one that suits. */
  bucket(suits: (bucket: Bucket) => boolean = () => true): Bucket {
    const suitable = this.buckets.filter(suits);
    return this.random.pick(suitable.length > 0 ? suitable : this.buckets);
  }

  key(): string {
    return this.random.pick(keys);
  }

  /** New content. By default, it is empty, inline, at the limit of that, or has one or several chunks. */
  bytes(size = this.#size()): Buffer {
    const key = createHash("sha256").update(String(this.random.bits())).digest();
    return createCipheriv("aes-256-ctr", key, Buffer.alloc(16)).update(Buffer.alloc(size));
  }

  #size(): number {
    const { random } = this;
    const small = [0, random.below(2000), random.below(inlineBytesMax), inlineBytesMax + random.below(2)];
    const large = [1, 1, 3, 10].map((mebibytes) => random.below(mebibytes * mebibyte));
    return random.pick([...small, ...large]);
  }

  /** Runs a command that must succeed, and returns its JSON. */
  async quorumfs<Result>(...args: readonly string[]): Promise<Result> {
    let { result, failure } = await this.tryQuorumfs<Result>(...args);
    // On a busy host, the SuperNodes may hold an election that outlasts the command's five seconds to connect.
    if (this.servers.length > 1 && failure?.includes('"code":"unavailable"'))
      ({ result, failure } = await this.tryQuorumfs<Result>(...args));
    expectThat(failure === undefined && result !== undefined, `quorumfs ${args.join(" ")}: ${failure ?? "no output"}`);
    return result;
  }

  /** Runs a command that may fail, and may print a result nevertheless. */
  async tryQuorumfs<Result>(
    ...args: readonly string[]
  ): Promise<{ result: Result | undefined; failure: string | undefined }> {
    const { succeeded, stdout, stderr } = await this.#cluster.quorumfs([...args, "-o", "json"]);
    this.note(`quorumfs ${args.join(" ")}${succeeded ? "" : `: ${stderr}`}`);
    return {
      result: stdout === "" ? undefined : (JSON.parse(stdout) as Result),
      failure: succeeded ? undefined : stderr,
    };
  }

  /**
   * Waits for what the cluster does in the background. An error that `look` throws ends the wait at once.
   *
   * @param look returns what is still wrong
   */
  async eventually(look: () => Promise<readonly string[]>): Promise<void> {
    const deadlineMs = this.clock.nowMs() + patienceMs;
    for (let pauseMs = polling.shortestMs; ; pauseMs = Math.min(pauseMs * 1.5, polling.longestMs)) {
      const problems = (await look()).join("; ");
      if (problems === "") return;
      expectThat(this.clock.nowMs() < deadlineMs, `after ${patienceMs / 1000} s, ${problems}`);
      this.note(`waiting: ${problems}`);
      await pause(this.clock, pauseMs);
    }
  }
}
