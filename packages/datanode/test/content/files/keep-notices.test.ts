import { afterEach, describe, expect, test } from "@jest/globals";
import { type ChunkRange, type NodeId, nodeId, QuorumError, silentLog } from "@quorumfs/core";
import { settle, VirtualClock } from "@quorumfs/test-support/fakes";
import type { FileOwner } from "../../../src/store/chunks/chunk-key.js";
import { KeepNotices } from "../../../src/content/files/keep-notices.js";
import { clusterOf, owner, upload } from "../../serve/large-files/fixture.js";

interface Sent {
  readonly node: NodeId;
  readonly path: string;
  readonly counter: number;
}

/** Sends notices to nodes that accept them only when the test says so. */
class Subject {
  readonly sent: Sent[] = [];
  readonly confirmed: NodeId[] = [];
  readonly clock = new VirtualClock();
  readonly notices: KeepNotices;
  readonly #open: (() => void)[] = [];
  held = false;
  failing: QuorumError | undefined;

  constructor(down: readonly number[] = []) {
    this.notices = new KeepNotices({
      pieces: {
        keepAll: (node, notices) =>
          Promise.all(notices.map(({ owner: { path }, version: { counter } }) => this.#take({ node, path, counter }))),
        confirm: async (node) => void this.confirmed.push(node),
      },
      store: { view: clusterOf(3, down).view },
      clock: this.clock,
      log: silentLog,
    });
  }

  async #take(sent: Sent): Promise<void> {
    if (this.failing) throw this.failing;
    this.sent.push(sent);
    if (this.held) await new Promise<void>((resolve) => this.#open.push(resolve));
  }

  tellFiles(from: number, to: number): void {
    for (let index = from; index < to; index += 1)
      this.notices.notify(first, noticeOf(1, { ...owner, path: `${index}` }));
  }

  release(): void {
    this.held = false;
    for (const open of this.#open.splice(0)) open();
  }
}

const first = nodeId(1);
const ranges: readonly ChunkRange[] = [{ upload: upload(1), first: 0, count: 3 }];
function noticeOf(counter: number, file: FileOwner = owner) {
  return { owner: file, version: { counter, node: 1, incarnation: 1 }, ranges };
}

let subject: Subject;
afterEach(() => subject.notices.close());

describe("KEEP notices", () => {
  test("go to every DataNode, this one included, but not to those that are down", async () => {
    subject = new Subject([2]);
    void subject.notices.notifyAll(noticeOf(5));
    await settle();
    expect(subject.sent.map(({ node }) => node)).toEqual([1, 3]);
  });

  test("are confirmed to the file's replicas only if a holder of every partition has them", async () => {
    subject = new Subject([2]);
    subject.failing = new QuorumError({ code: "unavailable", message: "no answer" });
    expect(await subject.notices.notifyAll(noticeOf(5))).toBe(false);
    await subject.clock.advance(1000);
    expect(subject.confirmed).toEqual([]);
    subject.failing = undefined;
    expect(await subject.notices.notifyAll(noticeOf(6))).toBe(true);
    await subject.clock.advance(1000);
    expect(subject.confirmed.toSorted((a, b) => a - b)).toEqual([1, 3]);
  });

  test("are merged per file while queued, keeping the newest", async () => {
    subject = new Subject();
    subject.held = true;
    subject.tellFiles(0, 4);
    for (const counter of [5, 7, 6]) subject.notices.notify(first, noticeOf(counter));
    subject.release();
    await settle();
    expect(subject.sent.filter(({ path }) => path === owner.path).map(({ counter }) => counter)).toEqual([7]);
    expect(subject.sent).toHaveLength(5);
  });

  test("are sent without delay if files are written one at a time", async () => {
    subject = new Subject();
    for (const counter of [1, 2, 3]) {
      subject.notices.notify(first, noticeOf(counter));
      await settle();
      expect(subject.sent).toHaveLength(counter);
    }
  });

  test("are collected into batches while files are written concurrently", async () => {
    subject = new Subject();
    subject.tellFiles(0, 3);
    await settle();
    subject.tellFiles(3, 8);
    await subject.clock.advance(199);
    expect(subject.sent).toHaveLength(3);
    await subject.clock.advance(1);
    expect(subject.sent).toHaveLength(8);
  });

  test("are collected too when one file follows another quickly", async () => {
    subject = new Subject();
    for (let file = 0; file < 10; file += 1) {
      subject.tellFiles(file, file + 1);
      await subject.clock.advance(10);
    }
    expect(subject.sent).toHaveLength(3);
    await subject.clock.advance(200);
    expect(subject.sent).toHaveLength(10);
  });

  test("are sent from a backlog sixteen at a time, without a pause", async () => {
    subject = new Subject();
    subject.held = true;
    subject.tellFiles(0, 49);
    subject.release();
    subject.held = true;
    await settle();
    expect(subject.sent).toHaveLength(17);
    subject.release();
    await settle();
    expect(subject.sent).toHaveLength(49);
  });

  test("are dropped and counted when the queue is full", async () => {
    subject = new Subject();
    subject.held = true;
    subject.tellFiles(0, 2000);
    expect(subject.notices.dropped).toBe(2000 - 1 - 1024);
    subject.release();
    await settle();
  });

  test("are dropped once the queue holds too many ranges", async () => {
    subject = new Subject();
    subject.held = true;
    const many = Array.from({ length: 40_000 }, () => ({ upload: upload(1), first: 0, count: 1 }));
    for (let index = 0; index < 4; index += 1) {
      subject.notices.notify(first, { ...noticeOf(1, { ...owner, path: `${index}` }), ranges: many });
    }
    expect(subject.notices.dropped).toBe(2);
    subject.release();
    await settle();
    expect(subject.sent).toHaveLength(2);
  });

  test("are dropped and counted if sending fails, without blocking the next one", async () => {
    subject = new Subject();
    subject.failing = new QuorumError({ code: "unavailable", message: "connection refused" });
    subject.notices.notify(first, noticeOf(5));
    await settle();
    expect(subject.notices.dropped).toBe(1);
    subject.failing = undefined;
    subject.notices.notify(first, noticeOf(6));
    await settle();
    expect(subject.sent).toMatchObject([{ counter: 6 }]);
  });

  test("are not sent after close", async () => {
    subject = new Subject();
    subject.notices.close();
    void subject.notices.notifyAll(noticeOf(5));
    await settle();
    expect(subject.sent).toEqual([]);
  });
});
