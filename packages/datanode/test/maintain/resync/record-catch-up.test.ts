import { describe, expect, test } from "@jest/globals";
import {
  type Ballot,
  nodeId,
  partitionOf,
  QuorumError,
  type ReplicaReply,
  type ReplicaRequest,
  silentLog,
  type Value,
  zeroBallot,
} from "@quorumfs/core";
import { MemoryDisk, VirtualClock } from "@quorumfs/test-support/fakes";
import { Jobs } from "../../../src/jobs/jobs.js";
import type { SettleResult } from "../../../src/vote/coordinator/operations.js";
import type { OnAnswer } from "../../../src/vote/coordinator/vote-links.js";
import type { MissingRecord } from "../../../src/maintain/resync/missing-records.js";
import { type CatchUpResult, RecordCatchUp } from "../../../src/maintain/resync/record-catch-up.js";
import { clusterOf } from "../../serve/large-files/fixture.js";
import {
  accept,
  ask,
  ballot,
  contentOf,
  files,
  openReplica,
  prepare,
  readContent,
  tombstoneOf,
  valueOf,
} from "../../vote/replica/fixture.js";

const source = nodeId(2);

/** A node that lacks something, and another one that has it. */
class Subject {
  readonly clock = new VirtualClock();
  readonly replica = openReplica(new MemoryDisk(), { clock: this.clock }).replica;
  /** The source node's answer for each path. */
  readonly answers = new Map<string, ReplicaReply | QuorumError>();
  readonly asked: string[] = [];
  readonly settled: string[] = [];
  readonly damaged: string[] = [];
  readonly stop = new AbortController();
  roomBytes = Infinity;
  readonly lacksRoomFor = (bytes: number) => bytes >= this.roomBytes;
  isReserveSpent = false;
  inFlightMax = 0;
  #inFlight = 0;
  readonly #catchUp: RecordCatchUp;

  constructor(rates = { itemsPerSecond: 100_000, bytesPerSecond: 1e9 }) {
    const { clock, replica } = this;
    this.#catchUp = new RecordCatchUp({
      replica,
      links: {
        ask: (_node, { target: { path } }, onAnswer) => this.#answer(path, onAnswer),
        reportDamage: (_node, { path }) => void this.damaged.push(path),
      },
      coordinator: {
        settle: ({ bucket, path }, done) => {
          this.settled.push(path);
          const value = { ...valueOf(99), version: ballot(99) };
          const placement = { partition: partitionOf(bucket.id, path), layout: 1, voters: { groups: [], members: [] } };
          const result: SettleResult = { value, acknowledged: [], placement, ballot: ballot(99) };
          done(undefined, result);
          return () => undefined;
        },
      },
      store: { view: clusterOf(3).view },
      chunks: { room: this },
      pace: Object.assign(new Jobs({ clock, log: silentLog }).get("catch-up"), { limit: () => rates }),
      clock,
      log: silentLog,
    });
  }

  #answer(path: string, onAnswer: OnAnswer): void {
    this.asked.push(path);
    this.#inFlight += 1;
    this.inFlightMax = Math.max(this.inFlightMax, this.#inFlight);
    setImmediate(() => {
      this.#inFlight -= 1;
      const answer = this.answers.get(path);
      if (answer instanceof QuorumError || !answer) onAnswer(undefined, answer?.message ?? "no answer");
      else onAnswer(answer, "");
    });
  }

  /** Gives the source node a record. */
  has(path: string, accepted: Ballot, value: Value): MissingRecord {
    this.answers.set(path, { kind: "state", accepted, value, committed: zeroBallot, floor: 0 });
    return lacking(path, accepted, { size: value.size, isTombstone: value.kind === "tombstone" });
  }

  async fetch(...records: readonly MissingRecord[]): Promise<CatchUpResult & { readonly done: readonly string[] }> {
    const done: string[] = [];
    const { signal } = this.stop;
    const fetching = this.#catchUp.fetch(source, records, { signal, onDone: ({ path }) => void done.push(path) });
    let result: CatchUpResult | undefined;
    void fetching.then((ended) => (result = ended));
    while (!result) await this.clock.advance(10);
    return { ...result, done };
  }
}

function lacking(path: string, accepted: Ballot, more: Partial<MissingRecord> = {}): MissingRecord {
  const partition = partitionOf(files, path);
  return { bucket: files, path, partition, layout: 1, accepted, size: 9, isTombstone: false, ...more };
}

const held = async (subject: Subject, path: string) => contentOf(await ask(subject.replica, path, readContent));

