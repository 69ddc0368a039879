import { describe, expect, it } from "@jest/globals";
import { ContentReader } from "../../src/transfer/write/content.js";
import { readHead } from "../../src/transfer/write/put.js";
import { Lifetime } from "../../src/transfer/lifetime.js";

describe("reading the head of the content", () => {
  it("copies pieces from a source that reuses its memory", async () => {
    const memory = Buffer.alloc(10);
    async function* source(): AsyncGenerator<Uint8Array> {
      for (let value = 1; value <= 3; value += 1) yield memory.fill(value);
    }
    const { pieces, ended } = await readHead(new ContentReader("files/x", source()), new Lifetime());
    expect(ended).toBe(true);
    expect(pieces.map(([first]) => first)).toEqual([1, 2, 3]);
  });

  it("bytes in memory are not copied", async () => {
    const bytes = new Uint8Array(1000);
    const { pieces } = await readHead(new ContentReader("files/x", bytes), new Lifetime());
    expect(pieces[0]).toBe(bytes);
  });
});
