import { expect, test } from "@jest/globals";
import { type Network, noop } from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";
import type { WriteChunkRequest } from "@quorumfs/proto";
import { BulkPeer } from "../../src/routing/bulk-peer.js";
import { ChunkWrite } from "../../src/transfer/write/stream.js";

const kib = 1024;

/**
 * @returns the sizes of the fragments that are sent, in KiB; what `onProgress` gets; and a way to answer as the replica
 */
function startWrite(options: { isBulk: boolean; lastMebibyteMs: number; chunkKib: number }) {
  const progress: number[] = [];
  const sent: number[] = [];
  let answer: (message: unknown) => void = noop;
  const stream = {
    isBulk: options.isBulk,
    write: ({ part }: WriteChunkRequest) => part?.$case !== "data" || sent.push(part.value.length / kib) > 0,
    onMessage: (listener: typeof answer) => (answer = listener),
    onDrain: noop,
    onEnd: noop,
    end: noop,
  };
  const network = { connect: () => ({ duplex: () => stream }) } as unknown as Network;
  const peer = new BulkPeer({ id: 1, address: "a:1", identity: new Map(), network });
  peer.recordTransfer(kib * kib, options.lastMebibyteMs);
  const bytes = new Uint8Array(options.chunkKib * kib);
  const header = { owner: undefined, upload: new Uint8Array(16), index: 0, size: bytes.length, crc32c: 0 };
  new ChunkWrite({ peer, header, bytes, clock: systemClock(), onProgress: (at) => progress.push(at), onEnd: noop });
  return { sent, progress, answer };
}

/** The fragments that are sent before and after `proceed`. */
function fragmentsSent(options: Parameters<typeof startWrite>[0]) {
  const { sent, answer } = startWrite(options);
  const before = sent.splice(0);
  answer({ step: { $case: "proceed", value: {} } });
  return { before, after: sent };
}

test.each([
  ["gRPC gets small fragments after proceed", false, 10, 300, { before: [], after: [256, 44] }],
  ["a fast bulk connection gets large fragments", true, 10, 1500, { before: [], after: [1024, 476] }],
  ["a slow bulk connection gets small fragments", true, 8000, 300, { before: [], after: [256, 44] }],
  ["a chunk of one fragment does not wait for proceed", true, 10, 300, { before: [300], after: [] }],
])("%s", (_name, isBulk, lastMebibyteMs, chunkKib, expected) => {
  expect(fragmentsSent({ isBulk, lastMebibyteMs, chunkKib })).toEqual(expected);
});

test("a replica's reports count as progress after the stream has taken the whole chunk", () => {
  const { progress, answer } = startWrite({ isBulk: true, lastMebibyteMs: 10, chunkKib: 300 });
  for (const received of [100 * kib, 200 * kib]) answer({ step: undefined, received });
  expect(progress).toEqual([400 * kib, 500 * kib]);
});
