import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "@jest/globals";
import { alignedBuffer } from "@quorumfs/platform";
import { cachedBytes, testCache } from "@quorumfs/test-support/page-cache";
import { DirectWriter } from "../../src/content/direct-writing.js";
import { lengthOf, type OpenFile } from "../../src/content/file-system.js";
import { openContentFiles } from "../../src/index.js";

const systemError = (code: string) => Object.assign(new Error(code), { code });

describe("the writes of a new file", () => {
  const mebi = 2 ** 20;
  const content = alignedBuffer(2 * mebi + 10);

  /** @returns each write, as its kind, position and length */
  async function writesOf(bytes: Uint8Array, { opens = true, take = (length: number) => length } = {}) {
    const writes: string[] = [];
    let open = 0;
    const fileOf = (kind: string, taken: (length: number) => number): OpenFile => {
      open += 1;
      return {
        write: async (parts, position) => {
          const length = taken(lengthOf(parts));
          writes.push(`${kind}${parts[0]?.buffer === bytes.buffer ? "" : " copy"} ${position}+${length}`);
        },
        read: async () => 0,
        sync: async () => undefined,
        close: async () => void (open -= 1),
      };
    };
    const file = new DirectWriter({
      file: fileOf("cached", (length) => length),
      openDirect: async () => (opens ? fileOf("direct", take) : Promise.reject(systemError("EINVAL"))),
    });
    try {
      await file.write([bytes.subarray(0, mebi / 4), bytes.subarray(mebi / 4)], 0);
      await file.finish();
      return writes;
    } finally {
      await file.close();
      expect(open).toBe(0);
    }
  }

  const failWith = (code: string) => () => {
    throw systemError(code);
  };
  const end = `cached copy ${2 * mebi}+10`;

  test("aligned fragments are written directly in one call without a copy, except for the tail", async () => {
    expect(await writesOf(content)).toEqual([`direct 0+${2 * mebi}`, end]);
  });

  test("a small file is written in one call, through the page cache", async () => {
    expect(await writesOf(content.subarray(0, 300_000))).toEqual(["cached copy 0+300000"]);
  });

  test("unaligned bytes are copied into an aligned buffer first", async () => {
    const writes = await writesOf(new Uint8Array(content.length));
    expect(writes).toEqual([`direct copy 0+${mebi}`, `direct copy ${mebi}+${mebi}`, end]);
  });

  test("falls back to the page cache if the file system refuses direct writes", async () => {
    expect(await writesOf(content, { opens: false })).toEqual([`cached 0+${2 * mebi}`, end]);
    expect(await writesOf(content, { take: failWith("EINVAL") })).toEqual([`cached 0+${2 * mebi}`, end]);
  });

  test.each(["EIO", "ENOSPC"])("%s is reported", async (code) => {
    await expect(writesOf(content, { take: failWith(code) })).rejects.toMatchObject({ code });
  });
});

describe("on a real disk", () => {
  const mebi = 2 ** 20;
  const directory = mkdtempSync(join(tmpdir(), "quorumfs-direct-"));
  afterAll(() => rmSync(directory, { recursive: true }));

  async function publishAll(contents: readonly Buffer[], options = {}) {
    const files = openContentFiles({ directory, ...options });
    const publish = async (content: Buffer) => {
      const draft = files.create(randomBytes(8).toString("hex"));
      for (let at = 0; at < content.length; at += 300_001) await draft.write(content.subarray(at, at + 300_001));
      return join(directory, await draft.publish());
    };
    const paths = await Promise.all(contents.map(publish));
    await files.close();
    return paths;
  }

  test("files written concurrently each keep their own content", async () => {
    const sizes = [1, mebi - 1, mebi, mebi + 1, 2 * mebi + 4096];
    const contents = Array.from({ length: 7 }, () => sizes.map((size) => randomBytes(size))).flat();
    const paths = await publishAll(contents);
    expect(paths.filter((path, index) => !contents[index]?.equals(readFileSync(path)))).toEqual([]);
  });

  testCache("a new file stays out of the page cache, unless direct I/O is turned off", async () => {
    const content = randomBytes(4 * mebi + 300);
    expect(cachedBytes(...(await publishAll([content])))).toBeLessThan(mebi);
    expect(cachedBytes(...(await publishAll([content], { directIo: false })))).toBeGreaterThan(mebi);
  });
});
