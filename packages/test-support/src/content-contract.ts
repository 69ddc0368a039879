/** What every implementation of the ContentFiles port must do; each one's tests call {@link contentContract}. */
import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import type { ContentFiles } from "@quorumfs/core";
import * as fc from "fast-check";

/** A storage location that outlives the stores opened on it. */
export interface ContentPlace {
  open(): ContentFiles;
  remove(): Promise<void>;
}

export async function publish(files: ContentFiles, name: string, ...parts: readonly Uint8Array[]): Promise<string> {
  const draft = files.create(name);
  for (const part of parts) await draft.write(part);
  return draft.publish();
}

/** Reads a whole file; undefined if it does not exist. */
export async function contentOf(files: ContentFiles, place: string): Promise<Buffer | undefined> {
  const size = await files.size(place);
  if (size === undefined) return undefined;
  const target = Buffer.alloc(size + 1);
  const taken = await files.read(place, 0, target);
  return taken === undefined ? undefined : target.subarray(0, taken);
}

export async function placesOf(files: ContentFiles): Promise<string[]> {
  const places = await Array.fromAsync(files.list());
  return places.sort();
}

export function contentContract(name: string, makePlace: () => Promise<ContentPlace>): void {
  describe(`${name}: ContentFiles contract`, () => {
    let place: ContentPlace;
    let files: ContentFiles;

    beforeEach(async () => {
      place = await makePlace();
      files = place.open();
    });

    afterEach(async () => {
      await files.close();
      await place.remove();
    });

    async function reopen(): Promise<void> {
      await files.close();
      files = place.open();
    }

    test("publish stores the written bytes in order, and they survive reopening", async () => {
      const parts = [Buffer.alloc(300_000, 1), Buffer.alloc(0), Buffer.from("end")];
      const at = await publish(files, "aa", ...parts);
      expect((await contentOf(files, at))?.equals(Buffer.concat(parts))).toBe(true);
      await reopen();
      expect((await contentOf(files, at))?.equals(Buffer.concat(parts))).toBe(true);
      expect(await placesOf(files)).toEqual([at]);
    });

    test("publish accepts an empty file", async () => {
      const at = await publish(files, "ab");
      expect(await files.size(at)).toBe(0);
      expect(await files.read(at, 0, new Uint8Array(10))).toBe(0);
    });

    test("write lets the caller reuse its buffer", async () => {
      const buffer = Buffer.from("first");
      const draft = files.create("ac");
      await draft.write(buffer);
      buffer.write("other");
      await draft.write(buffer);
      expect((await contentOf(files, await draft.publish()))?.toString()).toBe("firstother");
    });

    test("publish does not replace an existing file of the same name", async () => {
      const [one, other] = [
        await publish(files, "ad", Buffer.from("one")),
        await publish(files, "ad", Buffer.from("2")),
      ];
      expect(one).not.toBe(other);
      expect((await contentOf(files, one))?.toString()).toBe("one");
      expect((await contentOf(files, other))?.toString()).toBe("2");
      await reopen();
      expect(await placesOf(files)).toEqual([one, other].sort());
    });

    test("drafts are invisible, and a discarded one leaves nothing behind", async () => {
      const draft = files.create("ae");
      await draft.write(Buffer.alloc(100));
      expect(await placesOf(files)).toEqual([]);
      await draft.discard();
      await draft.discard();
      expect(await placesOf(files)).toEqual([]);
      await expect(draft.write(Buffer.alloc(1))).rejects.toThrow("used again");
      await expect(draft.publish()).rejects.toThrow("used again");
    });

    test("discard does nothing after publish", async () => {
      const draft = files.create("af");
      await draft.write(Buffer.from("x"));
      const at = await draft.publish();
      await draft.discard();
      expect((await contentOf(files, at))?.toString()).toBe("x");
    });

    test("unfinished drafts are gone after reopening", async () => {
      const draft = files.create("a1");
      await draft.write(Buffer.from("x"));
      await reopen();
      expect(await placesOf(files)).toEqual([]);
    });

    test("read copies any range into the caller's buffer and stops at the end of the file", async () => {
      const content = Buffer.from(Array.from({ length: 1000 }, (_, index) => index % 251));
      const at = await publish(files, "b0", content);
      await fc.assert(
        fc.property(fc.nat(1100), fc.nat(1100), async (offset, length) => {
          const target = Buffer.alloc(length + 2, 0xff);
          const taken = await files.read(at, offset, target.subarray(1, length + 1));
          const wanted = content.subarray(offset, offset + length);
          expect(taken).toBe(wanted.length);
          expect(target.subarray(1, wanted.length + 1).equals(wanted)).toBe(true);
          expect(target[0]).toBe(0xff);
          expect(target[length + 1]).toBe(0xff);
        }),
        { numRuns: 50 },
      );
    });

    test.each(["000000/ff", "999999/ab", "../../etc/passwd", "000000/../x", "", "quarantine/aa", "drafts/aa"])(
      "treats the invalid place %j as a missing file",
      async (at) => {
        expect(await files.read(at, 0, new Uint8Array(1))).toBeUndefined();
        expect(await files.size(at)).toBeUndefined();
        await files.quarantine(at);
        await files.remove([at]);
      },
    );

    test("remove deletes only the given files", async () => {
      const [a, b, c] = await Promise.all(["c1", "c2", "c3"].map((one) => publish(files, one, Buffer.from(one))));
      for (const at of [a, b, c]) await contentOf(files, at ?? "");
      await files.remove([a ?? "", "000000/ee", c ?? ""]);
      expect(await placesOf(files)).toEqual([b]);
      for (const at of [a, c]) expect(await contentOf(files, at ?? "")).toBeUndefined();
      expect((await contentOf(files, b ?? ""))?.toString()).toBe("c2");
    });

    test("quarantine removes the file from the store permanently", async () => {
      const at = await publish(files, "d1", Buffer.from("bad"));
      await contentOf(files, at);
      await files.quarantine(at);
      await files.quarantine(at);
      expect(await contentOf(files, at)).toBeUndefined();
      await reopen();
      expect(await placesOf(files)).toEqual([]);
    });

    test("files published concurrently are all intact and listed once", async () => {
      const names = Array.from({ length: 300 }, (_, index) => index.toString(16).padStart(4, "0"));
      const places = await Promise.all(names.map((one) => publish(files, one, Buffer.from(one), Buffer.alloc(2000))));
      expect(new Set(places).size).toBe(300);
      expect(await placesOf(files)).toEqual([...places].sort());
      for (const [index, at] of places.entries()) {
        expect((await contentOf(files, at))?.subarray(0, 4).toString()).toBe(names[index]);
      }
    });

    test("space reports the volume's free and total bytes", () => {
      const { freeBytes, totalBytes } = files.space();
      expect(freeBytes).toBeGreaterThan(0);
      expect(totalBytes).toBeGreaterThanOrEqual(freeBytes);
    });

    test("close is idempotent", async () => {
      await Promise.all([files.close(), files.close()]);
      await files.close();
    });
  });
}
