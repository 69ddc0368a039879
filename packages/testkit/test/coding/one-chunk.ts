/**
 * Simulates four nodes that run the DataNode's coding decisions on one chunk, while its scheme and holders keep
 * changing. A seed orders every query, answer, write and commit, and decides when each node learns of a new revision.
 */
import { setImmediate } from "node:timers/promises";
import { includesPiece, noop } from "@quorumfs/core";
import { Reconciler, reportOf, targetsOf } from "@quorumfs/test-support/datanode-internals";
import { Prng } from "../../src/simulation/prng.js";

const nodeIds = [1, 2, 3, 4];
const size = 1024 * 1024;
const chunk = { owner: { bucket: 1, path: "a" }, upload: new Uint8Array(16), index: 0 };
const schemes = [null, null, { data: 2, parity: 1 }, { data: 1, parity: 1 }];
const clock = { nowMs: () => 0, wallMs: () => 0 };
const rightChecksum = 7;
const wrongChecksum = 8;

function viewOf(revision, replicas, scheme, holders) {
  return {
    revision,
    layout: { partitions: [{ nodes: replicas, joining: [] }] },
    shardTables: scheme ? [{ scheme, nodes: holders.slice(0, scheme.data + scheme.parity), crowded: false }] : [],
    buckets: new Map([[1, { store: { scheme: scheme ?? undefined, afterMs: 0, classes: [] } }]]),
    nodes: new Map(nodeIds.map((id) => [id, { state: "up" }])),
  };
}

/** @returns how many pieces were dropped, and whether that ever left the chunk with no complete target */
export async function playOneChunk(seed: number) {
  const random = new Prng(seed);
  const shuffled = () =>
    nodeIds
      .map((id) => [random.fraction(), id])
      .sort(([a], [b]) => a - b)
      .map(([, id]) => id);
  const views = [viewOf(0, [1, 2, 3], undefined, [])];
  const stores = new Map(nodeIds.map((id) => [id, { view: views[0] }]));
  let pieces = [1, 2, 3].map((node) => ({ node, checksum: rightChecksum, isKept: true }));
  // A former replica may hold different bytes, from a client that reused an upload id.
  if (random.chance(0.2)) pieces.push({ node: 4, checksum: wrongChecksum, isKept: true });
  const pendingSteps: { readonly resume: () => void; readonly chance: number }[] = [];
  const step = (chance = 0.8) => new Promise<void>((resume) => pendingSteps.push({ resume, chance }));
  let drops = 0;

  const piecesAt = (id) =>
    pieces
      .filter(({ node }) => node === id)
      .map(({ shard, checksum, isKept }) => ({ key: { ...chunk, shard }, content: { size, checksum }, isKept }));

  function reviewOf(id) {
    const store = stores.get(id);
    const local = {
      find: async () => ({ pieces: [piecesAt(id)], revision: store.view.revision }),
      drop: async (keys, isAllowed) => {
        // This is the worst moment to change the target again, because both the old and the new one are complete.
        if (store.view === views.at(-1) && random.chance(0.5)) views.push({ ...views.at(-2), revision: views.length });
        await step(random.pick([0.8, 0.05]));
        if (!isAllowed()) return;
        const dropped = keys.map(({ shard }) => ({ node: id, shard }));
        pieces = pieces.filter((piece) => !includesPiece(dropped, piece));
        drops += 1;
      },
    };
    const find = async (node) => {
      await step();
      const reportedPieces = piecesAt(node).flatMap((piece) =>
        reportOf(piece, 0).map((report) => ({ ...report, node })),
      );
      const { revision } = stores.get(node).view;
      await step();
      return { pieces: reportedPieces, revision };
    };
    const deliver = async (_owner, findings) => {
      for (const { step: next, content } of findings) {
        for (const location of next.send) {
          await step();
          if (!includesPiece(pieces, location)) pieces.push({ ...location, checksum: content.checksum, isKept: false });
          await step();
          for (const piece of random.chance(0.9) ? pieces : []) if (piece.node === location.node) piece.isKept = true;
        }
      }
    };
    // A copy that is handed over can no longer be aborted.
    const send = async ({ content }, locations) => {
      for (const location of locations) {
        await step();
        const piece = pieces.find((each) => includesPiece([each], location));
        if (piece && piece.checksum !== content.checksum) throw new Error("a different chunk is already stored");
        if (piece) piece.isKept = true;
        else pieces.push({ ...location, checksum: content.checksum, isKept: true });
      }
    };
    const reconciler = new Reconciler({
      self: { id },
      store,
      chunks: { room: {}, pieces: local, has: () => false, owed: { onOwed: noop } },
      pieces: { find },
      clock,
      conflicts: { has: () => false },
      hasRecordsToCheck: () => false,
      jobs: { get: () => ({ worker: noop, fail: noop }) },
    });
    return Object.assign(reconciler, { delivery: { deliver, send }, fetch: { fetch: async () => [] } });
  }

  async function work(id) {
    const review = reviewOf(id);
    for (;;) {
      await step();
      await review.advance([{ chunk, state: { causes: new Set() } }], undefined);
    }
  }

  const isSafe = () => {
    const intactPieces = pieces.filter(({ checksum }) => checksum === rightChecksum);
    return views.some((view) => {
      const { copies, shards = copies } = targetsOf(view, chunk, size);
      return [copies, shards].some((target) => target.every((location) => includesPiece(intactPieces, location)));
    });
  };

  for (const id of nodeIds) void work(id);
  const viewUpdateChances = new Map(nodeIds.map((id) => [id, random.pick([0.5, 0.5, 0.03])]));
  for (let turn = 0; turn < 200; turn += 1) {
    if (turn % 50 === 0) views.push(viewOf(views.length, shuffled().slice(1), random.pick(schemes), shuffled()));
    for (const [id, chance] of viewUpdateChances) if (random.chance(chance)) stores.get(id).view = views.at(-1);
    // A copy that no known version references may be removed by an abort.
    if (random.chance(0.02)) pieces = pieces.filter(({ isKept }) => isKept);
    const dueSteps = pendingSteps.filter(({ chance }) => random.chance(chance));
    for (const action of dueSteps) pendingSteps.splice(pendingSteps.indexOf(action), 1)[0].resume();
    await setImmediate();
    if (!isSafe()) return { drops, isLost: true };
  }
  return { drops, isLost: false };
}
