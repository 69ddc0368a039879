/** Plays a case against both stores, and finds where their answers differ. */
import { requestDifferences } from "../differences.js";
import type { Store, StoreName } from "../stores.js";
import { type Case, inspection } from "./cases.js";
import type { Mismatch } from "./mismatch.js";
import type { Step } from "./operations.js";
import { Session } from "./session.js";

/**
 * On a busy machine, a store may answer 503, start a slow answer before it has the headers, or close a connection before
 * its refusal has been read. The case then starts anew.
 */
const attemptsMax = 3;
/** The gateway starts an answer after five seconds. */
const slowMs = 4000;

export class Comparison implements AsyncDisposable {
  readonly counts = { cases: 0, endedEarly: 0, requests: 0 };
  /** The operations that have succeeded in both stores. */
  readonly succeeded = new Set<string>();
  readonly #stores: Readonly<Record<StoreName, Store>>;
  #closing: Promise<unknown> | undefined;

  constructor(stores: Readonly<Record<StoreName, Store>>) {
    this.#stores = stores;
  }

  /** @returns the mismatches that no known difference explains */
  async run(generated: Case): Promise<readonly Mismatch[]> {
    for (let attempt = 1; attempt < attemptsMax; attempt += 1) {
      const mismatches = await this.#play(generated).catch(() => undefined);
      if (mismatches && !mismatches.some(comesFromOverload)) return mismatches;
    }
    return this.#play(generated);
  }

  async #play({ keys, steps }: Case): Promise<readonly Mismatch[]> {
    const bucket = `case-${(this.counts.cases += 1)}`;
    const sessions = [this.#stores.minio, this.#stores.ours].map((store) => new Session(store, bucket, keys));
    const unexplained: Mismatch[] = [];
    let earlier: readonly Step[] = [];
    for (const step of [...steps, ...inspection]) {
      const startMs = performance.now();
      const [minio, ours] = await Promise.all(sessions.map((session) => session.play(step)));
      const facts = minio.outcome === ours.outcome ? Object.keys({ ...minio, ...ours }) : ["outcome"];
      const mismatches = facts
        .filter((fact) => minio[fact] !== ours[fact])
        .map((fact) => ({ keys, step, earlier, fact, minio, ours, elapsedMs: performance.now() - startMs }));
      const reasons = mismatches.map((mismatch) => requestDifferences.find(({ explains }) => explains(mismatch)));
      unexplained.push(...mismatches.filter((_, index) => !reasons[index]));
      const successes = [minio, ours].filter(({ outcome }) => outcome.startsWith("2")).length;
      if (successes === 2) earlier = [...earlier, step];
      // Once only one store has made a change, all further answers may differ.
      const states = reasons.map((reason) => reason?.state);
      // DeleteObjects refuses a key in the body of a 200.
      const hasOneRefusal = successes === 1 || [minio, ours].filter((facts) => "Error.Code" in facts).length === 1;
      const isOneSided = /^(PUT|POST|DELETE)$/.test(step.method) && hasOneRefusal && !states.includes("stays equal");
      if (isOneSided || states.includes("differs") || sessions[0].idCount !== sessions[1].idCount) {
        this.counts.endedEarly += 1;
        break;
      }
    }
    for (const { name } of earlier) this.succeeded.add(name);
    this.counts.requests += sessions[1].requestCount;
    // The next case does not wait until these buckets are deleted.
    this.#closing = Promise.allSettled([this.#closing, ...sessions.map((session) => session.close())]);
    return unexplained;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#closing;
  }
}

function comesFromOverload({ minio, ours, elapsedMs }: Mismatch): boolean {
  return elapsedMs > slowMs || [minio, ours].some(({ outcome }) => outcome.startsWith("503"));
}
