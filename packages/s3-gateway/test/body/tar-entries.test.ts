import { Readable } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import { gzipSync } from "node:zlib";
import { expect, test } from "@jest/globals";
import { anyEdit, codeOf, edited, fuzz, overwrite, fragmentsOf, position } from "@quorumfs/test-support/fuzz";
import * as fc from "fast-check";
import { pack } from "tar-stream";
import { tarEntries } from "../../src/body/tar-entries.js";
import { S3Error } from "../../src/s3-error.js";

/** One member of an archive, from Latin-1 texts. Its checksum is right even after the edits. */
function member(type: string, name: string, content = "", { size = content.length, edits = [] } = {}): Buffer {
  const fields = Buffer.alloc(512);
  fields.write(name, "latin1");
  fields.write(size.toString(8), 124);
  fields.write(type, 156);
  fields.write("ustar", 257);
  const header = edited(fields, edits).subarray(0, 512).fill(" ", 148, 156);
  header.write(header.reduce((sum, byte) => sum + byte, 0).toString(8), 148);
  return Buffer.concat([header, Buffer.from(content, "latin1"), Buffer.alloc(-content.length & 511)]);
}

async function read(fragments: readonly Buffer[]) {
  const entries = [];
  for await (const entry of tarEntries(Readable.from(fragments), 2 ** 24))
    entries.push({ ...entry, content: await text(entry.content) });
  return entries;
}

const file = member("0", "a", "content");

test("long names are read in all three formats, wherever the fragments end", async () => {
  const names = [`${"folder/".repeat(20)}ustar`, `${"é".repeat(200)}pax`, "gnu".repeat(50)];
  const archive = pack();
  for (const name of names.slice(0, 2)) archive.entry({ name }, "content");
  archive.finalize();
  const bytes = Buffer.concat([await buffer(archive), member("L", "", `${names[2]}\0`), file]);
  const entries = await read([...bytes].map((byte) => Buffer.of(byte)));
  expect(entries).toMatchObject(names.map((name) => ({ name, kind: "file", content: "content" })));
});

test("a name in Latin-1 is marked, in any header", async () => {
  const archive = [member("0", "bär"), member("x", "", "12 path=bör\n"), file, member("L", "", "bür"), file, file];
  expect((await read(archive)).map(({ isNameUtf8 }) => isNameUtf8)).toEqual([false, false, false, true]);
});

test("a global header is passed over, however many records it has", async () => {
  const [{ records }] = await read([member("g", "", "6 a=b\n".repeat(50_000)), member("x", "", "6 c=d\n"), file]);
  expect([...records]).toEqual([["c", "d"]]);
});

test.each([
  ["a directory with a size", member("5", "a/", "content"), "has a size"],
  ["a record of negative length", member("x", "", "-20 a=bcdefghijklmnopqrstuvwxyz=-20 a=b\n"), "damaged"],
  ["too many records", member("x", "", "6 a=b\n".repeat(257)), "too many"],
  ["a huge header, before it has arrived", member("x", "", "", { size: 2 ** 21 }), "too long"],
  ["a huge file, before it has arrived", member("0", "a", "", { size: 2 ** 30 }), "at most"],
])("%s is refused", async (_, start, reason) => {
  await expect(read([start, file])).rejects.toThrow(reason);
});

const anyMember = fc
  .tuple(
    fc.constantFrom("0", "0", "1", "5", "x", "x", "g", "L", "K"),
    fc.constantFrom("", "12 path=b/c\n", "10 size=3\n6 a=b\n", "18 size=999999999\n"),
    fc.array(anyEdit, { maxLength: 1 }),
    fc.array(overwrite, { maxLength: 2 }),
  )
  .map(([type, content, contentEdits, edits]) =>
    member(type, "a", edited(Buffer.from(content), contentEdits).toString("latin1"), { edits }),
  );

fuzz("an archive is read to its end, or refused", {
  input: fc.record({
    members: fc.array(anyMember, { minLength: 1, maxLength: 4 }),
    isGzipped: fc.boolean(),
    edits: fc.array(anyEdit, { maxLength: 1 }),
    cuts: fc.array(position, { maxLength: 3 }),
  }),
  runs: 1000,
  outcomes: ["read", "InvalidArgument", "EntityTooLarge"],
  run: async ({ members, isGzipped, edits, cuts }) => {
    const bytes = edited(isGzipped ? gzipSync(Buffer.concat(members)) : Buffer.concat(members), edits);
    try {
      for await (const { size, content } of tarEntries(Readable.from(fragmentsOf(bytes, cuts)), 2 ** 24))
        expect(await buffer(content)).toHaveLength(size);
      return "read";
    } catch (thrown) {
      return codeOf(thrown, S3Error);
    }
  },
});
