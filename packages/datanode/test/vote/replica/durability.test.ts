import { describe, expect, test } from "@jest/globals";
import type { ReplicaReply, ReplicaRequest } from "@quorumfs/core";
import { MemoryDisk, VirtualClock } from "@quorumfs/test-support/fakes";
import type { LocalReplica } from "../../../src/vote/replica/local-replica.js";
import {
  accept,
  ask,
  ballot,
  contentOf,
  files,
  openReplica,
  prepare,
  read,
  readContent,
  scratch,
  sibling,
  tombstoneOf,
  valueOf,
} from "./fixture.js";

/** Votes whose answers are collected in the order in which they come. */
class Ballots {
  readonly replies: [string, ReplicaReply][] = [];
  readonly #replica: LocalReplica;

  constructor(replica: LocalReplica) {
    this.#replica = replica;
  }

  send(label: string, path: string, request: ReplicaRequest, bucket = files): void {
    this.#replica.handle({ bucket, path, layout: 1 }, request, (reply) => this.replies.push([label, reply]));
  }

  get labels(): string[] {
    return this.replies.map(([label]) => label);
  }
}

function start(disk = new MemoryDisk()): {
  disk: MemoryDisk;
  clock: VirtualClock;
  ballots: Ballots;
  subject: ReturnType<typeof openReplica>;
} {
  const clock = new VirtualClock({ manualTurns: true });
  const subject = openReplica(disk, { clock });
  return { disk, clock, ballots: new Ballots(subject.replica), subject };
}

