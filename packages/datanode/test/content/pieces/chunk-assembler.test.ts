import { afterEach, describe, expect, test } from "@jest/globals";
import { blockBytes, pause, QuorumError } from "@quorumfs/core";
import { crc32c } from "@quorumfs/platform";
import { ChunkAssembler } from "../../../src/content/pieces/chunk-assembler.js";
import { copyAt, PiecePeers } from "../../../src/content/pieces/piece-peers.js";
import { clusterOf, noise } from "../../serve/large-files/fixture.js";
import { contentOf, keyOf, TestStore } from "../../store/chunks/fixture.js";

const bytes = noise(3 * blockBytes, 1);
const other = noise(3 * blockBytes, 2);
const key = keyOf(1, 4);
const { signal } = new AbortController();
const broken = new QuorumError({ code: "corrupt", message: "a block does not match its checksum" });
const gone = new QuorumError({ code: "unavailable", message: "connection refused" });

function messagesOf(content: Uint8Array) {
  const blocks = [0, 1, 2].map((block) => content.subarray(block * blockBytes, (block + 1) * blockBytes));
  const chunkCrc32c = blocks.map((block) => crc32c(block));
  return blocks.map((data, block) => ({ offset: block * blockBytes, data, chunkCrc32c }));
}

let node: TestStore;
afterEach(() => node.store.close());

/** Node 1 among nodes 2 and 3. Like those of release 0.1.0, they answer only StatChunks and ReadChunk. */
async function among(...sources) {
  node = await TestStore.open();
  const { clock, store: chunks } = node;
  const calls = { stats: 0, reads: [] };
  const find = (id: number) => {
    const { has, isGone, afterMs = id, sends = has && messagesOf(has), error } = sources[id - 2];
    const stat = async () => {
      calls.stats += 1;
      await pause(clock, afterMs, signal);
      if (isGone) throw gone;
      return { chunks: [{ size: has?.length ?? 0, crc32c: has ? crc32c(has) : 0 }] };
    };
    const stream = {
      onMessage: (take) => sends.forEach(take),
      onEnd: (end) => end(error),
      write: () => calls.reads.push(id),
      end: () => undefined,
    };
    return { chunks: { stat }, bulk: { duplex: () => stream } };
  };
  const shared = { chunks, store: clusterOf(3), isLocal: (id) => id === 1, clock };
  const assembler = new ChunkAssembler({ ...shared, pieces: new PiecePeers({ ...shared, peers: { find } }) });
  const into = (content) => chunks.begin(key, content, signal);
  /** @returns the error's code, or the checksum of what was stored */
  const restore = async (more = {}) => {
    const outcome = assembler.restore(key, { into, signal, ...more }).then(
      () => chunks.pieces.readable(key)?.checksum,
      ({ code }) => code,
    );
    for (let step = 0; step < 20; step += 1) await clock.advance(50);
    return outcome;
  };
  return { calls, restore };
}

describe("restoring a copy", () => {
  test("reads it from a replica that has it", async () => {
    const { calls, restore } = await among({}, { has: bytes });
    expect(await restore()).toBe(crc32c(bytes));
    expect(calls.reads).toEqual([3]);
  });

  test("takes one call if a source is known", async () => {
    const { calls, restore } = await among({ has: bytes }, { has: bytes });
    expect(await restore({ known: [copyAt(3, contentOf(bytes))] })).toBe(crc32c(bytes));
    expect(calls).toEqual({ stats: 0, reads: [3] });
  });

  const [first, second, third] = messagesOf(bytes);
  describe.each([
    ["fails halfway", { sends: [first], error: broken }],
    ["ends early", { sends: [first, second] }],
    ["skips a block", { sends: [first, third] }],
    ["has a wrong block", { sends: [first, { ...second, data: third.data }, third] }],
    ["has valid blocks of other content", { sends: messagesOf(other) }],
  ])("after a transfer that %s", (_what, fault) => {
    test("goes on with another replica, even a slow one", async () => {
      const { restore } = await among({ has: bytes, ...fault }, { has: bytes, afterMs: 200 });
      expect(await restore()).toBe(crc32c(bytes));
    });

    test("stores nothing and frees its memory if there is no other", async () => {
      const { restore } = await among({ has: bytes, ...fault }, {});
      expect(await restore()).toBe("corrupt");
      expect([node.store.has(key), node.store.incomingBytes]).toEqual([false, 0]);
    });
  });

  test("skips a replica whose copy differs from the expected content", async () => {
    const { calls, restore } = await among({ has: bytes }, { has: other });
    expect(await restore({ expected: contentOf(bytes) })).toBe(crc32c(bytes));
    expect(calls.reads).toEqual([2]);
  });

  test("transfers nothing if the chunk has arrived meanwhile, or the disk is full", async () => {
    const { calls, restore } = await among({ has: bytes }, { has: bytes });
    const full = new QuorumError({ code: "resource_exhausted", message: "the disk is full" });
    expect(await restore({ into: async () => "held" })).toBeUndefined();
    expect(await restore({ into: () => Promise.reject(full) })).toBe("resource_exhausted");
    expect(calls.reads).toEqual([]);
  });

  test.each([
    ["not_found", "no node has it", {}],
    ["unavailable", "a node cannot be reached", { isGone: true }],
  ])("fails as %s if %s", async (code, _why, source) => {
    const { restore } = await among({}, source);
    expect(await restore()).toBe(code);
  });
});
