import { describe, expect, test } from "@jest/globals";
import { blockBytes } from "@quorumfs/core";
import { crc32c } from "@quorumfs/platform";
import type { StoredPiece } from "../../../src/store/chunks/chunk.js";
import { type ByteRange, checkedBytes } from "../../../src/content/pieces/chunk-blocks.js";
import { noise } from "../../serve/large-files/fixture.js";

const chunk = noise(5 * blockBytes + 1000, 1);

/** A node's response: blocks `from` to `to`, two per message. */
function pieces(from = 0, to = 6): StoredPiece[] {
  const all: StoredPiece[] = [];
  for (let block = from; block < to; block += 2) {
    const offset = block * blockBytes;
    const data = chunk.slice(offset, Math.min(block + 2, to) * blockBytes);
    const checksums = [crc32c(data.subarray(0, blockBytes))];
    if (data.length > blockBytes) checksums.push(crc32c(data.subarray(blockBytes)));
    all.push({ offset, data, checksums });
  }
  return all;
}

async function* streamed(messages: readonly StoredPiece[]): AsyncGenerator<StoredPiece> {
  for (const message of messages) {
    await Promise.resolve();
    yield message;
  }
}

async function read(messages: readonly StoredPiece[], range: ByteRange): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const part of checkedBytes(streamed(messages), range)) parts.push(part);
  return Buffer.concat(parts);
}

const whole = { offset: 0, length: chunk.length };

describe("verifying chunk bytes from a node", () => {
  const ranges: readonly (readonly [string, ByteRange, number, number])[] = [
    ["the whole chunk", whole, 0, 6],
    ["a range within one block", { offset: 100, length: 7 }, 0, 1],
    ["a range across a block boundary", { offset: blockBytes - 1, length: 2 }, 0, 2],
    ["a range that starts at a block boundary", { offset: 2 * blockBytes, length: blockBytes }, 2, 3],
    ["the end of the chunk", { offset: chunk.length - 1, length: 1 }, 5, 6],
  ];
  test.each(ranges)("%s: yields exactly the requested bytes", async (_name, range, from, to) => {
    const { offset, length } = range;
    expect((await read(pieces(from, to), range)).equals(chunk.subarray(offset, offset + length))).toBe(true);
  });

  const changed = (change: (piece: StoredPiece) => StoredPiece) =>
    pieces().map((one, at) => (at === 1 ? change(one) : one));
  const flipped = ({ data, ...rest }: StoredPiece): StoredPiece => {
    const other = Uint8Array.from(data);
    other[blockBytes + 5] = (other[blockBytes + 5] ?? 0) ^ 1;
    return { ...rest, data: other };
  };
  const bad: readonly (readonly [string, readonly StoredPiece[]])[] = [
    ["one flipped bit", changed(flipped)],
    ["a block without its checksum", changed((piece) => ({ ...piece, checksums: piece.checksums.slice(1) }))],
    ["a missing message", pieces().filter((_, at) => at !== 1)],
    ["a truncated stream", pieces(0, 4)],
    ["blocks from the wrong offset", changed((piece) => ({ ...piece, offset: 0 }))],
    ["an empty stream", []],
  ];
  test.each(bad)("%s: fails as corrupt", async (_name, messages) => {
    await expect(read(messages, whole)).rejects.toMatchObject({ code: "corrupt" });
  });

  test("yields the intact data before a bad block", async () => {
    const seen: number[] = [];
    const reading = (async () => {
      for await (const part of checkedBytes(streamed(changed(flipped)), whole)) seen.push(part.length);
    })();
    await expect(reading).rejects.toMatchObject({ code: "corrupt" });
    expect(seen).toEqual([2 * blockBytes]);
  });
});
