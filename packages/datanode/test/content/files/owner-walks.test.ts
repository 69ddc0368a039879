import { describe, expect, test } from "@jest/globals";
import { bucketId, inlineBytesMax, QuorumError, silentLog, type Value } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { Jobs } from "../../../src/jobs/jobs.js";
import type { FileOwner } from "../../../src/store/chunks/chunk-key.js";
import type { CurrentFile } from "../../../src/content/files/current-file.js";
import { OwnerWalks, type WalkResult } from "../../../src/content/files/owner-walks.js";
import type { SettleRequest } from "../../../src/vote/coordinator/operations.js";
import { clusterOf, owner, upload } from "../../serve/large-files/fixture.js";

const version = { counter: 7, node: 1, incarnation: 1 };
const ranges = [{ upload: upload(1), first: 0, count: 2 }];

function valueOf(kind: Value["kind"], size: number): Value {
  const content = { kind: "omitted" } as const;
  const etag = new Uint8Array(32);
  return { kind, version, size, etag, modifiedAtMs: 0, content, attributes: new Map(), ring: [] };
}

const live: CurrentFile = { value: valueOf("live", inlineBytesMax + 1), extents: [], ranges };
const deleted: CurrentFile = { value: valueOf("tombstone", 0), extents: [], ranges: [] };

/** Runs the walks over data that the test supplies. */
class Subject {
  readonly clock = new VirtualClock();
  readonly kept: unknown[] = [];
  readonly released: string[] = [];
  readonly notified: unknown[] = [];
  readonly owed: string[] = [];
  readonly asked: string[] = [];
  owners: readonly FileOwner[] = [];
  lapsed: readonly FileOwner[] = [];
  isDelivered = true;
  found: CurrentFile | undefined = live;
  settled: CurrentFile | undefined = deleted;
  failure: QuorumError | undefined;
  knowsChosenVersion = false;
  isAtRisk = false;
  busy = false;
  refreshed = 0;
  readonly #signal = new AbortController().signal;
  readonly #walks: OwnerWalks;

  constructor({ ownersPerSecond = 20 } = {}) {
    this.#walks = new OwnerWalks({
      chunks: {
        keep: async ({ path }, ballot, named, keepOptions) => {
          this.kept.push({ path, counter: ballot.counter, ranges: named.length, ...keepOptions });
          return [];
        },
        release: async ({ path }) => void this.released.push(path),
        owners: {
          knowsChosenVersion: () => this.knowsChosenVersion,
          lapsedUploads: () => stream(this.lapsed.map((file) => ({ owner: file }))),
        },
      },
      owedFiles: { owe: async ([{ path }], reason) => void this.owed.push(`${reason} ${path}`) },
      neededChunks: {
        read: ({ path }) => this.#answer(`read ${path}`, this.found),
        settle: (file) => this.#answer(nameOf(file), this.settled),
      },
      notices: {
        notifyAll: async ({ version: { counter }, ranges: named, adds, check }) => {
          this.notified.push({ counter, ranges: named.length, adds, check });
          return this.isDelivered;
        },
      },
      store: {
        view: Object.assign(clusterOf(3).view, {
          isAnyVersionAtRisk: () => this.isAtRisk,
          isDeleted: (id) => id === 77,
        }),
      },
      clock: this.clock,
      log: silentLog,
      jobs: new Jobs({ clock: this.clock, log: silentLog, isBusy: () => this.busy }),
      refresh: async () => void (this.refreshed += 1),
      ownersPerSecond,
    });
  }

  async #answer(question: string, answer: CurrentFile | undefined): Promise<CurrentFile | undefined> {
    this.asked.push(question);
    if (this.failure) throw this.failure;
    return answer;
  }

  announce({ isRemoval = false } = {}): Promise<void> {
    return this.#walks.announce(file("a"), { isRemoval, signal: this.#signal });
  }

  begin(kind: "lapsed" | "owners"): Promise<WalkResult> {
    return this.#walks[kind](this.#signal, stream(this.owners));
  }

  /** Runs a walk while advancing the clock. */
  async walk(kind: "lapsed" | "owners"): Promise<WalkResult> {
    const walking = this.begin(kind);
    await this.clock.advance(10_000);
    return walking;
  }
}

async function* stream<Item>(items: readonly Item[]): AsyncGenerator<Item> {
  for (const item of items) yield await Promise.resolve(item);
}

function nameOf({ path, orTombstone }: SettleRequest): string {
  return `settle ${path}${orTombstone === true ? " or make a tombstone" : ""}`;
}

const file = (path: string): FileOwner => ({ ...owner, path });

