/** Rules 2 to 6 of PROTOCOL.md, "The change feed", with a scenario that passes with the rule and fails without it. */
import { expect, test } from "@jest/globals";
import { assert, bucketId, type NodeId, nodeId, type Value } from "@quorumfs/core";
import { ChangeLogEntry, Cluster, FeedCursor, ReadChangeLogResponse } from "@quorumfs/proto";
import { ballot, live } from "@quorumfs/test-support/register-values";
import { ClusterView, currentChange, logMerge } from "@quorumfs/test-support/datanode-internals";
import { loadPatched } from "../patched-sources.js";

const folder = "datanode/src/serve/feed";
const real = { ...logMerge, ...currentChange };
type Feed = typeof real;

/** One partition on nodes 1 to 3 of five, R = W = 2, and a reader that last caught up under layout 1. */
function scopeOf({
  number = 1,
  joining = [],
  formerNodes = [],
  gaps = [],
  resizedAt,
}: {
  number?: number;
  joining?: number[];
  formerNodes?: number[];
  gaps?: number[];
  resizedAt?: number;
} = {}) {
  const view = ClusterView.of(
    Cluster.fromPartial({
      replicas: 3,
      nodes: [1, 2, 3, 4, 5].map((id) => ({ id })),
      buckets: [{ id: 1, name: "files", readQuorum: 2, writeQuorum: 2 }],
      layout: { number, replicas: 3, resizedAt, partitions: [{ nodes: [1, 2, 3], joining, layout: number }] },
      formerNodes,
    }),
  );
  const bucket = view.buckets.get(bucketId(1));
  assert(bucket !== undefined, "the bucket was just made");
  return { view, bucket, cursor: FeedCursor.fromPartial({ layout: 1, gaps }) };
}

function pagesOf(
  nodes: readonly number[],
  page: Partial<ReadChangeLogResponse> = {},
): Map<NodeId, ReadChangeLogResponse> {
  return new Map(nodes.map((node) => [nodeId(node), ReadChangeLogResponse.fromPartial(page)]));
}

const isBehind = (feed: Feed, scope: ReturnType<typeof scopeOf>, pages: logMerge.LogPages) =>
  !feed.advanceCursor(scope, pages, () => true).caughtUp;

/** Returns what the feed reports for a file's entries, given the results of a read and of an identity round. */
function report(
  feed: Feed,
  entries: Partial<ChangeLogEntry> | Partial<ChangeLogEntry>[],
  finds: { read?: Value; settle?: Value },
) {
  const { view, bucket } = scopeOf();
  const place = view.place(bucket, "a");
  assert(place !== undefined, "the view has a layout");
  const found = (value?: Value) => value && { value, place, holders: [], acknowledged: [], ballot: undefined };
  const coordinator: Parameters<Feed["currentChange"]>[0] = {
    read: (_request, done) => (done(undefined, found(finds.read)), () => undefined),
    settle: (_request, done) => (done(undefined, found(finds.settle)), () => undefined),
  };
  return feed.currentChange(
    coordinator,
    { bucket, path: "a", deadlineMs: 0 },
    [entries].flat().map((entry) => ChangeLogEntry.fromPartial(entry)),
  );
}

const rules: readonly {
  rule: string;
  without: [file: string, find: string, replace: string];
  holds: (feed: Feed) => boolean | Promise<boolean>;
}[] = [
  {
    rule: "catching up needs the logs of a read quorum",
    without: ["log-merge", ">= quorumsFor(bucket.quorums, group.length).read", ">= 1"],
    holds: (feed) => isBehind(feed, scopeOf(), pagesOf([1, 4, 5])) && !isBehind(feed, scopeOf(), pagesOf([1, 2])),
  },
  {
    rule: "a moving partition needs a read quorum of logs in both groups",
    without: ["log-merge", "hasReadQuorum(joining)", "true"],
    holds: (feed) => isBehind(feed, scopeOf({ number: 2, joining: [1, 4, 5] }), pagesOf([1, 2, 3])),
  },
  {
    rule: "after layouts that the reader has not seen, fewer than W logs may be missing",
    without: ["log-merge", "missingNodes + departedNodes", "departedNodes"],
    holds: (feed) => isBehind(feed, scopeOf({ number: 3 }), pagesOf([1, 2, 3])),
  },
  {
    rule: "after a change of N that the reader has not seen, no log may be missing",
    without: ["log-merge", "view.layout?.resizedAt ?? 0", "0"],
    holds: (feed) => isBehind(feed, scopeOf({ number: 3, resizedAt: 3 }), pagesOf([1, 2, 3, 4])),
  },
  {
    rule: "nodes that have left count as missing",
    without: ["log-merge", "missingNodes + departedNodes", "missingNodes"],
    holds: (feed) => feed.hasLostWrites(scopeOf({ number: 3, formerNodes: [6, 7] }), pagesOf([1, 2, 3, 4, 5])),
  },
  {
    rule: "a log with a gap does not count",
    without: ["log-merge", "!gaps.has(node)", "true"],
    holds: (feed) => isBehind(feed, scopeOf({ gaps: [1] }), pagesOf([1, 2])),
  },
  {
    rule: "gaps accumulate until the reader has caught up",
    without: ["log-merge", "cursor.gaps.includes(node)", "false"],
    holds: (feed) => feed.hasLostWrites(scopeOf({ gaps: [1] }), pagesOf([2], { gap: true })),
  },
  {
    rule: "an undecided vote is settled before the cursor passes it",
    without: ["current-change", "isUndecided(entry, value)", "false"],
    holds: async (feed) => {
      const finds = { read: live({ version: ballot(1) }), settle: live({ version: ballot(2) }) };
      return (await report(feed, { version: 2, held: true }, finds))?.file?.version === 2;
    },
  },
  {
    rule: "a delete is reported after its tombstone has been collected",
    without: ["current-change", "({ deleted }) => deleted", "() => false"],
    holds: async (feed) => (await report(feed, { version: 2, deleted: true }, {}))?.deleted === true,
  },
  {
    rule: "a change of attributes does not hide the write before it",
    without: ["current-change", "entries.every", "entries.some"],
    holds: async (feed) => {
      const read = live({ version: ballot(2) });
      const { modifiedAtMs } = read;
      return !(await report(feed, [{ modifiedAtMs }, { modifiedAtMs, attributesOnly: true }], { read })).attributesOnly;
    },
  },
];

test.each(rules)("$rule", async ({ without: [file, find, replace], holds }) => {
  const entry = `${folder}/${file}.ts`;
  const mutant = (await loadPatched(entry, [{ file: `${folder}/${file}.ts`, find, replace }])) as Partial<Feed>;
  expect(await holds(real)).toBe(true);
  expect(await holds({ ...real, ...mutant })).toBe(false);
});
