import { describe, expect, test } from "@jest/globals";
import { type Ballot, bucketId, type NodeId, nodeId, partitionOf, QuorumError, zeroBallot } from "@quorumfs/core";
import type { PullRecordsRequest, PullRecordsResponse } from "@quorumfs/proto";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import {
  type FileName,
  readWindow,
  type RecordWindowsOptions,
} from "../../../src/maintain/rebalance/record-windows.js";
import { layout } from "../../vote/replica/fixture.js";

const files = bucketId(1);
const never = new AbortController().signal;
const ballot: Ballot = { counter: 1, node: 1, incarnation: 1 };
/** In byte order. */
const pathOf = (at: number) => `file-${String(at).padStart(6, "0")}`;
const partition = partitionOf(files, pathOf(0));

interface Node {
  /** The numbers of the node's files, in order. */
  readonly has: readonly number[];
  readonly floor?: number;
  readonly fails?: boolean;
}

/** Node 1 is the reader. Nodes 1, 2, 3 and so on hold the given files, which all count as one partition. */
class Subject {
  readonly asked: { node: number; after: string }[] = [];
  yields = 0;
  readonly options: RecordWindowsOptions;
  readonly #nodes: readonly Node[];

  constructor(...nodes: readonly Node[]) {
    this.#nodes = nodes;
    const peers: unknown = {
      find: (node: NodeId) => ({
        bulk: { serverStream: (_method: unknown, request: PullRecordsRequest) => this.#serve(node, request) },
      }),
    };
    if (!isPeers(peers)) throw new Error("not peers");
    this.options = {
      self: nodeId(1),
      replica: {
        scans: { survey: (request) => this.#survey(request.after) },
        floorsOf: async () => new Map([[partition, 0]]),
      },
      context: { layout: () => layout },
      peers,
      clock: new VirtualClock(),
      jobs: {
        throttle: { wasBusy: () => false },
        get: () => ({ yieldToClients: async () => void (this.yields += 1) }),
      },
    };
  }

  /** Reads all windows. */
  async readAll() {
    const found = new Map<string, NodeId[]>();
    let windows = 0;
    let window;
    for (;;) {
      const sources = this.#nodes.slice(1).map((_, index) => nodeId(index + 2));
      window = await readWindow(this.options, [{ partition, layout: 1, sources }], window, never);
      windows += 1;
      for (const { path, held } of window.files) {
        if (found.has(path)) throw new Error(`${path} was listed twice`);
        found.set(path, [...held.keys()]);
      }
      if (!window.endsAt) return { found, windows, last: window };
    }
  }

  async *#survey(after: FileName | undefined) {
    this.asked.push({ node: 1, after: after?.path ?? "" });
    const rest = (this.#nodes[0]?.has ?? []).map(pathOf).filter((path) => !after || path > after.path);
    const meta = {
      bucket: files,
      accepted: ballot,
      committed: zeroBallot,
      isTombstone: false,
      size: 1,
      modifiedAtMs: 0,
    };
    yield rest.map((path) => ({ kind: "record" as const, path, ...meta }));
  }

  async *#serve(node: number, { afterPath }: PullRecordsRequest): AsyncGenerator<PullRecordsResponse> {
    this.asked.push({ node, after: afterPath });
    const { has, floor = 0, fails = false } = this.#nodes[node - 1] ?? { has: [] };
    if (fails) throw new QuorumError({ code: "unavailable", message: "connection refused" });
    const rest = has.map(pathOf).filter((path) => path > afterPath);
    for (let at = 0; at < rest.length; at += 1000) {
      const records = rest.slice(at, at + 1000).map((path) => ({
        bucket: 1,
        path,
        accepted: ballot,
        committed: undefined,
        tombstone: false,
        size: 1,
        corrupt: false,
      }));
      yield { records, floors: [], last: false };
    }
    yield { records: [], floors: [{ partition, floor }], last: true };
  }
}

function isPeers(peers: unknown): peers is RecordWindowsOptions["peers"] {
  return typeof peers === "object" && peers !== null && "find" in peers;
}

const range = (from: number, end: number) => Array.from({ length: end - from }, (_, at) => from + at);

describe("windows over the records of several nodes", () => {
  test("returns a single final window if no node has records", async () => {
    const { found, windows } = await new Subject({ has: [] }, { has: [] }).readAll();
    expect({ found: found.size, windows }).toEqual({ found: 0, windows: 1 });
  });

  test("lists each file once with all its holders, however much the nodes differ", async () => {
    const subject = new Subject({ has: [5, 9000] }, { has: range(0, 9500) }, { has: range(4000, 12_000) });
    const { found, windows } = await subject.readAll();
    expect(found.size).toBe(12_000);
    expect(found.get(pathOf(5))).toEqual([1, 2]);
    expect(found.get(pathOf(3999))).toEqual([2]);
    expect([...(found.get(pathOf(9000)) ?? [])].sort()).toEqual([1, 2, 3]);
    expect(found.get(pathOf(11_999))).toEqual([3]);
    expect(windows).toBeGreaterThan(2);
  });

  test("a node with few of the records scans its store once, not once for each window", async () => {
    const subject = new Subject({ has: [] }, { has: range(0, 20_500) }, { has: [7, 19_000], floor: 9 });
    const { found, last } = await subject.readAll();
    const scansOf = (wanted: number) => subject.asked.filter(({ node }) => node === wanted).length;
    expect([1, 2, 3].map(scansOf)).toEqual([1, 5, 1]);
    expect(found.get(pathOf(19_000))?.toSorted()).toEqual([2, 3]);
    expect(last.floors.get(partition)).toBe(9);
  });

  test("gives way to clients while it scans its own store", async () => {
    const subject = new Subject({ has: range(0, 10) });
    await subject.readAll();
    expect(subject.yields).toBe(1);
  });

  test("returns the highest floor in the last window", async () => {
    const { last } = await new Subject({ has: [] }, { has: range(0, 10), floor: 4 }, { has: [], floor: 7 }).readAll();
    expect(last.floors.get(partition)).toBe(7);
  });

  test("reports a node that fails, and still uses the others' answers", async () => {
    const { found, last } = await new Subject({ has: [] }, { has: [1] }, { has: [2], fails: true }).readAll();
    expect([...found.keys()]).toEqual([pathOf(1)]);
    expect([...last.respondents].sort()).toEqual([1, 2]);
    expect([...last.failures.keys()]).toEqual([3]);
  });
});
