/** Short scripted scenarios for single components of a DataNode. Each returns true if a guarantee was broken. */
import { settle } from "@quorumfs/test-support/fakes";
import { buildPieces, PieceDelivery, Reconciler } from "@quorumfs/test-support/datanode-internals";
import { bytesOf, contentOf, keyOf, never, owner, range, TestStore } from "@quorumfs/test-support/datanode-fixtures";

const bytes = bytesOf(1, 2000);
const { checksum } = contentOf(bytes);
const whole = { bytes, checksum, blocks: [checksum] };
const shard = { data: 2, parity: 1, number: 0 };
const key = { ...keyOf(1, 0), shard };
const version = { counter: 1, node: 1, incarnation: 1 };

async function storeShard({ store }: TestStore): Promise<void> {
  const [piece] = buildPieces(whole, [shard]);
  const write = await store.begin(key, piece.content, never);
  await write.write(piece.bytes);
  await write.commit();
}

/** A node has missed that the file was replaced by upload 2. */
async function spreadsReplacedChunk(): Promise<boolean> {
  let isSent = false;
  const content = {
    neededChunks: { read: async () => ({ value: { version }, ranges: [range(2, 0, 1)] }) },
    assembler: { whole: async () => whole },
    pieces: { write: async () => (isSent = true), keepAll: async () => undefined },
    ownerWalks: { check: async () => undefined },
  };
  const view = { buckets: new Map([[owner.bucket, {}]]), isAnyVersionAtRisk: () => false };
  const jobs = { get: () => ({ spend: async () => undefined }) };
  const parts = { self: { id: 1 }, store: { view }, chunks: { room: {} }, ...content, jobs, clock: { nowMs: () => 0 } };
  const finding = {
    task: { chunk: keyOf(1, 0) },
    view,
    step: { send: [{ node: 2, shard }], target: [] },
    local: [],
    reported: [],
  };
  await new PieceDelivery(parts).deliver(owner, [finding], never);
  return isSent;
}

/** Fails only if a mutant has broken the codec. */
async function buildsParity(): Promise<boolean> {
  try {
    return buildPieces(whole, [{ ...shard, number: 2 }]).length === 1;
  } catch {
    return false;
  }
}

/** The disk acknowledges a write, and returns zeros. */
async function confirmsUnreadableShard(): Promise<boolean> {
  const node = await TestStore.open({ hasStore: () => true });
  node.files.read = async (_place, _offset, target) => target.fill(0).length;
  await storeShard(node).catch(() => undefined);
  const { pieces } = await node.store.pieces.find([keyOf(1, 0)], () => 1);
  await node.store.close();
  return pieces[0].length > 0;
}

/** A drop has passed its revision check but is not committed yet, and the node is queried under the next revision. */
async function confirmsDroppedShard(): Promise<boolean> {
  const node = await TestStore.open({ hasStore: () => true });
  await storeShard(node);
  await node.store.keep(owner, version, [range(1, 0, 1)]);
  const commit = node.disk.commit.bind(node.disk);
  let finish;
  node.disk.commit = (writes) => new Promise((resolve) => (finish = () => resolve(commit(writes))));
  const dropped = node.store.pieces.drop([key], () => true);
  await settle();
  const found = node.store.pieces.find([keyOf(1, 0)], () => 2);
  finish();
  await dropped;
  const { pieces } = await found;
  await node.store.close();
  return pieces[0].length > 0;
}

/** Node 1 is no replica any more, and node 2 has confirmed its copy. Only a conflict on node 1 names the chunk. */
async function dropsChunkOfConflict({ isConflictKnown }: { readonly isConflictKnown: boolean }): Promise<boolean> {
  const node = await TestStore.open({ belongsHere: () => false });
  await node.put(keyOf(1, 0), bytes);
  const layout = { partitions: [{ nodes: [2], joining: [] }] };
  const view = { revision: 1, layout, shardTables: [], buckets: new Map(), nodes: new Map() };
  const pieces = [{ node: 2, chunk: 0, size: bytes.length, crc32c: checksum, kept: true }];
  const review = new Reconciler({
    self: { id: 1 },
    store: { view },
    chunks: node.store,
    pieces: { find: async () => ({ pieces, revision: 1 }) },
    jobs: { get: () => ({ worker: () => undefined }) },
    clock: node.clock,
    conflicts: { has: () => isConflictKnown },
    hasRecordsToCheck: () => !isConflictKnown,
  });
  await review.advance([{ chunk: keyOf(1, 0), state: { causes: new Set() } }], never);
  await node.store.close();
  return !node.store.has(keyOf(1, 0));
}

export const scripts = {
  dropsChunkOfConflict: () => dropsChunkOfConflict({ isConflictKnown: true }),
  dropsBeforeConflictIsKnown: () => dropsChunkOfConflict({ isConflictKnown: false }),
  spreadsReplacedChunk,
  buildsParity,
  confirmsUnreadableShard,
  confirmsDroppedShard,
};
