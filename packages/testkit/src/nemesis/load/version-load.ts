/** The load on a versioned bucket. It runs in this process, because the simulator already covers clients that die. */
import type { QuorumFs } from "@quorumfs/client";
import { type Clock, pause, QuorumError } from "@quorumfs/core";
import { Prng } from "../../simulation/prng.js";
import type { VersionOperation } from "../../versions/history.js";
import { type Inventory, VersionUser } from "../../versions/user.js";
import { findVersionViolations } from "../../versions/violations.js";
import type { Violation } from "../audit/violations.js";

export const versionedBucket = "versioned";

const userCount = 3;
const files = 2;
const largeShare = 0.5;
const versionsKept = 8;
const timeoutsMs = [10_000];
const auditTimeoutMs = 30_000;
/** The users of the versioned bucket add about this fraction of `--ops-rate` on top of the main load. */
const rateShare = 0.2;

export interface VersionsReport extends Inventory {
  readonly operations: number;
}

export interface VersionLoadOptions {
  readonly client: QuorumFs;
  readonly operationsPerSecond: number;
  readonly seed: number;
  readonly clock: Clock;
}

export class VersionLoad {
  readonly #options: VersionLoadOptions;
  readonly #random: Prng;
  readonly #history: VersionOperation[] = [];
  readonly #errors: Violation[] = [];
  readonly #stop = new AbortController();
  readonly #loops: readonly Promise<void>[];

  constructor(options: VersionLoadOptions) {
    this.#options = options;
    this.#random = new Prng(options.seed);
    this.#loops = Array.from({ length: userCount }, (_, index) =>
      this.#repeat(this.#createUser(`versions-${index + 1}`)),
    );
  }

  get violations(): readonly Violation[] {
    return [...this.#errors, ...findVersionViolations(this.#history)];
  }

  /** Resolves when the operations in progress have ended. Idempotent. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#loops);
  }

  /** Reads every version. @throws QuorumError naming one that cannot be read */
  async audit(): Promise<VersionsReport> {
    return { ...(await this.#createUser("audit").audit(auditTimeoutMs)), operations: this.#history.length };
  }

  #createUser(name: string): VersionUser {
    const { client, clock } = this.#options;
    return new VersionUser({
      ...{ name, client, bucket: versionedBucket, files, largeShare, versionsKept, timeoutsMs },
      random: this.#random.fork(),
      nowMs: () => clock.nowMs(),
      history: this.#history,
    });
  }

  async #repeat(user: VersionUser): Promise<void> {
    const { clock, operationsPerSecond } = this.#options;
    const { signal } = this.#stop;
    const meanPauseMs = (1_000 * userCount) / (rateShare * operationsPerSecond);
    try {
      while (!signal.aborted) {
        await user.act();
        await pause(clock, this.#random.between(0, 2 * meanPauseMs), signal);
      }
    } catch (thrown) {
      const { code, message } = QuorumError.from(thrown);
      const what = `a user of versions got an error that no fault explains: ${code}: ${message}`;
      this.#errors.push({ kind: "crashed", file: undefined, what, atMs: clock.nowMs() });
    }
  }
}
