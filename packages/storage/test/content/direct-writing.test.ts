import { randomBytes } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, jest, test } from "@jest/globals";
import { DirectWriting } from "../../src/content/direct-writing.js";
import { type OpenFile, writeAll } from "../../src/content/file-system.js";
import { openContentFiles } from "../../src/index.js";
import { cachedBytes, testCache } from "../page-cache.js";

const systemError = (code: string) => Object.assign(new Error(code), { code });

describe("with a buffer of 4 bytes", () => {
  /** Writes "abcdefghij". Bytes that were written directly end up in upper case. */
  async function stored({ opens = true, take = (length: number) => length } = {}) {
    const disk = Buffer.alloc(10);
    let open = 0;
    const fileOf = (mark: (text: string) => string): OpenFile => {
      open += 1;
      return {
        write: async (bytes, position) => disk.write(mark(Buffer.from(bytes).toString()), position),
        read: async () => 0,
        sync: async () => undefined,
        close: async () => void (open -= 1),
      };
    };
    const release = jest.fn();
    const file = new DirectWriting({
      file: fileOf((text) => text),
      openDirect: async () => {
        if (!opens) throw systemError("EINVAL");
        return fileOf((text) => text.slice(0, take(text.length)).toUpperCase());
      },
      buffer: new Uint8Array(4),
      release,
    });
    try {
      await writeAll(file, Buffer.from("abc"), 0);
      await writeAll(file, Buffer.from("defghij"), 3);
      await file.finish();
      return disk.toString();
    } finally {
      await file.close();
      expect(release).toHaveBeenCalledTimes(1);
      expect(open).toBe(0);
    }
  }

  const failWith = (code: string) => () => {
    throw systemError(code);
  };

  test("full buffers are written directly, and the end is not", async () => {
    expect(await stored()).toBe("ABCDEFGHij");
  });

  test("what the file system refuses goes through the page cache", async () => {
    expect(await stored({ opens: false })).toBe("abcdefghij");
    expect(await stored({ take: failWith("EINVAL") })).toBe("abcdefghij");
    expect(await stored({ take: () => 1 })).toBe("AbcdEfghij");
  });

  test.each(["EIO", "ENOSPC"])("%s is reported", async (code) => {
    await expect(stored({ take: failWith(code) })).rejects.toMatchObject({ code });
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

  test("more files at once than there are buffers all keep their own bytes", async () => {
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
