import { Readable } from "node:stream";
import { expect, test } from "@jest/globals";
import { readSecret } from "../../src/adapters/read-text.js";

async function read(text: string, encoding: BufferEncoding = "utf8") {
  const warnings = [];
  const input = () => Readable.from([Buffer.from(text, encoding)]);
  return { secret: await readSecret("-", { input, writeError: (line) => warnings.push(line) }), warnings };
}

test.each([
  ["a secret\n\n", "utf8"],
  ["\na secret", "utf8"],
  ["\uFEFFa secret\r\n \r\n", "utf8"],
  ["\uFEFFa secret\r\n", "utf16le"],
])("a secret can be saved as %j in %s", async (text, encoding) => {
  expect(await read(text, encoding)).toEqual({ secret: "a secret", warnings: [] });
});

test("a blank after a secret stays part of it, with a warning", async () => {
  expect(await read("a secret \n")).toEqual({ secret: "a secret ", warnings: [expect.stringContaining("blank")] });
});

test.each(["\n", "one\ntwo\n"])("%j is no secret", async (text) => {
  await expect(read(text)).rejects.toThrow("on one line");
});
