import { describe, expect, test } from "@jest/globals";
import { bucketId, inlineBytesMax, nodeId, QuorumError, type RangeEntry, silentLog, type Value } from "@quorumfs/core";
import type { FileOwner } from "../../../../src/store/chunks/chunk-key.js";
import type { CurrentFile } from "../../../../src/serve/large-files/current-file.js";
import { OwnerWalks, type WalkResult } from "../../../../src/serve/large-files/retention/owner-walks.js";
import type { ScannedEntry } from "../../../../src/store/records/messages.js";
import type { SettleRequest } from "../../../../src/vote/coordinator/operations.js";
import { StepClock } from "../../../support/step-clock.js";
import { clusterOf, owner, upload } from "../fixture.js";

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
  readonly clock = new StepClock();
  readonly kept: unknown[] = [];
  readonly released: string[] = [];
  readonly notified: string[] = [];
  readonly asked: string[] = [];
  owners: readonly FileOwner[] = [];
  lapsed: readonly FileOwner[] = [];
  /** The entries on each page of records. */
  entries: readonly RangeEntry[] = [];
  pages = 1;
  pagesRead = 0;
  found: CurrentFile | undefined = live;
  settled: CurrentFile | undefined = deleted;
  failure: QuorumError | undefined;
  knowsChosenVersion = false;
  isAtRisk = false;
  busy = false;
  refreshed = 0;
  readonly #signal = new AbortController().signal;
  readonly #walks: OwnerWalks;

  /** @param local number of the node that walks */
  constructor(
    options: { readonly local?: number; readonly down?: readonly number[]; readonly ownersPerSecond?: number } = {},
  ) {
    const { local = 1, down, ownersPerSecond = 20 } = options;
    this.#walks = new OwnerWalks({
      chunks: {
        keep: async ({ path }, ballot, named, keepOptions) => {
          this.kept.push({ path, counter: ballot.counter, ranges: named.length, ...keepOptions });
        },
        release: async ({ path }) => void this.released.push(path),
        owners: () => stream(this.owners),
        knowsChosenVersion: () => this.knowsChosenVersion,
        lapsedUploads: () => stream(this.lapsed.map((file) => ({ owner: file }))),
      },
      replica: { scans: { scan: () => this.#scan() } },
      current: {
        read: ({ path }) => this.#answer(`read ${path}`, this.found),
        settle: (file) => this.#answer(nameOf(file), this.settled),
      },
      notices: {
        notify: (node, { owner: { path } }) => void this.notified.push(`${node}: ${path}`),
        notifyAll: ({ owner: { path } }) => void this.notified.push(`all: ${path}`),
      },
      store: {
        view: Object.assign(clusterOf(3, down).view, {
          isAnyVersionAtRisk: () => this.isAtRisk,
          isDeleted: (id) => id === 77,
        }),
      },
      isLocal: (node) => node === local,
      clock: this.clock,
      log: silentLog,
      isBusy: () => this.busy,
      refresh: async () => void (this.refreshed += 1),
      ownersPerSecond,
    });
  }

  async *#scan(): AsyncGenerator<readonly ScannedEntry[]> {
    while (this.pagesRead < this.pages) {
      this.pagesRead += 1;
      yield await Promise.resolve(this.entries.map((entry) => ({ bucket: owner.bucket, entry })));
    }
  }

  async #answer(question: string, answer: CurrentFile | undefined): Promise<CurrentFile | undefined> {
    this.asked.push(question);
    if (this.failure) throw this.failure;
    return answer;
  }

  begin(kind: "lapsed" | "owners" | "holders" | "sweep"): Promise<WalkResult> {
    if (kind === "sweep") return this.#walks.sweep(this.owners, this.#signal);
    const audience = new Set([nodeId(3)]);
    return kind === "holders" ? this.#walks.holders(audience, this.#signal) : this.#walks[kind](this.#signal);
  }

  /** Runs a walk while advancing the clock. */
  async walk(kind: "lapsed" | "owners" | "holders" | "sweep"): Promise<WalkResult> {
    const walking = this.begin(kind);
    await this.clock.pass(10_000);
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
    "the %s walk releases the chunks of a deleted bucket, after asking the SuperNode",
    async (walk) => {
      const subject = new Subject();
      subject[walk] = [{ bucket: bucketId(77), path: "a" }];
      expect(await subject.walk(walk)).toEqual({ checked: 1, failed: 0 });
      expect(subject).toMatchObject({ refreshed: 1, asked: [], kept: [], released: ["a"] });
    },
  );

  test.each(["lapsed", "owners"] as const)(
    "the %s walk keeps the chunks of a bucket without a tombstone",
    async (walk) => {
      const subject = new Subject();
      subject[walk] = [{ bucket: bucketId(78), path: "a" }];
      await subject.walk(walk);
      expect(subject).toMatchObject({ kept: [], released: [] });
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

  test("respects its rate limit", async () => {
    const subject = new Subject({ ownersPerSecond: 5 });
    subject.owners = Array.from({ length: 30 }, (_, index) => file(`${index}`));
    const walking = subject.begin("owners");
    await subject.clock.pass(2000);
    expect(subject.asked).toHaveLength(10);
    await subject.clock.pass(4000);
    expect(await walking).toEqual({ checked: 30, failed: 0 });
  });

  test("pauses while the node is busy, but not forever", async () => {
    const subject = new Subject();
    subject.owners = [file("a")];
    subject.busy = true;
    const walking = subject.begin("owners");
    await subject.clock.pass(900);
    expect(subject.asked).toEqual([]);
    await subject.clock.pass(300);
    expect(subject.asked).toEqual(["read a"]);
    await walking;
  });
});

