/** PROTOCOL.md, "Aborting an upload". */
import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { bucketId } from "@quorumfs/core";
import { settle } from "@quorumfs/test-support/fakes";
import type { ChunkKey } from "../../../../src/store/chunks/chunk-key.js";
import { bytesOf, contentOf, keyOf, owner, range, TestStore, uploadId } from "../fixture.js";

const bytes = bytesOf(1, 100);
let node: TestStore;

beforeEach(async () => void (node = await TestStore.open()));
afterEach(() => node.store.close());

async function fromClient(key: ChunkKey): Promise<void> {
  const write = await node.store.begin(key, contentOf(bytes), new AbortController().signal, { fromClient: true });
  if (write === "held") return;
  await write.write(bytes);
  await write.commit();
}

const abort = () => node.store.abortUpload(owner, uploadId(1));
const countForVote = async (count: number) =>
  (await node.store.stat(owner, [range(1, 0, count)], { forVote: true })).filter(Boolean).length;

describe("an abort", () => {
  test("deletes all chunks of the upload at once, also after a restart, and no others", async () => {
    await Promise.all(Array.from({ length: 300 }, (_, index) => fromClient(keyOf(1, index))));
    await fromClient(keyOf(2, 0));
    await node.store.stat(owner, [range(1, 0, 1)], { renew: true });
    node = await node.restart();
    expect(await abort()).toEqual({ freedBytes: 30_000, keptBytes: 0 });
    expect(node.files.places).toHaveLength(1);
    expect(node.store.usage()).toEqual({ chunks: 1, bytes: 100, reclaimableBytes: 0, uploadingBytes: 100 });
    expect(await countForVote(300)).toBe(0);
    expect(await abort()).toEqual({ freedBytes: 0, keptBytes: 0 });
  });

  test.each([
    ["a coordinator has counted", () => countForVote(1)],
    ["another node has asked about", () => node.store.stat(owner, [range(1, 0, 1)], { reliedOn: true })],
    ["another node has also sent", () => node.put(keyOf(1, 0), bytes)],
  ])("keeps a chunk that %s, even after more chunks and a restart", async (_, relyOn) => {
    await fromClient(keyOf(1, 0));
    await relyOn();
    await fromClient(keyOf(1, 1));
    node = await node.restart();
    expect(await abort()).toEqual({ freedBytes: 0, keptBytes: 200 });
  });

  test("keeps a new upload that a coordinator has checked, without an extra commit", async () => {
    await fromClient(keyOf(1, 0));
    const { commits } = node.disk;
    expect(await node.store.stat(owner, [range(1, 0, 1)], { renew: true, forVote: true })).toEqual([contentOf(bytes)]);
    await node.clock.advance(2000);
    expect(node.disk.commits).toBe(commits);
    expect(await abort()).toEqual({ freedBytes: 0, keptBytes: 100 });
  });

  test.each([0, 2000])("keeps a %i ms old chunk that a coordinator checked just before a crash", async (ageMs) => {
    await fromClient(keyOf(1, 0));
    await node.clock.advance(ageMs);
    expect(await countForVote(1)).toBe(1);
    node = await node.restart(node.disk.crash());
    expect(await abort()).toEqual({ freedBytes: 0, keptBytes: 100 });
  });

  test("keeps a chunk that a coordinator checks while its upload is being marked as abortable", async () => {
    await fromClient(keyOf(1, 0));
    node.disk.hold();
    await node.clock.advance(1000);
    const counting = countForVote(1);
    await settle();
    node.disk.release();
    expect(await counting).toBe(1);
    node = await node.restart(node.disk.crash());
    expect(await abort()).toEqual({ freedBytes: 0, keptBytes: 100 });
  });

  test("deletes an upload that no coordinator checked, even after a crash a second later", async () => {
    await fromClient(keyOf(1, 0));
    await node.clock.advance(1000);
    node = await node.restart(node.disk.crash());
    expect(await abort()).toEqual({ freedBytes: 100, keptBytes: 0 });
  });

  test("deletes a chunk whose bytes it has overtaken, and waits only briefly for one that stalls", async () => {
    const begin = (index: number) =>
      node.store.begin(keyOf(1, index), contentOf(bytes), new AbortController().signal, { fromClient: true });
    const [late, stalled] = [await begin(0), await begin(1)];
    if (late === "held" || stalled === "held") throw new Error("the chunks are new");
    const aborting = abort();
    await node.clock.advance(100);
    await late.write(bytes);
    await late.commit();
    await node.clock.advance(3000);
    expect(await aborting).toEqual({ freedBytes: 100, keptBytes: 0 });
    await stalled.discard();
  });

  test("keeps a chunk that came from another node", async () => {
    await node.put(keyOf(1, 0), bytes);
    expect(await abort()).toEqual({ freedBytes: 0, keptBytes: 100 });
  });

  test("keeps chunks that a file references", async () => {
    await fromClient(keyOf(1, 0));
    await node.store.keep(owner, { counter: 1, node: 1, incarnation: 1 }, [range(1, 0, 1)]);
    expect(await abort()).toEqual({ freedBytes: 0, keptBytes: 0 });
    expect(await node.isHere(keyOf(1, 0))).toBe(true);
  });

  test.each([0, 1, 2, 5])(
    "keeps the chunks that a coordinator checks %i event loop turns after the abort began",
    async (turns) => {
      await Promise.all(Array.from({ length: 800 }, (_, index) => fromClient(keyOf(1, index))));
      const aborting = abort();
      for (let turn = 0; turn < turns; turn += 1) await new Promise<void>((resolve) => node.clock.endOfTurn(resolve));
      const counted = await countForVote(800);
      await aborting;
      expect(node.store.usage().chunks).toBe(counted);
    },
  );

  test("keeps the checked chunks of an upload that starts during the coordinator's stat", async () => {
    // A large stat takes several turns.
    const counting = countForVote(60_000);
    await fromClient(keyOf(1, 59_999));
    const counted = await counting;
    await abort();
    expect(node.store.usage().chunks).toBe(counted);
  });
});

test("unfinished uploads are listed in pages, and never outside the prefix, wherever the cursor points", async () => {
  const inFolder = (path: string) => ({ bucket: bucketId(1), path });
  const paths = Array.from({ length: 1001 }, (_, index) => `b/${String(index).padStart(4, "0")}`);
  await Promise.all(["a", ...paths, "c"].map((path) => fromClient(keyOf(1, 0, inFolder(path)))));
  const first = node.store.listUploads(inFolder("b/"), Uint8Array.of(0));
  const second = node.store.listUploads(inFolder("b/"), first.nextAfter);
  expect([...first.uploads, ...second.uploads].map(({ path }) => path)).toEqual(paths);
  expect(second.nextAfter).toHaveLength(0);
  expect(node.store.listUploads(inFolder("b/"), Uint8Array.of(255)).uploads).toEqual([]);
});
