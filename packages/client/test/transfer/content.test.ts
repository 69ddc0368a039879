import { PassThrough } from "node:stream";
import { describe, expect, it } from "@jest/globals";
import { chunkBytesMax, firstPageIndex, inlineBytesMax, noop, QuorumError } from "@quorumfs/core";
import type { ByteSink } from "../../src/index.js";
import { Lifetime } from "../../src/transfer/lifetime.js";
import { Content } from "../../src/transfer/write/content.js";

const cancelled = new QuorumError({ code: "cancelled", message: "cancelled" });
const byte = new Uint8Array(1);

function contentOf(source: ConstructorParameters<typeof Content>[1], lifetime = new Lifetime()): Content {
  return new Content("files/x", source, { lifetime });
}

describe("content", () => {
  it("releases a silent source exactly once when the transfer ends", async () => {
    let returned = 0;
    const source = {
      [Symbol.asyncIterator]: () => ({
        next: () => new Promise<never>(noop),
        return: async () => {
          returned += 1;
          throw new Error("the source failed to close");
        },
      }),
    };
    const lifetime = new Lifetime();
    const writing = contentOf(source, lifetime).writeTo(noop);
    lifetime.end(cancelled);
    await expect(writing).rejects.toBe(cancelled);
    expect(returned).toBe(1);
  });

  it("catches the error of a Node stream that fails before it is read", async () => {
    const [stream, cause] = [new PassThrough(), new Error("no such file")];
    const content = contentOf(stream);
    expect(stream.listenerCount("error")).toBe(1);
    stream.destroy(cause);
    await expect(content.writeTo(noop)).rejects.toMatchObject({ cause });
  });

  it("starts again after it has proved too large for a record, even if the source reuses its memory", async () => {
    const memory = Buffer.alloc(inlineBytesMax / 2);
    function* source(): Generator<Uint8Array> {
      for (let value = 1; value <= 4; value += 1) yield memory.fill(value);
    }
    const content = contentOf(source());
    expect(await content.readIfSmall()).toBeUndefined();
    const seen: unknown[] = [];
    expect(await content.writeTo(([first]) => void seen.push(first))).toBe(true);
    expect(seen).toEqual([1, 2, 3, 4]);
  });

  it("stops a source that is waiting for the next sink when the transfer ends", async () => {
    let pushing: unknown;
    const lifetime = new Lifetime();
    const content = contentOf({ writeTo: async (sink) => await (pushing = sink(byte)) }, lifetime);
    expect(await content.writeTo(noop, 0)).toBe(false);
    lifetime.end(cancelled);
    await expect(pushing).rejects.toBe(cancelled);
  });

  it.each([
    ["pushes again", async (sink: ByteSink) => void [sink(byte), sink(byte)]],
    ["ends", async (sink: ByteSink) => void sink(byte)],
  ])("refuses a source that %s while the sink is busy", async (_, writeTo) => {
    const writing = contentOf({ writeTo }).writeTo(() => new Promise(noop));
    await expect(writing).rejects.toMatchObject({ code: "invalid_argument" });
  });

  it("fails even if the source ignores the error of the sink", async () => {
    const content = contentOf({ writeTo: async (sink) => await sink(byte)?.catch(noop) });
    await expect(content.writeTo(() => Promise.reject(cancelled))).rejects.toBe(cancelled);
  });

  it("the chunk indices of manifest pages lie above those of the largest file's content", () => {
    expect(firstPageIndex).toBeGreaterThan((5 * 1024 ** 4) / chunkBytesMax);
  });
});
