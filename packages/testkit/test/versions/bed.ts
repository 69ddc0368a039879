/**
 * Runs the DataNode's code for versions on registers in memory. Each round is one atomic step, and a test can pause a
 * coordinator before any of them, to force races that the simulator rarely hits.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import {
  blockOf,
  CancelSource,
  electorate,
  isTwinBucketId,
  Mutation,
  QuorumError,
  silentLog,
  zeroBallot,
} from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { NeededChunks, VersionedChanges, VersionHistory } from "@quorumfs/test-support/datanode-internals";

type Round = `${"read" | "list" | "update"} ${"head" | "entry"}`;

const bucket = { id: 1, name: "bucket", versioning: "enabled" };
const file = { bucket, path: "file", deadlineMs: Infinity };
const signal = new CancelSource();
const largeBytes = 2 ** 20;

/**
 * The registers of the bucket and of its twin, which holds the older versions. As on a replica, each has its own
 * counter, which stays above all erased ones.
 */
export class Registers {
  readonly #values = new Map();
  readonly #promised = new Map();
  #erased = 0;

  get({ bucket: { id }, path }) {
    return this.#values.get(`${id}/${path}`);
  }

  update({ intent, seenVersion, ...target }) {
    const key = `${target.bucket.id}/${target.path}`;
    const counter = Math.max(this.#promised.get(key) ?? 0, this.#erased, seenVersion) + 1;
    this.#promised.set(key, counter);
    const current = this.#values.get(key);
    const verdict = intent.judge(current, current ? 0 : this.#erased);
    if (verdict === "outdated") return { kind: "outdated", counter: counter - 1, mayHaveRun: false };
    if (verdict === "refuse") return { kind: "condition_failed", current, before: false };
    const value = { ...intent.make({ counter, node: 1, incarnation: 1 }), ring: [] };
    this.#values.set(key, value);
    return { kind: "applied", value, version: counter, replaced: current };
  }

  list({ bucket: { id }, query: { after } }) {
    const files = [...this.#values]
      .map(([key, value]) => ({ key, path: key.slice(`${id}/`.length), value }))
      .filter(({ key, path, value }) => key.startsWith(`${id}/`) && path > after && value.kind === "live");
    return { files: files.sort((a, b) => (a.path < b.path ? -1 : 1)), commonPrefixes: [], nextAfter: "" };
  }

  /** A put by a node that has not learned that the bucket is versioned. */
  putPlain(name: string): void {
    const key = `${bucket.id}/${file.path}`;
    const value = this.#values.get(key);
    const mutation = new Mutation({
      voters: electorate([{ members: [1], read: 1, write: 1 }]),
      self: { node: 1, incarnation: 1 },
      intent: { kind: "put", ...bodyOf(name) },
      condition: { kind: "none" },
      ...{ requestId: Buffer.alloc(16, name), seenVersion: 0, counterHint: this.#promised.get(key) ?? 0, nowMs: 0 },
    });
    const [prepare] = mutation.start();
    const accepted = value?.version ?? zeroBallot;
    const [next] = mutation.onReply(prepare.round, 1, {
      kind: "state",
      accepted,
      value,
      committed: accepted,
      floor: 0,
    });
    if (next.request?.kind !== "accept") return;
    this.#promised.set(key, next.request.ballot.counter);
    this.#values.set(key, next.request.value);
  }

  collectTombstones(): void {
    for (const [key, value] of this.#values) {
      if (value.kind === "live") continue;
      this.#erased = Math.max(this.#erased, value.version.counter);
      this.#values.delete(key);
      this.#promised.delete(key);
    }
  }
}

/** A coordinator of one file. Versions are identified by their contents; those named `large...` have a chunk. */
export class Node {
  /** Rounds of this kind fail. */
  failingRound: Round | undefined;
  readonly rounds: Round[] = [];
  readonly clock = new VirtualClock({ wallMs: 0 });
  #hold: { readonly round: Round; readonly until: Promise<void> } | undefined;
  readonly #history: VersionHistory;
  readonly #changes: VersionedChanges;
  readonly #chunks: NeededChunks;

  constructor(registers: Registers) {
    const readOrThrow = (request) => {
      const value = registers.get(request);
      if (value) return { value };
      throw new QuorumError({ code: "not_found", message: "no value" });
    };
    const coordinator = {
      read: this.#fakeRound("read", readOrThrow),
      settle: this.#fakeRound("read", (request) => ({ value: registers.get(request) })),
      update: this.#fakeRound("update", (request) => registers.update(request)),
      guess: () => undefined,
    };
    const lister = { list: this.#fakeRound("list", (request) => registers.list(request)) };
    const history = (this.#history = new VersionHistory({ coordinator, lister }));
    const sharedDeps = { coordinator, history, clock: this.clock, log: silentLog, onChunksRemoved: () => undefined };
    this.#changes = new VersionedChanges({
      keyFence: { guard: (_, vote) => vote() },
      isAtRisk: () => false,
      ...sharedDeps,
      epochs: { current: (bucket) => bucket, pauseOf: () => undefined },
    });
    const open = async (_file, { size, etag }) => ({
      ranges: size === largeBytes ? [{ upload: etag, first: 0, count: 1 }] : [],
    });
    this.#chunks = new NeededChunks({ ...sharedDeps, current: { open } });
  }

  /** @returns the id of the new version */
  put(name: string): Promise<number> {
    return this.#change({ kind: "put", ...bodyOf(name) });
  }

  /** @returns the id that users see */
  async import(name: string, origin): Promise<string> {
    await this.#change({ kind: "put", ...bodyOf(name) }, origin);
    return origin.versionId;
  }

  restore(version: number): Promise<number> {
    return this.#change({ kind: "restore", version });
  }

  purge(version: number | string): Promise<number> {
    return this.#change({ kind: "purge", version });
  }

  label(version: number, label: string): Promise<number> {
    return this.#change({ kind: "amend", version, attributes: new Map([["label", label]]) });
  }

  /** The file's versions, newest first, each followed by its label. */
  async versions({ knowsOfVersioning = true } = {}): Promise<readonly string[]> {
    const view = knowsOfVersioning ? bucket : { ...bucket, versioning: undefined };
    const query = { prefix: "", delimiter: "", after: "", afterVersion: undefined, limit: 100 };
    const { versions } = await this.#history.list({ ...file, bucket: view, query }, signal);
    return versions.map(({ value }) => `${textOf(value.etag)} ${value.attributes.get("label") ?? ""}`.trim());
  }

  close(): void {
    this.#changes.close();
  }

  /** The versions whose chunks a sweep would keep. */
  async sweep(): Promise<readonly string[]> {
    const { ranges } = await this.#chunks.read(file, signal);
    return ranges.map(({ upload }) => textOf(upload));
  }

  /** Runs `work` until just before its first round of this kind. @returns a function that lets it finish */
  async pauseBefore<Result>(round: Round, work: () => Promise<Result>): Promise<() => Promise<Result>> {
    let release;
    this.#hold = { round, until: new Promise((resolve) => (release = resolve)) };
    const result = work();
    await nextTurn();
    if (this.#hold) throw new Error(`the coordinator has not reached the round "${round}"`);
    return () => (release(), result);
  }

  async #change(change, origin?): Promise<number> {
    const { value } = await this.#changes.change(
      { ...file, change, origin, condition: { kind: "none" }, seenVersion: origin?.reservedIds ?? 0 },
      signal,
    );
    return blockOf(value).id;
  }

  #fakeRound(verb: "read" | "list" | "update", perform) {
    const run = async (request) => {
      const round = `${verb} ${isTwinBucketId(request.bucket.id) ? "entry" : "head"}`;
      this.rounds.push(round);
      const hold = this.#hold;
      if (hold?.round === round) {
        this.#hold = undefined;
        await hold.until;
      }
      if (this.failingRound === round) throw new QuorumError({ code: "quorum_unavailable", message: "no answer" });
      return perform(request);
    };
    return (request, done) => {
      void run(request).then((result) => done(undefined, result), done);
      return () => undefined;
    };
  }
}

function bodyOf(name: string) {
  const bytes = Buffer.from(name);
  const size = name.startsWith("large") ? largeBytes : bytes.length;
  return { size, etag: bytes, content: { kind: "inline", bytes }, attributes: new Map() };
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}
