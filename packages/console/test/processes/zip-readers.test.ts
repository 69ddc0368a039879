/** Other people's programs read our ZIP files: Java from the start, as a stream, and unzip from their end. */
import { execFileSync, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, open, readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { iteratedSource, streamSink } from "@quorumfs/platform";
import { describeWith, testWith } from "@quorumfs/test-support/needs";
import { soakTest } from "@quorumfs/test-support/suite";
import { ZipWriter } from "../../src/files/zip.js";

const modifiedAt = new Date();
const env = { ...process.env, LC_ALL: "C.UTF-8" };
/** The sizes lie around the end of a block. */
const files = Object.fromEntries(
  [0, 1, 65_534, 65_535, 65_536, 131_070, 700_000].map((size) => [`é ${size}`, randomBytes(size)]),
);

let home, archive: string;

beforeAll(async () => {
  home = await temporaryDirectory("quorumfs-zip-");
  archive = join(home.path, "all.zip");
  await using output = await open(archive, "w");
  const zip = new ZipWriter((fragment) => output.appendFile(fragment));
  for (const [name, content] of Object.entries({ "empty/": Buffer.alloc(0), ...files }))
    await zip.add({ name, modifiedAt, size: content.length }, iteratedSource([content]));
  await zip.end();
});

afterAll(() => home.remove());

async function expectUnpacked(unpack: (cwd: string) => unknown): Promise<void> {
  const folder = await mkdtemp(join(home.path, "unpacked-"));
  await unpack(folder);
  expect((await readdir(folder)).sort()).toEqual(["empty", ...Object.keys(files)].sort());
  expect(await readdir(join(folder, "empty"))).toEqual([]);
  for (const [name, content] of Object.entries(files))
    expect([name, content.equals(await readFile(join(folder, name)))]).toEqual([name, true]);
}

testWith("unzip")("Info-ZIP's unzip unpacks each file whole", () =>
  expectUnpacked((cwd) => execFileSync("unzip", [archive], { cwd, env })),
);

// jar reads its standard input with a ZipInputStream, which checks each entry's sizes and CRC.
describeWith("jar")("Java's ZipInputStream", () => {
  test("unpacks each file whole", () =>
    expectUnpacked(async (cwd) => execFileSync("jar", ["x"], { cwd, env, input: await readFile(archive) })));

  // With the headers of its blocks, the first size just fits into 32 bits, and the second does not.
  soakTest.each([2 ** 32 - 327_666, 2 ** 32 - 327_665])("reads past a file of %i bytes", async (size) => {
    const jar = spawn("jar", ["t"], { env, stdio: ["pipe", "pipe", "inherit"] });
    const [listed, exit] = [text(jar.stdout), once(jar, "exit")];
    const zip = new ZipWriter(streamSink(jar.stdin));
    const zeros = Buffer.alloc(2 ** 20);
    const fragments = Array.from({ length: 4096 }, (_, at) => zeros.subarray(0, size - at * zeros.length));
    await zip.add({ name: "large", modifiedAt, size }, iteratedSource(fragments));
    await zip.add({ name: "next", modifiedAt, size: 1 }, iteratedSource([Buffer.from("!")]));
    await zip.end();
    jar.stdin.end();
    expect([await listed, await exit]).toEqual(["large\nnext\n", [0, null]]);
  });
});