describe("a missing record", () => {
  test("is stored with its content under its original ballot, without a promise", async () => {
    const subject = new Subject();
    const result = await subject.fetch(subject.has("a", ballot(7, 2), valueOf(7)));
    expect(result).toMatchObject({ held: 1, failed: 0, leftOut: 0, done: ["a"] });
    expect(await held(subject, "a")).toBe("content 7");
    expect(subject.settled).toEqual([]);
    const next: ReplicaRequest = prepare(8);
    expect(await ask(subject.replica, "a", next)).toMatchObject({ kind: "state", accepted: ballot(7, 2) });
  });

  test("is fetched in its newer version if the source has replaced it", async () => {
    const subject = new Subject();
    subject.has("a", ballot(9), valueOf(9));
    await subject.fetch(lacking("a", ballot(7)));
    expect(await held(subject, "a")).toBe("content 9");
  });

  test("is not fetched if it has arrived in the meantime", async () => {
    const subject = new Subject();
    const record = subject.has("a", ballot(7), valueOf(7));
    await ask(subject.replica, "a", accept(7));
    expect(await subject.fetch(record)).toMatchObject({ held: 1, failed: 0 });
    expect(subject.asked).toEqual([]);
  });

  test("is settled by a round if a higher ballot was promised", async () => {
    const subject = new Subject();
    await ask(subject.replica, "a", prepare(50));
    await subject.fetch(subject.has("a", ballot(7), valueOf(7)));
    expect(subject.settled).toEqual(["a"]);
    expect(await ask(subject.replica, "a", readContent)).toMatchObject({ accepted: zeroBallot });
  });

  test("is settled by a round if it is below the partition's floor", async () => {
    const subject = new Subject();
    await ask(subject.replica, "a", accept(8, tombstoneOf(8)));
    await ask(subject.replica, "a", { kind: "erase", ballot: ballot(8) });
    await subject.fetch(subject.has("a", ballot(7), valueOf(7)));
    expect(subject.settled).toEqual(["a"]);
  });

  test("is rejected and settled by a round if its content does not match", async () => {
    const subject = new Subject();
    const content = { kind: "inline", bytes: Buffer.from("content 8") } as const;
    await subject.fetch(subject.has("a", ballot(7), { ...valueOf(7), content }));
    expect(subject.damaged).toEqual(["a"]);
    expect(subject.settled).toEqual(["a"]);
    expect(await ask(subject.replica, "a", readContent)).toMatchObject({ accepted: zeroBallot });
  });

  test("is skipped if the source no longer has it", async () => {
    const subject = new Subject();
    subject.answers.set("a", {
      kind: "state",
      accepted: zeroBallot,
      value: undefined,
      committed: zeroBallot,
      floor: 9,
    });
    expect(await subject.fetch(lacking("a", ballot(7)))).toMatchObject({ held: 0, failed: 0 });
    expect(subject.settled).toEqual([]);
  });

  const unhelpful: [string, ReplicaReply | QuorumError][] = [
    ["is damaged on the source", { kind: "corrupt" }],
    ["has moved to a newer layout", { kind: "stale_layout", layout: 2 }],
    ["is refused by the source", { kind: "refused", code: "unavailable", reason: "the node is stopping" }],
    ["does not arrive in time", new QuorumError({ code: "unavailable", message: "no answer" })],
  ];

  test.each(unhelpful)("is postponed, while others are fetched, if it %s", async (_name, answer) => {
    const subject = new Subject();
    subject.answers.set("a", answer);
    const result = await subject.fetch(lacking("a", ballot(7)), subject.has("b", ballot(3), valueOf(3)));
    expect(result).toMatchObject({ held: 1, failed: 1 });
    expect(subject.settled).toEqual([]);
    expect(await held(subject, "b")).toBe("content 3");
  });

  test("is postponed if its layout is outdated", async () => {
    const subject = new Subject();
    const record = subject.has("a", ballot(7), valueOf(7));
    expect(await subject.fetch({ ...record, layout: 0 })).toMatchObject({ held: 0, failed: 1 });
  });
});

test("a node with a full disk fetches no content, but still applies deletes", async () => {
  const subject = new Subject();
  await ask(subject.replica, "b", accept(1));
  subject.roomBytes = 0;
  const result = await subject.fetch(
    subject.has("a", ballot(7), valueOf(7)),
    subject.has("b", ballot(2), tombstoneOf(2)),
  );
  expect(result).toMatchObject({ held: 1, leftOut: 1, failed: 0 });
  expect(subject.asked).toEqual(["b"]);
});

test("a record needs room only for itself, so that a new drive gets the last ones", async () => {
  const subject = new Subject();
  subject.roomBytes = 1000;
  const record = (path: string, size: number) => ({ ...subject.has(path, ballot(7), valueOf(7)), size });
  expect(await subject.fetch(record("a", 100), record("b", 2000))).toMatchObject({ held: 1, leftOut: 1 });
});

test("a node with a full disk fetches the records of large files, until its reserve is spent", async () => {
  const subject = new Subject();
  const large = (path: string) => ({ ...subject.has(path, ballot(7), valueOf(7)), size: 2 ** 20 });
  subject.roomBytes = 0;
  expect(await subject.fetch(large("a"))).toMatchObject({ held: 1, leftOut: 0 });
  subject.isReserveSpent = true;
  expect(await subject.fetch(large("b"))).toMatchObject({ held: 0, leftOut: 1 });
});

test("fetches run concurrently within the rate limit, and fewer run at once if they are large", async () => {
  const subject = new Subject({ itemsPerSecond: 1000, bytesPerSecond: 1e9 });
  const small = Array.from({ length: 500 }, (_, index) => subject.has(`small-${index}`, ballot(1), valueOf(1)));
  const startedAtMs = subject.clock.nowMs();
  expect(await subject.fetch(...small)).toMatchObject({ held: 500 });
  const tookMs = subject.clock.nowMs() - startedAtMs;
  expect(tookMs).toBeGreaterThan(450);
  expect(tookMs).toBeLessThan(700);
  expect(subject.inFlightMax).toBeLessThanOrEqual(64);
  subject.inFlightMax = 0;
  const bytes = new Uint8Array(128 * 1024).fill(7);
  const large = Array.from({ length: 30 }, (_, index) => subject.has(`large-${index}`, ballot(1), valueOf(1, bytes)));
  expect(await subject.fetch(...large)).toMatchObject({ held: 30 });
  expect(subject.inFlightMax).toBeLessThanOrEqual(8);
});

test("an abort lets running fetches finish and starts no more", async () => {
  const subject = new Subject({ itemsPerSecond: 100, bytesPerSecond: 1e9 });
  const records = Array.from({ length: 100 }, (_, index) => subject.has(`file-${index}`, ballot(1), valueOf(1)));
  subject.clock.after(200, () => subject.stop.abort());
  const { done } = await subject.fetch(...records);
  expect(done.length).toBeGreaterThan(10);
  expect(done.length).toBeLessThan(40);
});
