import { describe, expect, it } from "@jest/globals";
import { chunkBytesMax, firstPageIndex } from "@quorumfs/core";
import { ContentReader } from "../../src/transfer/write/content.js";

describe("content", () => {
  it("releases a source exactly once when it is no longer needed", async () => {
    let returned = 0;
    const source = {
      [Symbol.asyncIterator]: () => ({
        next: async () => ({ done: false, value: new Uint8Array(1) }),
        return: async () => {
          returned += 1;
          throw new Error("the source failed to close");
        },
      }),
    } as unknown as AsyncIterable<Uint8Array>;
    const reader = new ContentReader("files/x", source);
    await reader.next();
    reader.close();
    reader.close();
    expect(await reader.next()).toBeUndefined();
    expect(returned).toBe(1);
  });

  it("the chunk indices of manifest pages lie above those of the largest file's content", () => {
    expect(firstPageIndex).toBeGreaterThan((5 * 1024 ** 4) / chunkBytesMax);
  });
});
