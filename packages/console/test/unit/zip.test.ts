import { randomBytes } from "node:crypto";
import { crc32 } from "node:zlib";
import { expect, test } from "@jest/globals";
import { unzipSync } from "fflate";
import { ZipWriter } from "../../src/files/zip.js";

const modifiedAt = new Date(2026, 1, 3, 4, 5, 6);

/** Lends all fragments in one buffer, which it overwrites as soon as it may. */
function lending(content: Buffer, fragmentBytes: number) {
  const buffer = Buffer.alloc(fragmentBytes);
  return {
    async writeTo(sink) {
      for (let at = 0; at < content.length; at += fragmentBytes) {
        await sink(buffer.subarray(0, content.copy(buffer, 0, at)));
        buffer.fill(0);
      }
    },
  };
}

test.each([1000, 65_536, 100_000])(
  "a slow reader gets each file whole from lent fragments of %i bytes",
  async (bytes) => {
    const files = { "é/large": randomBytes(250_000), small: randomBytes(10), "folder/": Buffer.alloc(0) };
    const fragments: Buffer[] = [];
    const zip = new ZipWriter(async (fragment) => {
      await new Promise(setImmediate);
      fragments.push(Buffer.from(fragment));
    });
    for (const [name, content] of Object.entries(files))
      await zip.add({ name, modifiedAt, size: content.length }, lending(content, bytes));
    await zip.end();
    const whole = Buffer.concat(fragments);
    const unpacked = Object.entries(unzipSync(whole)).map(([name, content]) => [name, crc32(content)]);
    expect(unpacked).toEqual(Object.entries(files).map(([name, content]) => [name, crc32(content)]));
    const header = whole.subarray(whole.readUInt32LE(whole.length - 6));
    expect([header.readUInt32LE(12), header.readUInt32LE(16)]).toEqual([0x5c43_20a3, crc32(files["é/large"])]);
  },
);

test("sizes and offsets from 4 GiB on are in ZIP64 records", async () => {
  const zeros = Buffer.alloc(2 ** 20);
  let [first, last]: Buffer[] = [];
  const zip = new ZipWriter((fragment) => {
    first ??= Buffer.from(fragment.subarray(0, 56));
    last = Buffer.from(fragment.subarray(-301));
  });
  const writeTo = async (sink) => {
    for (let count = 0; count < 4096; count += 1) await sink(zeros);
  };
  await zip.add({ name: "a", modifiedAt, size: 2 ** 32 }, { writeTo });
  await zip.add({ name: "b", modifiedAt, size: 1 }, lending(Buffer.from("!"), 1));
  await zip.end();
  // With the blocks of zeros between these two, Python's zipfile and Info-ZIP's unzip accept this.
  expect([first.toString("base64"), last.toString("base64")]).toEqual([
    "UEsDBC0ACAgIAKMgQ1wAAAAA//////////8BABQAYQEAEAAAAAAAAAAAAAAAAAAAAAAAAP//AAA=",
    "UEsHCI3vAtIKAAUAAQAAAAAAAAABAAAAUEsDBC0ACAgIAKMgQ1wAAAAAAAAAAAAAAAABAAAAYgEBAP7/IVBLBwjT/2ueBgAAAAEAAABQSwECLQMtAAgICACjIENcje8C0v//////////AQAUAAAAAAAAAAAAtIEAAAAAYQEAEAAAAAAAAQAAAAoABQABAAAAUEsBAi0DLQAICAgAoyBDXNP/a54GAAAAAQAAAAEADAAAAAAAAAAAALSB/////2IBAAgAVQAFAAEAAABQSwYGLAAAAAAAAAAtAy0AAAAAAAAAAAACAAAAAAAAAAIAAAAAAAAAfgAAAAAAAACKAAUAAQAAAFBLBgcAAAAACAEFAAEAAAABAAAAUEsFBgAAAAACAAIAfgAAAP////8AAA==",
  ]);
});
