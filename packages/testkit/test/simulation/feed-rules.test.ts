/** Rules 2 to 6 and 10 to 13 of PROTOCOL.md, "The change feed". Each scenario fails without its rule. */
import { expect, test } from "@jest/globals";
import { assert, bucketId, type NodeId, nodeId, type Value, withBlock } from "@quorumfs/core";
import { ChangeLogEntry, Cluster, FeedCursor, ReadChangeLogResponse } from "@quorumfs/proto";
import { ballot, live } from "@quorumfs/test-support/register-values";
import { ClusterView, currentChange, everyVersion, logMerge } from "@quorumfs/test-support/datanode-internals";
import { loadPatched } from "../patched-sources.js";

const folder = "datanode/src/serve/feed";
const real = { ...logMerge, ...currentChange, ...everyVersion };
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
async function report(
  feed: Feed,
  entries: Partial<ChangeLogEntry> | Partial<ChangeLogEntry>[],
  finds: { read?: Value; settle?: Value },
) {
  const { view, bucket } = scopeOf();
  const placement = view.placement(bucket, "a");
  assert(placement !== undefined, "the view has a layout");
  const found = (value?: Value) => value && { value, placement, holders: [], acknowledged: [], ballot: undefined };
  const coordinator: Parameters<Feed["settledValue"]>[0] = {
    read: (_request, done) => (done(undefined, found(finds.read)), () => undefined),
    settle: (_request, done) => (done(undefined, found(finds.settle)), () => undefined),
  };
  const logged = [entries].flat().map((entry) => ChangeLogEntry.fromPartial(entry));
  const value = await feed.settledValue(coordinator, { bucket, path: "a", deadlineMs: 0 }, logged);
  return feed.currentChange("a", value, logged);
}

/** A page with these versions of one file, each at the position of its number. */
function pageOf(versions: readonly number[], more = false) {
  const entries = versions.map((version) => ChangeLogEntry.fromPartial({ path: "a", version, position: version }));
  return { entries, more, through: versions.at(-1) };
}

/** Returns the versions that the feed reports for the logged ones, if the file has the versions 1, 3 and 5. */
async function versionsReported(feed: Feed, logged: readonly number[]): Promise<string> {
  const versionOf = (id: number) => live({ version: ballot(id), attributes: withBlock([], { id, revision: id }) });
  const [head, { entries }] = [versionOf(5), pageOf(logged)];
  const file = { path: "a", entries, head, current: feed.currentChange("a", head, entries) };
  const changes = await feed.loggedVersions(file, async (_head, id) =>
    id === 1 || id === 3 ? versionOf(id) : undefined,
  );
  return changes.map((change) => change.file?.version).join();
}

const versionsIn = (entries: readonly ChangeLogEntry[] = []) => entries.map(({ version }) => version).join();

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
  {
    rule: "every logged version that exists is reported, oldest first",
    without: ["every-version", ".sort((a, b) => a - b)", ""],
    holds: async (feed) => (await versionsReported(feed, [3, 5, 2, 1])) === "1,3,5",
  },
  {
    rule: "the head is not reported before it is logged",
    without: ["every-version", "isHeadLogged ?", "true ?"],
    holds: async (feed) => (await versionsReported(feed, [1])) === "1",
  },
  {
    rule: "the log of a node that has missed votes does not run ahead",
    without: ["every-version", "entry.position > horizon", "false"],
    holds: (feed) => {
      const pages = new Map([...pagesOf([1], pageOf([1, 9])), ...pagesOf([2], pageOf([1, 2], true))]);
      return versionsIn(feed.cutPages(pages, scopeOf().cursor).get(nodeId(1))?.entries) === "1";
    },
  },
  {
    rule: "an earlier version in the next page of another log is not reported after its successor",
    without: ["every-version", "isEarlier &&", "false &&"],
    holds: (feed) =>
      versionsIn(feed.entriesByPath(pagesOf([1], pageOf([3])), pagesOf([2], pageOf([2, 3, 4]))).get("a")) === "3,2",
  },
];

test.each(rules)("$rule", async ({ without: [file, find, replace], holds }) => {
  const entry = `${folder}/${file}.ts`;
  const mutant = (await loadPatched(entry, [{ file: `${folder}/${file}.ts`, find, replace }])) as Partial<Feed>;
  expect(await holds(real)).toBe(true);
  expect(await holds({ ...real, ...mutant })).toBe(false);
});