describe("nothing that a crash could undo is exposed", () => {
  const cases: [string, ReplicaRequest][] = [
    ["a read", read],
    ["a read of the content", readContent],
    ["a prepare that is refused", prepare(1)],
    ["an accept that is refused", accept(1)],
    ["a repeated accept", accept(2)],
    ["an erasure at another ballot", { kind: "erase", ballot: ballot(1) }],
  ];

  test.each(cases)("%s waits until a pending accept is durable", async (label, request) => {
    const { disk, clock, ballots } = start();
    disk.hold();
    ballots.send("accept", "a", accept(2));
    ballots.send(label, "a", request);
    clock.endTurns();
    ballots.send(`${label}, later`, "a", request);
    clock.endTurns();
    await clock.quiet();
    expect(ballots.labels).toEqual([]);
    disk.release();
    await clock.quiet();
    expect(ballots.labels).toEqual(["accept", label, `${label}, later`]);
  });

  test("a vote on another file does not wait", async () => {
    const { disk, clock, ballots } = start();
    disk.hold();
    ballots.send("accept", "a", accept(2));
    clock.endTurns();
    ballots.send("read of b", "b", read);
    expect(ballots.labels).toEqual(["read of b"]);
    disk.release();
    await clock.quiet();
  });

  test("a prepare waits for its commit, and its ballot can be promised again after a crash before that", async () => {
    const { disk, clock, ballots } = start();
    disk.hold();
    ballots.send("prepare", "a", prepare(5));
    clock.endTurns();
    await clock.quiet();
    expect(ballots.labels).toEqual([]);
    const after = openReplica(disk.crash());
    expect(await ask(after.replica, "a", prepare(5))).toMatchObject({ kind: "state" });
  });

  test("every acknowledged vote survives a crash", async () => {
    const { disk, clock, ballots } = start();
    ballots.send("accept", "a", accept(1));
    clock.endTurns();
    await clock.quiet();
    disk.hold();
    ballots.send("prepare", "a", prepare(3));
    clock.endTurns();
    ballots.send("accept 3", "a", accept(3));
    clock.endTurns();
    disk.release(1);
    disk.hold();
    await clock.quiet();
    expect(ballots.labels).toEqual(["accept", "prepare"]);
    const { replica } = openReplica(disk.crash());
    expect(contentOf(await ask(replica, "a", readContent))).toBe("content 1");
    expect(await ask(replica, "a", accept(2))).toEqual({ kind: "nack", promised: ballot(3), floor: 0 });
  });

  test("erasing a tombstone raises the ballot floor for other files only once the erase is durable", async () => {
    const { disk, clock, ballots, subject } = start();
    ballots.send("tombstone", "a", accept(9, tombstoneOf(9)));
    clock.endTurns();
    await clock.quiet();
    disk.hold();
    ballots.send("erase", "a", { kind: "erase", ballot: ballot(9) });
    ballots.send("too low", "a", accept(9));
    clock.endTurns();
    const neighbour = sibling("a");
    expect(await ask(subject.replica, neighbour, read)).toMatchObject({ floor: 0 });
    disk.release();
    await clock.quiet();
    expect(ballots.replies.at(-1)).toEqual(["too low", { kind: "nack", promised: expect.anything(), floor: 9 }]);
    expect(await ask(subject.replica, neighbour, read)).toMatchObject({ floor: 9 });
  });

  test("two erasures in one commit leave the higher floor, even after a crash", async () => {
    const { disk, clock, ballots } = start();
    const neighbour = sibling("a");
    ballots.send("tombstone", "a", accept(9, tombstoneOf(9)));
    ballots.send("tombstone", neighbour, accept(3, tombstoneOf(3)));
    clock.endTurns();
    await clock.quiet();
    ballots.send("erase", "a", { kind: "erase", ballot: ballot(9) });
    ballots.send("erase", neighbour, { kind: "erase", ballot: ballot(3) });
    clock.endTurns();
    await clock.quiet();
    ballots.send("read", neighbour, read);
    expect(ballots.replies.at(-1)?.[1]).toMatchObject({ floor: 9 });
    expect(await ask(openReplica(disk.crash()).replica, neighbour, read)).toMatchObject({ floor: 9 });
  });

  test("a file with a pending commit is never evicted from memory", async () => {
    const { disk, clock, ballots, subject } = start();
    disk.hold();
    ballots.send("accept", "a", accept(2));
    clock.endTurns();
    for (let index = 0; index < 20_000; index += 1) subject.replica.counterHint(files, `other-${index}`);
    ballots.send("read", "a", read);
    expect(ballots.labels).toEqual([]);
    disk.release();
    await clock.quiet();
    expect(ballots.labels).toEqual(["accept", "read"]);
  });

  test("a listing page shows nothing before it is durable", async () => {
    const { disk, clock, ballots, subject } = start();
    disk.hold();
    ballots.send("accept", "a", accept(1));
    clock.endTurns();
    let shown = false;
    const page = subject.replica.scans.rangeRead({ bucket: files, prefix: "", after: "", limit: 10 }).then((result) => {
      shown = true;
      return result;
    });
    await clock.quiet();
    expect(shown).toBe(false);
    disk.release();
    expect((await page).entries).toHaveLength(1);
  });
});

describe("group commit", () => {
  test("the votes of one turn share a commit", async () => {
    const { disk, clock, ballots } = start();
    for (let index = 0; index < 50; index += 1) ballots.send("accept", `file-${index}`, accept(1));
    clock.endTurns();
    await clock.quiet();
    expect(disk.commits).toBe(1);
    expect(ballots.replies).toHaveLength(50);
  });

  test("votes that arrive in the next turn join the commit", async () => {
    const { disk, clock, ballots } = start();
    for (const path of ["a", "b"]) {
      ballots.send(path, path, accept(1));
      clock.endTurn();
    }
    clock.endTurn();
    await clock.quiet();
    expect(disk.commits).toBe(1);
    expect(ballots.labels).toEqual(["a", "b"]);
  });

  test("a steady stream of votes delays a commit by at most four turns", async () => {
    const { clock, ballots } = start();
    for (const path of ["a", "b", "c", "d", "e"]) {
      ballots.send(path, path, accept(1));
      clock.endTurn();
    }
    await clock.quiet();
    expect(ballots.labels).toEqual(["a", "b", "c", "d"]);
  });

  test("votes of one file in one turn are decided in their order, and the last one counts", async () => {
    const { disk, clock, ballots } = start();
    ballots.send("prepare", "a", prepare(1));
    ballots.send("accept", "a", accept(1));
    ballots.send("accept again", "a", accept(2, valueOf(2)));
    ballots.send("too late", "a", accept(1));
    clock.endTurns();
    await clock.quiet();
    expect(ballots.replies.map(([, reply]) => reply.kind)).toEqual(["state", "ok", "ok", "nack"]);
    const { replica } = openReplica(disk.crash());
    expect(contentOf(await ask(replica, "a", readContent))).toBe("content 2");
  });

  test("a listener that throws does not affect the others", async () => {
    const { clock, ballots, subject } = start();
    subject.replica.handle({ bucket: files, path: "a", layout: 1 }, accept(1), () => {
      throw new Error("a fault in the listener");
    });
    ballots.send("accept", "b", accept(1));
    clock.endTurns();
    await clock.quiet();
    expect(ballots.replies).toEqual([["accept", { kind: "ok" }]]);
  });
});

