import { beforeEach, describe, expect, test } from "@jest/globals";
import { type Layout, partitionOf, type ReplicaReply, zeroBallot } from "@quorumfs/core";
import { MemoryDisk, settle } from "@quorumfs/test-support/fakes";
import type { LocalReplica } from "../../../src/vote/replica/local-replica.js";
import { checkRangeLayout } from "../../../src/vote/replica/range-layout.js";
import type { ReplicaContext } from "../../../src/vote/replica/replica-context.js";
import {
  accept,
  ask,
  ballot,
  contentOf,
  context as nodeOne,
  files,
  layout as firstLayout,
  openReplica,
  prepare,
  read,
  readContent,
  sibling,
  valueOf,
} from "./fixture.js";

const path = "a";
const partition = partitionOf(files, path);
const never = new AbortController().signal;

/** Node 1's layout and partitions. The test decides when a newer layout arrives. */
class FakeCluster {
  layout: Layout = firstLayout;
  readonly notHeld = new Set<number>();
  readonly #waiting = new Set<() => void>();

  get context(): ReplicaContext {
    return {
      ...nodeOne,
      layout: () => this.layout,
      holds: (number) => !this.notHeld.has(number),
      holdsAll: true,
      isDeleted: () => false,
      wasMember: (node) => node >= 1 && node <= 5,
      newerLayout: (isThere) => new Promise((resolve) => this.#waiting.add(() => resolve(isThere()))),
    };
  }

  /** All partitions change with this layout. */
  follow(number: number): void {
    this.layout = {
      ...this.layout,
      number,
      partitions: this.layout.partitions.map((assignment) => ({ ...assignment, layout: number })),
    };
    this.tellAll();
  }

  /** Ends all waits for a newer layout. */
  tellAll(): void {
    for (const tell of this.#waiting) tell();
    this.#waiting.clear();
  }
}

let cluster: FakeCluster;
let replica: LocalReplica;
let disk: MemoryDisk;

beforeEach(() => {
  cluster = new FakeCluster();
  disk = new MemoryDisk();
  replica = openReplica(disk, { context: cluster.context }).replica;
});

describe("layout checks of votes", () => {
  test("a vote under an older layout is rejected as stale", async () => {
    cluster.follow(2);
    expect(await ask(replica, path, prepare(1))).toEqual({ kind: "stale_layout", layout: 2 });
  });

  test("a vote under a newer layout waits for it, and is decided on the file's state at that time", async () => {
    const early: ReplicaReply[] = [];
    replica.handle({ bucket: files, path, layout: 2 }, prepare(5), (reply) => early.push(reply));
    await ask(replica, path, accept(7));
    expect(early).toEqual([]);
    cluster.follow(2);
    await settle();
    expect(early).toMatchObject([{ kind: "nack", promised: ballot(7) }]);
  });

  test("a vote is refused if its newer layout never arrives", async () => {
    const asked = ask(replica, path, prepare(5), { layout: 2 });
    await settle();
    cluster.tellAll();
    expect(await asked).toMatchObject({ kind: "refused", code: "unavailable" });
  });

  test("a waiting vote is stale if an even newer layout arrives", async () => {
    const asked = ask(replica, path, prepare(5), { layout: 2 });
    cluster.follow(3);
    expect(await asked).toEqual({ kind: "stale_layout", layout: 3 });
  });

  test("the number of waiting votes is limited", async () => {
    const waiting = Array.from({ length: 4096 }, () => ask(replica, path, read, { layout: 2 }));
    expect(await ask(replica, path, read, { layout: 2 })).toMatchObject({ kind: "refused", code: "unavailable" });
    cluster.follow(2);
    expect((await Promise.all(waiting)).every(({ kind }) => kind === "state")).toBe(true);
  });

  test("the content size of waiting votes is limited", async () => {
    const content = new Uint8Array(128 * 1024);
    const answers: ReplicaReply[] = [];
    for (let vote = 1; vote <= 257; vote += 1) {
      const target = { bucket: files, path: `large-${vote}`, layout: 2 };
      replica.handle(target, accept(1, valueOf(1, content)), (reply) => answers.push(reply));
    }
    expect(answers).toMatchObject([{ kind: "refused", code: "unavailable" }]);
    cluster.follow(2);
    await settle();
    expect(answers.filter(({ kind }) => kind === "ok")).toHaveLength(256);
  });

  test("a vote on a partition that is not held is refused, and nothing is written", async () => {
    cluster.notHeld.add(partition);
    const before = disk.commits;
    expect(await ask(replica, path, prepare(1))).toMatchObject({ kind: "refused", code: "unavailable" });
    expect(disk.commits).toBe(before);
  });

  test("a former member's ballot is accepted, but a non-member's is not", async () => {
    expect(
      await ask(replica, path, {
        kind: "accept",
        ballot: ballot(3, 5),
        value: { ...valueOf(3), version: ballot(3, 5) },
      }),
    ).toEqual({
      kind: "ok",
    });
    expect(await ask(replica, path, prepare(9, 6))).toMatchObject({ kind: "refused", code: "permission_denied" });
  });
});

describe("layout checks of listing pages", () => {
  test("a page is served only under the caller's layout", async () => {
    cluster.follow(2);
    await expect(checkRangeLayout(cluster.context, 2)).resolves.toBeUndefined();
    await expect(checkRangeLayout(cluster.context, 1)).rejects.toMatchObject({ code: "precondition_failed" });
  });

  test("a request under a newer layout waits for it", async () => {
    const checking = checkRangeLayout(cluster.context, 2);
    cluster.follow(2);
    await expect(checking).resolves.toBeUndefined();
    const waiting = checkRangeLayout(cluster.context, 3);
    cluster.tellAll();
    await expect(waiting).rejects.toMatchObject({ code: "unavailable" });
  });

  test("no page is served while the node clears a partition on which it must vote", async () => {
    await expect(checkRangeLayout({ ...cluster.context, holdsAll: false }, 1)).rejects.toMatchObject({
      code: "unavailable",
    });
  });
});

describe("dropping partitions", () => {
  const other = "in another partition";
  const promisedOnly = sibling(path);

  beforeEach(async () => {
    await ask(replica, path, accept(3));
    await ask(replica, path, { kind: "commit", ballot: ballot(3) });
    await ask(replica, "b".repeat(3), accept(4));
    await ask(replica, promisedOnly, prepare(9));
    await ask(replica, other, accept(5, valueOf(5, "c".repeat(4000))));
    await replica.partitions.raiseFloors(new Map([[partition, 2]]));
  });

  const drop = (...partitions: readonly number[]) =>
    replica.partitions.drop(new Set(partitions), { signal: never, pause: () => Promise.resolve() });

  test("deletes their records, contents, promises, floors and hints, and keeps the rest", async () => {
    cluster.notHeld.add(partition);
    await drop(partition);
    cluster.notHeld.clear();
    for (const subject of [replica, openReplica(disk.crash(), { context: cluster.context }).replica]) {
      expect(await ask(subject, path, read)).toEqual({
        kind: "state",
        accepted: zeroBallot,
        value: undefined,
        committed: zeroBallot,
        floor: 0,
      });
      expect(contentOf(await ask(subject, other, readContent))).toBe("c".repeat(4000));
    }
    // Earlier promises no longer apply, because the node starts empty.
    expect(await ask(replica, promisedOnly, prepare(1))).toMatchObject({ kind: "state" });
  });

  test("also deletes contents that are stored in the separate table", async () => {
    const large = partitionOf(files, other);
    cluster.notHeld.add(large);
    await drop(large);
    expect(disk.table("contents").count()).toBe(0);
    expect(disk.table("records").count()).toBe(2);
  });

  test("can be aborted, and the next call deletes the rest", async () => {
    cluster.notHeld.add(partition);
    const stop = new AbortController();
    stop.abort();
    await replica.partitions.drop(new Set([partition]), { signal: stop.signal, pause: () => Promise.resolve() });
    expect(disk.table("floors").count()).toBe(1);
    await drop(partition);
    expect(disk.table("floors").count()).toBe(0);
    expect(disk.table("promises").count()).toBe(0);
  });

  test("hides their data even before it is deleted", async () => {
    cluster.notHeld.add(partition);
    const notified: string[] = [];
    for await (const page of replica.scans.scan()) notified.push(...page.map(({ entry }) => entry.path));
    expect(notified).not.toContain(path);
    expect(notified).toContain(other);
    expect(replica.counterHint(files, path)).toBe(0);
  });

  test("a floor copied from other replicas blocks lower ballots for files without a record, even after a restart", async () => {
    await replica.partitions.raiseFloors(
      new Map([
        [partition, 7],
        [partitionOf(files, other), 0],
      ]),
    );
    const unknown = pathOf(partition);
    expect(await ask(replica, unknown, prepare(7))).toMatchObject({ kind: "nack", floor: 7 });
    const again = openReplica(disk.crash(), { context: cluster.context }).replica;
    expect(await ask(again, unknown, prepare(7))).toMatchObject({ kind: "nack", floor: 7 });
    expect(await ask(again, unknown, prepare(8))).toMatchObject({ kind: "state" });
  });

  test("a copied floor is not overwritten by the lower one of an erase that arrived just before it", async () => {
    const erasing = ask(replica, path, { kind: "erase", ballot: ballot(3) });
    await Promise.all([erasing, replica.partitions.raiseFloors(new Map([[partition, 70]]))]);
    const again = openReplica(disk.crash(), { context: cluster.context }).replica;
    expect(await ask(again, pathOf(partition), prepare(70))).toMatchObject({ kind: "nack", floor: 70 });
  });
});

/** A path of the partition that has no record. */
function pathOf(wanted: number): string {
  for (let at = 0; ; at += 1) if (partitionOf(files, `unknown-${at}`) === wanted) return `unknown-${at}`;
}
