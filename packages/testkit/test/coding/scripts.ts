/** Short scripted scenarios for single components of a DataNode. Each returns true if a guarantee was broken. */
import { PieceDelivery } from "../../../datanode/src/maintain/coding/piece-delivery.js";
import { buildPieces } from "../../../datanode/src/serve/coding/build-pieces.js";
import {
  bytesOf,
  contentOf,
  keyOf,
  never,
  owner,
  range,
  TestStore,
} from "../../../datanode/test/store/chunks/fixture.js";
import { settle } from "../../../platform/test/virtual-clock.js";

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
  const large = {
    needed: { read: async () => ({ value: { version }, ranges: [range(2, 0, 1)] }) },
    assembler: { whole: async () => whole },
    pieces: { write: async () => (isSent = true) },
    peers: { keep: async () => undefined },
    ownerWalks: { owners: async () => undefined },
  };
  const delivery = new PieceDelivery({
    self: { id: 1 },
    large,
    clock: { nowMs: () => 0 },
    onDelivered: () => undefined,
  });
  const view = { buckets: new Map([[owner.bucket, {}]]) };
  const step = { send: [{ node: 2, shard }] };
  await delivery.deliver([{ task: { chunk: keyOf(1, 0) }, view, step, reported: [], content: {} }], never);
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

export const scripts = { spreadsReplacedChunk, buildsParity, confirmsUnreadableShard, confirmsDroppedShard };