describe("buckets with memory durability", () => {
  test("votes are answered and readable without waiting for the disk", () => {
    const { disk, clock, ballots } = start();
    disk.hold();
    ballots.send("accept", "a", accept(1), scratch);
    clock.endTurns();
    ballots.send("read", "a", readContent, scratch);
    expect(ballots.labels).toEqual(["accept", "read"]);
    expect(contentOf(ballots.replies[1]?.[1] ?? { kind: "ok" })).toBe("content 1");
  });

  test("an erasure still waits for the disk", async () => {
    const { disk, clock, ballots } = start();
    ballots.send("accept", "a", accept(1, tombstoneOf(1)), scratch);
    clock.endTurns();
    await clock.quiet();
    disk.hold();
    ballots.send("erase", "a", { kind: "erase", ballot: ballot(1) }, scratch);
    ballots.send("read", "a", read, scratch);
    clock.endTurns();
    await clock.quiet();
    expect(ballots.labels).toEqual(["accept"]);
    disk.release();
    await clock.quiet();
    expect(ballots.labels).toEqual(["accept", "erase", "read"]);
  });

  test("a page requested after the acknowledgement includes the file", async () => {
    const { clock, ballots, subject } = start();
    ballots.send("accept", "a", accept(1), scratch);
    const page = subject.replica.scans.rangeRead({ bucket: scratch, prefix: "", after: "", limit: 10 });
    clock.endTurns();
    expect((await page).entries).toMatchObject([{ kind: "record", path: "a" }]);
  });
});

describe("a disk that fails", () => {
  test("stops all acknowledgements and is reported once", async () => {
    const { disk, clock, ballots, subject } = start();
    disk.hold();
    ballots.send("first", "a", accept(1));
    clock.endTurns();
    ballots.send("second", "b", accept(1));
    clock.endTurns();
    disk.fail("no space left");
    await clock.quiet();
    ballots.send("third", "c", accept(1));
    ballots.send("read", "c", read);
    expect(ballots.replies.map(([label, reply]) => [label, reply.kind])).toEqual([
      ["first", "refused"],
      ["second", "refused"],
      ["third", "refused"],
      ["read", "refused"],
    ]);
    expect(ballots.replies[0]?.[1]).toMatchObject({
      code: "unavailable",
      reason: expect.stringContaining("no space left"),
    });
    expect(subject.failures).toHaveLength(1);
    await expect(
      subject.replica.scans.rangeRead({ bucket: files, prefix: "", after: "", limit: 1 }),
    ).rejects.toMatchObject({
      code: "unavailable",
    });
    await subject.replica.close();
  });
});

describe("close", () => {
  test("waits for accepted votes and refuses new ones", async () => {
    const { disk, clock, ballots, subject } = start();
    disk.hold();
    ballots.send("accept", "a", accept(1));
    clock.endTurns();
    let closed = false;
    const closing = subject.replica.close().then(() => {
      closed = true;
    });
    ballots.send("late", "a", read);
    await clock.quiet();
    expect(closed).toBe(false);
    expect(ballots.replies).toEqual([
      ["late", { kind: "refused", code: "unavailable", reason: "the node is stopping" }],
    ]);
    disk.release();
    await closing;
    expect(ballots.labels).toEqual(["late", "accept"]);
    await subject.replica.close();
  });
});