describe("the walk over uploads with expired leases", () => {
  test("settles each file once, writing a tombstone if it is absent, and applies the result", async () => {
    const subject = new Subject();
    subject.lapsed = [file("a"), file("a"), file("b")];
    expect(await subject.walk("lapsed")).toEqual({ checked: 2, failed: 0 });
    expect(subject.asked).toEqual(["settle a or make a tombstone", "settle b or make a tombstone"]);
    const applied = { counter: 7, ranges: 0, afterIdentityRound: true };
    expect(subject.kept).toEqual([
      { path: "a", ...applied },
      { path: "b", ...applied },
    ]);
  });

  test("leaves the chunks alone, and counts a failure, for each file that cannot be settled", async () => {
    const subject = new Subject();
    subject.lapsed = [file("a"), file("b")];
    subject.failure = new QuorumError({ code: "quorum_unavailable", message: "one answer of two" });
    expect(await subject.walk("lapsed")).toEqual({ checked: 2, failed: 2 });
    expect(subject.kept).toEqual([]);
  });

  test.each(["lapsed", "owners"] as const)(
    "the %s walk releases the chunks of a deleted bucket, without needing the SuperNode",
    async (walk) => {
      const subject = new Subject();
      subject[walk] = [{ bucket: bucketId(77), path: "a" }];
      expect(await subject.walk(walk)).toEqual({ checked: 1, failed: 0 });
      expect(subject).toMatchObject({ refreshed: 0, asked: [], kept: [], released: ["a"] });
    },
  );

  test.each(["lapsed", "owners"] as const)(
    "the %s walk keeps the chunks of a bucket without a tombstone",
    async (walk) => {
      const subject = new Subject();
      subject[walk] = [{ bucket: bucketId(78), path: "a" }];
      await subject.walk(walk);
      expect(subject).toMatchObject({ refreshed: 1, kept: [], released: [] });
    },
  );
});

describe("the walk over files with local chunks", () => {
  test("reads each file and applies its current version to the local chunks", async () => {
    const subject = new Subject();
    subject.owners = [file("a"), file("b")];
    expect(await subject.walk("owners")).toEqual({ checked: 2, failed: 0 });
    expect(subject.asked).toEqual(["read a", "read b"]);
    expect(subject.kept).toMatchObject([{ path: "a", counter: 7, ranges: 1 }, { path: "b" }]);
  });

  test("runs an identity round if the file is absent", async () => {
    const subject = new Subject();
    subject.owners = [file("a")];
    subject.found = undefined;
    await subject.walk("owners");
    expect(subject.asked).toEqual(["read a", "settle a"]);
    expect(subject.kept).toEqual([{ path: "a", counter: 7, ranges: 0 }]);
  });

  test("changes nothing if the file never existed, since its upload may be in progress", async () => {
    const subject = new Subject();
    subject.owners = [file("a")];
    subject.found = undefined;
    subject.settled = undefined;
    await subject.walk("owners");
    expect(subject.asked).toEqual(["read a", "settle a"]);
    expect(subject.kept).toEqual([]);
  });

  test("writes a new tombstone if the file's tombstone was collected", async () => {
    const subject = new Subject();
    subject.owners = [file("a")];
    subject.found = undefined;
    subject.settled = undefined;
    subject.knowsChosenVersion = true;
    await subject.walk("owners");
    expect(subject.asked).toEqual(["read a", "settle a", "settle a or make a tombstone"]);
  });

  test("owes a check to a file that it cannot read", async () => {
    const subject = new Subject();
    subject.owners = [file("a")];
    subject.failure = new QuorumError({ code: "quorum_unavailable", message: "one answer of two" });
    await subject.walk("owners");
    expect(subject.owed).toEqual(["check a"]);
  });

  test("respects its rate limit", async () => {
    const subject = new Subject({ ownersPerSecond: 5 });
    subject.owners = Array.from({ length: 30 }, (_, index) => file(`${index}`));
    const walking = subject.begin("owners");
    await subject.clock.advance(2000);
    expect(subject.asked).toHaveLength(10);
    await subject.clock.advance(4000);
    expect(await walking).toEqual({ checked: 30, failed: 0 });
  });

  test("runs at a fifth of its rate while the node is busy", async () => {
    const subject = new Subject();
    subject.owners = [file("a")];
    subject.busy = true;
    const walking = subject.begin("owners");
    await subject.clock.advance(200);
    expect(subject.asked).toEqual([]);
    await subject.clock.advance(100);
    expect(subject.asked).toEqual(["read a"]);
    await walking;
  });
});

describe("announcing a file", () => {
  test("names its chunks, and fails if too few nodes hear of them", async () => {
    const subject = new Subject();
    subject.isDelivered = false;
    await expect(subject.announce()).rejects.toMatchObject({ code: "unavailable" });
    expect(subject.notified).toEqual([{ counter: 7, ranges: 1 }]);
  });

  test("rewrites a collected tombstone after a version's removal", async () => {
    const subject = new Subject();
    subject.found = undefined;
    await subject.announce({ isRemoval: true });
    expect(subject.asked).toEqual(["read a", "settle a or make a tombstone"]);
    expect(subject.notified).toEqual([{ counter: 7, ranges: 0 }]);
  });

  test.each([
    ["its tombstone was collected", { found: undefined, settled: undefined }],
    ["no delete wrote its tombstone", { found: undefined, settled: { ...deleted, lacksRemoval: true } }],
    ["an unfinished recovery may have lost its writes", { isAtRisk: true }],
    ["its chunks do not fit into a message", { found: { ...live, ranges: Array.from({ length: 100_001 }) } }],
  ])("retires nothing, and leaves the decision to each node, if %s", async (_, situation) => {
    const subject = Object.assign(new Subject(), situation);
    await subject.announce();
    expect(subject.notified).toMatchObject([{ ranges: 0, adds: true, check: true }]);
  });
});
