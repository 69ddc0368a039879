import { expect, test } from "@jest/globals";
import { bucketId } from "@quorumfs/core";
import type { ChunkKey } from "../../../src/store/chunks/chunk-key.js";
import type { ChunkEntry } from "../../../src/store/chunks/chunk.js";
import { chunkWalk, type ScrubWalk } from "../../../src/maintain/scrub/walks.js";

const mebibyte = 1024 * 1024;
const owner = { bucket: bucketId(1), path: "a" };

/** A store with chunks of these sizes; undefined stands for a damaged row. */
function subject(sizes: readonly (number | undefined)[]) {
  const verified: number[] = [];
  let onVerify: () => void = () => undefined;
  const walk = chunkWalk({
    usage: () => ({ chunks: sizes.length, bytes: 77, reclaimableBytes: 0, uploadingBytes: 0 }),
    async *entries(after?: Uint8Array): AsyncGenerator<ChunkEntry, void, undefined> {
      for (let index = (after?.[0] ?? -1) + 1; index < sizes.length; index += 1) {
        const size = sizes[index];
        const content = size === undefined ? undefined : { size, checksum: 0 };
        const key = { owner, upload: new Uint8Array(16), index };
        yield { key, position: Uint8Array.of(index), content, isRetired: false };
      }
    },
    verify: async ({ index }: ChunkKey) => {
      verified.push(index);
      onVerify();
      return "intact";
    },
  });
  return { walk, verified, onVerify: (action: () => void) => (onVerify = action) };
}

async function stepsOf(walk: ScrubWalk, signal = new AbortController().signal): Promise<readonly number[]> {
  const steps: number[] = [];
  for (let after: Uint8Array | undefined = new Uint8Array(0); after && !signal.aborted;) {
    const step: Awaited<ReturnType<ScrubWalk["step"]>> = await walk.step(after, signal);
    steps.push(step.chunks);
    after = step.after;
  }
  return steps;
}

test("verifies every chunk once; small ones share a step, and a large one ends its step", async () => {
  const sizes = [4 * mebibyte, 4 * mebibyte, 1000, 1000, 1000, 4 * mebibyte, 1000];
  const { walk, verified } = subject(sizes);
  expect(await stepsOf(walk)).toEqual([1, 1, 4, 1]);
  expect(verified).toEqual([0, 1, 2, 3, 4, 5, 6]);
});

test("limits the number of tiny chunks per step", async () => {
  const { walk } = subject(Array.from({ length: 70 }, () => 1));
  expect(await stepsOf(walk)).toEqual([32, 32, 6]);
});

test("also verifies a chunk whose index row is damaged", async () => {
  const { walk, verified } = subject([undefined, 5]);
  expect(await stepsOf(walk)).toEqual([2]);
  expect(verified).toEqual([0, 1]);
});

test("stops after the current chunk when aborted", async () => {
  const abort = new AbortController();
  const { walk, verified, onVerify } = subject([1, 1, 1, 1]);
  onVerify(() => abort.abort());
  await stepsOf(walk, abort.signal);
  expect(verified).toEqual([0]);
});

test("takes the total bytes from the store's usage", () => {
  expect(subject([]).walk.bytes()).toBe(77);
});