describe("the walk that notifies other nodes of large files", () => {
  const record = (path: string, size: number, kind: Value["kind"] = "live"): RangeEntry => ({
    kind: "record",
    path,
    accepted: version,
    value: valueOf(kind, size),
    committed: version,
  });
  const large = inlineBytesMax + 1;
  const paths = ["a", "b", "c", "d", "e", "f"];

  async function noticesFrom(local: number, down: readonly number[]): Promise<readonly string[]> {
    const subject = new Subject({ local, down });
    subject.entries = paths.map((path) => record(path, large));
    await subject.walk("holders");
    return subject.notified;
  }

  test("exactly one node notifies a returning node of each large file", async () => {
    const notified = [await noticesFrom(1, []), await noticesFrom(2, []), await noticesFrom(3, [])].flat();
    expect([...notified].sort()).toEqual(paths.map((path) => `3: ${path}`));
  });

  test("the next holder takes over if the first is down", async () => {
    const notified = [await noticesFrom(2, [1]), await noticesFrom(3, [1])].flat();
    expect([...notified].sort()).toEqual(paths.map((path) => `3: ${path}`));
  });

  test("skips small files, deleted files and damaged records", async () => {
    const subject = new Subject();
    subject.entries = [record("a", 10), record("b", 0, "tombstone"), { kind: "corrupt", path: "c" }];
    expect(await subject.walk("holders")).toEqual({ checked: 0, failed: 0 });
    expect(subject.notified).toEqual([]);
  });

  test("pauses its scan while the node is busy, but not forever", async () => {
    const subject = new Subject();
    subject.pages = 3;
    subject.busy = true;
    const walking = subject.begin("holders");
    await subject.clock.pass(2000);
    expect(subject.pagesRead).toBe(2);
    await subject.clock.pass(2000);
    expect(subject.pagesRead).toBe(3);
    await walking;
  });

  test("skips a file that was overwritten by a small one meanwhile", async () => {
    const subject = new Subject();
    subject.entries = paths.map((path) => record(path, large));
    subject.found = { ...live, ranges: [] };
    await subject.walk("holders");
    expect(subject.notified).toEqual([]);
  });
});

test("a sweep after a version's removal rewrites a collected tombstone, and notifies all nodes", async () => {
  const subject = new Subject();
  subject.owners = [file("a")];
  subject.found = undefined;
  await subject.walk("sweep");
  expect(subject.asked).toEqual(["read a", "settle a or make a tombstone"]);
  expect(subject.notified).toEqual(["all: a"]);
});

test("a sweep skips a file whose writes an unfinished recovery may have lost", async () => {
  const subject = new Subject();
  subject.owners = [file("a")];
  subject.found = undefined;
  subject.isAtRisk = true;
  await subject.walk("sweep");
  expect(subject).toMatchObject({ asked: [], notified: [] });
});
