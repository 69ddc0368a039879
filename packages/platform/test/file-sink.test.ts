import { randomBytes } from "node:crypto";
import { readFileSync, statfsSync } from "node:fs";
import { mkdtemp, open, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "@jest/globals";
import { FileSink, quickFs } from "../src/index.js";

const mebibyte = 2 ** 20;
const content = randomBytes(3 * mebibyte + 17);
const directory = await mkdtemp(join(tmpdir(), "quorumfs-test-"));
afterAll(() => rm(directory, { recursive: true }));

const isOnExt4 = process.platform === "linux" && statfsSync(directory).type === 0xef53;

test("a flush that fails on the way fails the file, although later ones succeed", async () => {
  const failures = [new Error("EIO")];
  const flush = async () => {
    for (const failure of failures.splice(0)) throw failure;
  };
  const sink = new FileSink({
    write: async (bytes, at) => ({ bytesWritten: bytes.length - at }),
    datasync: flush,
    sync: async () => undefined,
  });
  for (let fragment = 0; fragment < 20; fragment += 1) await sink.write(content);
  await expect(sink.sync()).rejects.toThrow("EIO");
});

/** Uses up what a process may write through the page cache. */
async function flood() {
  const write = async (bytes, at) => ({ bytesWritten: bytes.length - at });
  await new FileSink({ write, datasync: async () => undefined }).write(Buffer.allocUnsafe(32 * mebibyte));
}

test.each([
  ["a new file", "", (path) => quickFs.open(path, "w")],
  ["a file that is continued", "its beginning", (path) => open(path, "a+")],
])(
  "a flood of fragments of any size bypasses the page cache, and arrives in order in %s",
  async (name, start, opener) => {
    await flood();
    const path = join(directory, name);
    await writeFile(path, start);
    const file = await opener(path);
    let cachedBytes = 0;
    const sink = new FileSink({
      fd: file.fd,
      write: (bytes, at, length, position) => {
        cachedBytes += length;
        return file.write(bytes, at, length, position);
      },
      sync: () => file.sync(),
      datasync: () => file.datasync(),
    });
    const fragments = [1, mebibyte, content.length, 4095, 0, 300_001, 4096, mebibyte].map((length) =>
      content.subarray(content.length - length),
    );
    for (const fragment of fragments) await sink.write(fragment);
    expect(readFileSync(path).equals(Buffer.concat([Buffer.from(start), ...fragments]))).toBe(true);
    await sink.sync();
    await file.close();
    expect(cachedBytes).toBeLessThan(isOnExt4 ? 64 * 1024 : Infinity);
  },
);

test("a late write does not reach the file that has taken over the descriptor", async () => {
  await flood();
  const closed = await quickFs.open(join(directory, "closed"), "wx");
  const sink = new FileSink(closed);
  await closed.close();
  await using _next = await open(join(directory, "next"), "wx");
  await expect(sink.write(content)).rejects.toThrow("must be open");
  expect(readFileSync(join(directory, "next"))).toHaveLength(0);
});
