/** Takes snapshots of a bucket while its files change, and checks that each is one moment and never changes. */
import type { QuorumFs } from "@quorumfs/client";
import { type Clock, ignore, inlineBytesMax, noop, pause } from "@quorumfs/core";
import { absent, findPointInTimeViolation, type Write } from "../../system/snapshots/point-in-time.js";
import { valueOf } from "./file-api.js";

export const snapshotBucket = "moments";

export interface SnapshotsReport {
  readonly taken: number;
  readonly failed: number;
  /** How often a whole snapshot was read and checked. */
  readonly reads: number;
}

interface Taken {
  readonly name: string;
  readonly readAs: string;
  readonly startedAt: number;
  readonly endedAt: number;
  /** What its first read has found. */
  states?: ReadonlyMap<string, string>;
}

interface SnapshotLoadOptions {
  readonly client: QuorumFs;
  readonly clock: Clock;
  /** That of the main load. */
  readonly operationsPerSecond: number;
  readonly onViolation: (what: string) => void;
}

const paths = Array.from({ length: 7 }, (_, index) => `file-${index}`);
const writers = 2;
const takeEveryMsMin = 2000;
/** A round costs about as much as this many operations, and must not outweigh a light main load. */
const operationsPerRound = 60;
/** Writers do not pause while a snapshot begins, since only writes that follow each other closely can tear it. */
const burstMs = 300;
const writeEveryMs = 200;
/** So many of the oldest stay through all faults, and so many of the newest for a while. */
const keptAtEachEnd = 3;
const call = { timeoutMs: 10_000 };
const auditCall = { timeoutMs: 60_000 };

export class SnapshotLoad {
  readonly report = { taken: 0, failed: 0, reads: 0 };
  readonly #options: SnapshotLoadOptions;
  readonly #stop = new AbortController();
  readonly #writes: Write[] = [];
  readonly #kept: Taken[] = [];
  readonly #loops: readonly Promise<void>[];

  constructor(options: SnapshotLoadOptions) {
    this.#options = options;
    const takeEveryMs = Math.max(takeEveryMsMin, (1000 * operationsPerRound) / options.operationsPerSecond);
    this.#loops = [this.#repeat(takeEveryMs, () => this.#round()), this.#repeat(writeEveryMs, () => this.#write())];
  }

  /** Idempotent. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#loops);
  }

  /** For the healed cluster. It ends by deleting every snapshot, after which their chunks count as leaked. */
  async audit(): Promise<void> {
    await this.#take(auditCall);
    for (const snapshot of this.#kept.splice(0)) await this.#check(snapshot, auditCall);
    await this.#deleteOthers(auditCall);
  }

  async #repeat(everyMs: number, work: () => Promise<void>): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      // Amid faults, any call may fail.
      await work().catch(noop);
      await pause(this.#options.clock, everyMs, signal);
    }
  }

  async #write(): Promise<void> {
    const { client, clock } = this.#options;
    const number = this.#writes.length;
    const path = `file-${number % paths.length}`;
    const content = number % 11 === 10 ? undefined : Buffer.alloc(number % 5 ? 100 : 2 * inlineBytesMax, `${number} `);
    const write = { path, state: content ? valueOf(content) : absent, startedAt: clock.nowMs(), endedAt: Infinity };
    this.#writes.push(write);
    const name = `${snapshotBucket}/${path}`;
    await (content ? client.put(name, content, call) : client.delete(name, call));
    write.endedAt = clock.nowMs();
  }

  async #round(): Promise<void> {
    const { clock } = this.#options;
    const untilMs = clock.nowMs() + burstMs;
    const burst = async () => {
      while (clock.nowMs() < untilMs) await this.#write();
    };
    const taking = this.#take(call).catch(() => (this.report.failed += 1));
    await Promise.allSettled([taking, ...Array.from({ length: writers }, burst)]);
    for (const snapshot of [this.#kept.at(-1), this.#kept[this.#writes.length % this.#kept.length]])
      if (snapshot) await this.#check(snapshot, call);
    for (const snapshot of this.#kept.slice(keptAtEachEnd, -keptAtEachEnd)) {
      await this.#check(snapshot, call);
      this.#kept.splice(keptAtEachEnd, 1);
    }
    await this.#deleteOthers(call);
  }

  async #take(options: typeof call): Promise<void> {
    const { client, clock } = this.#options;
    const name = `s${this.report.taken + this.report.failed}`;
    const startedAt = clock.nowMs();
    const { readAs } = await client.snapshots.create(snapshotBucket, { ...options, name });
    this.#kept.push({ name, readAs, startedAt, endedAt: clock.nowMs() });
    this.report.taken += 1;
  }

  /** Also those whose creation or deletion had an unknown outcome. */
  async #deleteOthers(options: typeof call): Promise<void> {
    const { snapshots } = this.#options.client;
    for (const { name } of await snapshots.list(snapshotBucket, options))
      if (!this.#kept.some((kept) => kept.name === name)) await snapshots.delete(snapshotBucket, name, options);
  }

  async #check(snapshot: Taken, options: typeof call): Promise<void> {
    const { client, onViolation } = this.#options;
    const { name, readAs } = snapshot;
    const listed = new Set<string>();
    for await (const entry of client.list(readAs, options)) if (entry.kind === "file") listed.add(entry.path);
    const states = new Map<string, string>();
    for (const path of paths) {
      const found = await client.get(`${readAs}/${path}`, options).catch(ignore("not_found"));
      const state = found ? valueOf(found.content) : absent;
      const first = snapshot.states?.get(path) ?? state;
      if (state !== first) onViolation(`${name} has changed: ${path} was ${first}, and is ${state}`);
      if (listed.has(path) === !found) onViolation(`${name}: its listing and a read disagree on ${path}`);
      states.set(path, state);
    }
    const why = snapshot.states ? undefined : findPointInTimeViolation({ ...snapshot, states }, this.#writes);
    if (why) onViolation(`${name} is not one moment: ${why}`);
    snapshot.states = states;
    this.report.reads += 1;
  }
}
