import { expect, jest, test } from "@jest/globals";
import { pause, silentLog } from "@quorumfs/core";
import { settle, VirtualClock } from "@quorumfs/test-support/fakes";
import { Jobs } from "../../../src/jobs/jobs.js";
import { FileTakeover } from "../../../src/maintain/rebalance/file-takeover.js";
import { RecordTakeover } from "../../../src/maintain/rebalance/record-takeover.js";
import { ballot, files, layout as someLayout } from "../../vote/replica/fixture.js";

const [self, source, lost] = [1, 2, 3];
const partitions = someLayout.partitions.map((_, partition) => ({ partition, layout: 1 }));
const records = Array.from({ length: 2000 }, (_, index) => ({
  kind: "record",
  bucket: files,
  path: `file-${1000 + index}`,
  accepted: ballot(1),
  committed: ballot(1),
}));

/** Node 1 takes over from node 2, which lists its files and never answers a read. */
function takeOver({ isSourceBusy = false, isBusy = false, fixedRate = 0, held = [], nodes = [source] }) {
  const layout = { ...someLayout, partitions: partitions.map(() => ({ nodes, joining: [self], layout: 1 })) };
  const quorums = { replicas: nodes.length, read: 1, write: nodes.length };
  const clock = new VirtualClock();
  const counts = { reads: 0, compared: 0, copied: 0 };
  const floors = partitions.map(({ partition }) => ({ partition, floor: 0 }));
  const bulk = {
    async *serverStream() {
      yield { records, busy: isSourceBusy };
      yield { records: [], floors, last: true };
    },
  };
  const buckets = { get: () => ((counts.compared += 1), { id: files, quorums }) };
  const done = new RecordTakeover({
    self,
    clock,
    onFileCopied: () => (counts.copied += 1),
    jobs: new Jobs({ clock, log: silentLog, wasBusy: () => isBusy, fixedRate: () => fixedRate }),
    store: { view: { layout, buckets, quorumsAt: () => [quorums], nameOf: (id) => `DataNode ${id}` } },
    context: { layout: () => layout },
    peers: { find: (node) => (node === lost ? undefined : { bulk }) },
    links: { isLocal: () => false, ask: () => (counts.reads += 1) },
    replica: {
      scans: { survey: () => [held] },
      floorsOf: async () => new Map(),
      partitions: { raiseFloors: async () => undefined },
    },
  }).run(partitions, new AbortController().signal);
  return { clock, counts, done };
}

test.each([
  [32, "nobody is busy", {}],
  [6, "their source is busy", { isSourceBusy: true }],
  [6, "this node is busy", { isBusy: true }],
  [32, "the operator has set a rate", { isSourceBusy: true, fixedRate: 2 ** 30 }],
])("%i files are fetched at once if %s", async (reads, _title, options) => {
  const { counts } = takeOver(options);
  await settle();
  expect(counts.reads).toBe(reads);
});

test.each([
  ["a rebuild keeps the minimum rate", [source, lost], 512],
  ["a planned change gives way", [source], 240],
])("with a busy source that is 25 ms away, %s", async (_title, nodes, filesPerSecond) => {
  const { clock, counts } = takeOver({ isSourceBusy: true, nodes });
  using take = jest.spyOn(FileTakeover.prototype, "take");
  take.mockImplementation(() => pause(clock, 25).then(() => 100));
  await clock.advance(3000);
  expect(counts.copied / 3 / filesPerSecond).toBeCloseTo(1, 1);
});

test("clients are served while files are compared that this node already has", async () => {
  const { clock, counts, done } = takeOver({ held: records });
  const progress = [];
  const serve = () => progress.push(counts.compared) < 1000 && counts.compared < 2000 && clock.endOfTurn(serve);
  serve();
  await clock.advance(1000);
  expect((await done).done).toHaveLength(partitions.length);
  expect(counts).toEqual({ reads: 0, compared: 2000, copied: 0 });
  expect(progress.filter((count) => count > 0 && count < 2000).length).toBeGreaterThan(10);
});
