import { mkdir, readdir, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "@jest/globals";
import type { ContentFiles } from "@quorumfs/core";
import { type TemporaryDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { contentContract, contentOf, placesOf, publish } from "@quorumfs/test-support/content-contract";
import { smallVolume, testOnVolume } from "@quorumfs/test-support/disks";
import { turnUntil } from "@quorumfs/test-support/fakes";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { type ContentFilesOptions, openContentFiles } from "../../src/adapters/content-files.js";
import { nodeFileSystem } from "../../src/adapters/node-file-system.js";
import { FaultyFileSystem } from "./faulty-file-system.js";

contentContract("directory", async () => {
  const directory = await temporaryDirectory("quorumfs-");
  return { open: () => openContentFiles({ directory: directory.path }), remove: () => directory.remove() };
});

contentContract("directory with tiny subdirectories", async () => {
  const directory = await temporaryDirectory("quorumfs-");
  const options = { directory: directory.path, subdirectoryFilesMax: 3, openFilesMax: 2 };
  return { open: () => openContentFiles(options), remove: () => directory.remove() };
});

contentContract("directory whose files are opened on the main thread", async () => {
  const directory = await temporaryDirectory("quorumfs-");
  const options = { directory: directory.path, mayBlock: true, openFilesMax: 2 };
  return { open: () => openContentFiles(options), remove: () => directory.remove() };
});

contentContract("encrypted directory", async () => {
  const directory = await temporaryDirectory("quorumfs-");
  const options = { directory: directory.path, keys: testKeys(), openFilesMax: 2 };
  return { open: () => openContentFiles(options), remove: () => directory.remove() };
});

interface Opened {
  readonly directory: string;
  readonly files: ContentFiles;
  readonly fileSystem: FaultyFileSystem;
}

const ended: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const end of ended.splice(0)) await end();
});

async function opened(options: Partial<ContentFilesOptions> & { in?: TemporaryDirectory } = {}): Promise<Opened> {
  const directory = options.in ?? (await temporaryDirectory("quorumfs-"));
  const fileSystem = new FaultyFileSystem(nodeFileSystem);
  const files = openContentFiles({ ...options, directory: directory.path, fileSystem });
  ended.push(async () => {
    await files.close();
    expect(fileSystem.descriptors).toBe(0);
    await directory.remove();
  });
  return { directory: directory.path, files, fileSystem };
}

const hex = (number: number): string => number.toString(16).padStart(4, "0");

describe("content files in a directory", () => {
  test("open refuses a directory that is already in use", async () => {
    const { directory, files } = await opened();
    expect(() => openContentFiles({ directory })).toThrow(`is in use by process ${process.pid}`);
    await files.close();
    await openContentFiles({ directory }).close();
  });

  test("open fails with a one-line error if a directory is a regular file", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    await writeFile(join(directory.path, "drafts"), "");
    expect(() => openContentFiles({ directory: directory.path })).toThrow(
      expect.objectContaining({ code: "unavailable", message: expect.stringContaining(directory.path) }),
    );
    await directory.remove();
  });

  test("open removes the drafts of an earlier release and keeps published files", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    const at = await publishIn(directory.path, "aa", "whole");
    // Simulates a crash mid-write, and a draft that has outlived its final name.
    await writeFile(join(directory.path, "drafts", "bb.7"), "half");
    await writeFile(join(directory.path, "drafts", "aa.1"), "whole");
    const { files } = await opened({ in: directory });
    expect(await readdir(join(directory.path, "drafts"))).toEqual([]);
    expect(await placesOf(files)).toEqual([at]);
    expect((await contentOf(files, at))?.toString()).toBe("whole");
  });

  test("publish syncs the content, a new directory and the final name in a crash-safe order", async () => {
    const { directory, files, fileSystem } = await opened();
    const at = await publish(files, "aa", Buffer.from("x"));
    const order = fileSystem.steps
      .filter(({ operation }) => ["makeDirectory", "write", "sync", "rename", "syncDirectory"].includes(operation))
      .map(({ operation, path }) => `${operation} ${path.slice(directory.length + 1)}`);
    expect(order).toEqual([
      "makeDirectory 000000",
      "syncDirectory ",
      `write ${at}`,
      `sync ${at}`,
      "syncDirectory 000000",
    ]);
  });

  test.each([undefined, testKeys()])("sync covers a file and its directory, and a failure lasts (%#)", async (keys) => {
    const { directory, files, fileSystem } = await opened({ keys });
    const at = await publish(files, "aa", Buffer.from("x"));
    fileSystem.steps.length = 0;
    await files.sync(at);
    await files.sync("000000/bb");
    expect(fileSystem.steps.filter(({ operation }) => operation.startsWith("sync"))).toEqual([
      { operation: "sync", path: join(directory, at) },
      { operation: "syncDirectory", path: join(directory, "000000") },
    ]);
    fileSystem.failWhen(({ operation }) => (operation === "sync" ? "EIO" : undefined));
    await expect(files.sync(at)).rejects.toMatchObject({ code: "internal" });
    fileSystem.failWhen(() => undefined);
    await expect(files.sync(at)).rejects.toMatchObject({ code: "internal" });
  });

  test("an fsync of the directory serves the files that were created before it began, and no others", async () => {
    const { files, fileSystem } = await opened();
    const [early, late] = [files.create("aa"), files.create("bb")];
    await early.write(Buffer.from("x"));
    fileSystem.waitWhen(({ operation }) => (operation === "syncDirectory" ? late.write(Buffer.from("x")) : undefined));
    await publish(files, "cc");
    fileSystem.waitWhen(() => undefined);
    const before = fileSystem.count("syncDirectory");
    await early.publish();
    expect(fileSystem.count("syncDirectory")).toBe(before);
    await late.publish();
    expect(fileSystem.count("syncDirectory")).toBe(before + 1);
  });

  test("a directory stays for a slow draft while newer ones fill up, and is synced for it", async () => {
    const { directory, files, fileSystem } = await opened({ subdirectoryFilesMax: 1 });
    const overtake = async () => {
      await publish(files, "bb");
      expect(await placesOf(files)).toEqual(["000001/bb"]);
    };
    fileSystem.waitWhen(({ operation, path }) =>
      operation === "create" && path.endsWith("aa") ? overtake() : undefined,
    );
    expect(await publish(files, "aa")).toBe("000000/aa");
    expect(fileSystem.steps).toContainEqual({ operation: "syncDirectory", path: join(directory, "000000") });
  });

  test("re-encryption leaves a draft alone, and gets past the torn files of a crash", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    const before = openContentFiles({ directory: directory.path, keys: testKeys(1) });
    for (const length of [0, 20, 50, 4096])
      await truncate(join(directory.path, await publish(before, hex(length), Buffer.alloc(9000))), length);
    await before.close();
    const files = openContentFiles({ directory: directory.path, keys: testKeys(2) });
    const draft = files.create("aa");
    await draft.write(Buffer.from("content"));
    while (await files.rewriteSome());
    expect(String(await contentOf(files, await draft.publish()))).toBe("content");
    await files.close();
    await directory.remove();
  });

  test("concurrent publishes share directory fsyncs and limit parallel file syncs", async () => {
    const { files, fileSystem } = await opened({ syncsMax: 4 });
    await publish(files, "ff");
    const directorySyncs = fileSystem.count("syncDirectory");
    let syncing = 0;
    let syncingMost = 0;
    fileSystem.waitWhen(async ({ operation }) => {
      // Hold the first file's directory sync until all the others are ready.
      if (operation === "syncDirectory") await turnUntil(() => fileSystem.count("sync") === 401 && syncing === 0);
      if (operation !== "sync") return;
      syncing += 1;
      syncingMost = Math.max(syncingMost, syncing);
      await new Promise((resolve) => setImmediate(resolve));
      syncing -= 1;
    });
    const names = Array.from({ length: 400 }, (_, index) => hex(index));
    await Promise.all(names.map((name) => publish(files, name, Buffer.from(name))));
    expect(syncingMost).toBe(4);
    // One sync for the first file, and one for all that were created meanwhile.
    expect(fileSystem.count("syncDirectory") - directorySyncs).toBeLessThanOrEqual(2);
  });

  test("numbered directories are filled one after another, even across reopening, and are removed when empty", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    const first = await opened({ in: directory, subdirectoryFilesMax: 4 });
    const places: string[] = [];
    for (let index = 0; index < 10; index += 1) places.push(await publish(first.files, hex(index)));
    expect(places.map((place) => place.slice(0, 6)).join(" ")).toBe(
      [0, 0, 0, 0, 1, 1, 1, 1, 2, 2].map((number) => `00000${number}`).join(" "),
    );
    await first.files.remove(places.slice(4, 8));
    expect((await readdir(directory.path)).filter((name) => /^\d/.test(name)).sort()).toEqual(["000000", "000002"]);
    await first.files.close();
    const second = openContentFiles({ directory: directory.path, subdirectoryFilesMax: 4 });
    const more = [await publish(second, "a0"), await publish(second, "a1"), await publish(second, "a2")];
    expect(more.map((place) => place.slice(0, 6))).toEqual(["000002", "000002", "000003"]);
    await second.close();
    await rm(join(directory.path, "000000"), { recursive: true });
    await mkdir(join(directory.path, "000000"));
    const third = openContentFiles({ directory: directory.path });
    expect(await third.shelves.names()).toEqual(["000000", "000002", "000003"]);
    expect([await third.shelves.list("000000"), await third.shelves.list("000003")]).toEqual([[], [more[2]]]);
    await third.close();
    expect((await readdir(directory.path)).filter((name) => /^\d/.test(name)).sort()).toEqual(["000002", "000003"]);
  });

  test("a name that the newest directory has, even from an earlier run, goes to the next one", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    const old = await publishIn(directory.path, "aa", "old");
    const { files } = await opened({ in: directory });
    const contents = ["one", "two", "three"];
    const places = await Promise.all(contents.map((content) => publish(files, "aa", Buffer.from(content))));
    const found = await Promise.all([old, ...places].map((place) => contentOf(files, place)));
    expect(found.map(String)).toEqual(["old", ...contents]);
  });

  test("quarantine stays within its limit by deleting the oldest files, across restarts", async () => {
    const directory = await temporaryDirectory("quorumfs-");
    const kept = async (): Promise<string[]> =>
      (await readdir(join(directory.path, "quarantine"))).map((name) => name.split("-").at(-1) ?? "").sort();
    for (const names of [
      ["a0", "a1", "a2"],
      ["b0", "b1"],
    ]) {
      const files = openContentFiles({ directory: directory.path, quarantineBytesMax: 300 });
      for (const name of names) await files.quarantine(await publish(files, name, Buffer.alloc(100)));
      await files.close();
    }
    expect(await kept()).toEqual(["a2", "b0", "b1"]);
    const files = openContentFiles({ directory: directory.path, quarantineBytesMax: 300 });
    await files.quarantine(await publish(files, "c0", Buffer.alloc(1000, 7)));
    await files.close();
    expect(await kept()).toEqual(["c0"]);
    const [name = ""] = await readdir(join(directory.path, "quarantine"));
    expect(await readFile(join(directory.path, "quarantine", name))).toEqual(Buffer.alloc(1000, 7));
    await directory.remove();
  });

  test("read limits the number of open files and closes removed ones", async () => {
    const { files, fileSystem } = await opened({ openFilesMax: 5 });
    const places = await Promise.all(
      Array.from({ length: 20 }, (_, index) => publish(files, hex(index), Buffer.from("x"))),
    );
    const idle = fileSystem.descriptors;
    for (const place of places) await contentOf(files, place);
    await turnUntil(() => fileSystem.descriptors - idle === 5);
    const opens = fileSystem.count("open");
    for (const place of places.slice(-5)) await contentOf(files, place);
    expect(fileSystem.count("open")).toBe(opens);
    await files.remove(places);
    expect(fileSystem.descriptors - idle).toBe(0);
  });

  test("a file removed during a read is read to the end and then closed", async () => {
    const { files, fileSystem } = await opened();
    const at = await publish(files, "aa", Buffer.from("content"));
    const idle = fileSystem.descriptors;
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    fileSystem.waitWhen((step) => (step.operation === "read" ? released : undefined));
    const target = Buffer.alloc(7);
    const reading = files.read(at, 0, target);
    await turnUntil(() => fileSystem.count("read") === 1);
    await files.remove([at]);
    expect(await files.size(at)).toBeUndefined();
    expect(await files.read(at, 0, Buffer.alloc(1))).toBeUndefined();
    release();
    expect(await reading).toBe(7);
    expect(target.toString()).toBe("content");
    await turnUntil(() => fileSystem.descriptors === idle);
  });

  test("concurrent reads and removals of the same files are safe", async () => {
    const { files } = await opened({ openFilesMax: 3, subdirectoryFilesMax: 8 });
    const names = Array.from({ length: 40 }, (_, index) => hex(index));
    const places = await Promise.all(names.map((name) => publish(files, name, Buffer.from(name))));
    const read = async (place: string): Promise<void> => {
      const content = await contentOf(files, place);
      if (content) expect(content.toString()).toBe(place.slice(7));
    };
    await Promise.all([
      ...Array.from({ length: 400 }, (_, index) => read(places[(index * 7) % 40] ?? "")),
      ...places.map((place) => files.remove([place])),
    ]);
    expect(await placesOf(files)).toEqual([]);
    for (const place of places) expect(await contentOf(files, place)).toBeUndefined();
  });

  test("read reports an I/O error as corrupt", async () => {
    const { files, fileSystem } = await opened();
    const at = await publish(files, "aa", Buffer.from("x"));
    fileSystem.failWhen(({ operation }) => (operation === "read" ? "EIO" : undefined));
    await expect(files.read(at, 0, Buffer.alloc(1))).rejects.toMatchObject({ code: "corrupt" });
  });

  test("read treats too many open files as a temporary error, not as damage", async () => {
    const { files, fileSystem } = await opened();
    const at = await publish(files, "aa", Buffer.from("x"));
    fileSystem.failWhen(({ operation }) => (operation === "open" ? "EMFILE" : undefined));
    await expect(files.read(at, 0, Buffer.alloc(1))).rejects.toMatchObject({ code: "resource_exhausted" });
    fileSystem.failWhen(() => undefined);
    expect(await files.read(at, 0, Buffer.alloc(1))).toBe(1);
  });

  test.each([
    ["a content", "sync"],
    ["its directory", "syncDirectory"],
  ] as const)("after a failed fsync of %s, this publish and all later writes fail", async (_what, operation) => {
    const { files, fileSystem } = await opened();
    const before = await publish(files, "aa", Buffer.from("before"));
    const open = files.create("bb");
    await open.write(Buffer.from("open"));
    fileSystem.failWhen((step) => (step.operation === operation ? "EIO" : undefined));
    const failed = await Promise.allSettled(["c1", "c2", "c3"].map((name) => publish(files, name, Buffer.from(name))));
    fileSystem.failWhen(() => undefined);
    for (const result of failed) {
      expect(result).toMatchObject({ status: "rejected", reason: expect.objectContaining({ code: "internal" }) });
    }
    await expect(publish(files, "dd")).rejects.toMatchObject({ code: "internal" });
    await expect(open.write(Buffer.from("more"))).rejects.toMatchObject({ code: "internal" });
    await expect(open.publish()).rejects.toMatchObject({ code: "internal" });
    await open.discard();
    expect((await contentOf(files, before))?.toString()).toBe("before");
  });

  test("after a failed fsync, publish also fails for a file that had already been synced", async () => {
    const { files, fileSystem } = await opened();
    await publish(files, "aa");
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    fileSystem.waitWhen((step) => (step.operation === "syncDirectory" ? released : undefined));
    const waiting = publish(files, "bb", Buffer.from("x"));
    await turnUntil(() => fileSystem.steps.at(-1)?.operation === "syncDirectory");
    fileSystem.failWhen((step) => (step.operation === "sync" ? "EIO" : undefined));
    await expect(publish(files, "cc", Buffer.from("x"))).rejects.toMatchObject({ code: "internal" });
    release();
    await expect(waiting).rejects.toMatchObject({ code: "internal" });
  });

  test.each([
    ["write", "ENOSPC", undefined],
    ["write", "ENOSPC", testKeys()],
    ["write", "EDQUOT", undefined],
    ["write", "EFBIG", undefined],
    ["create", "ENOSPC", undefined],
    ["create", "EMFILE", undefined],
    ["makeDirectory", "ENOSPC", undefined],
  ] as const)("reports %s failing with %s as resource_exhausted, and recovers", async (operation, code, keys) => {
    const { files, fileSystem } = await opened({ subdirectoryFilesMax: 1, keys });
    await publish(files, "aa", Buffer.from("x"));
    fileSystem.failWhen((step) => (step.operation === operation ? code : undefined));
    const draft = files.create("bb");
    const attempt = draft.write(Buffer.from("x")).then(() => draft.publish());
    await expect(attempt).rejects.toMatchObject({ code: "resource_exhausted" });
    await draft.discard();
    fileSystem.failWhen(() => undefined);
    const at = await publish(files, "bb", Buffer.from("whole"));
    expect((await contentOf(files, at))?.toString()).toBe("whole");
    expect(await placesOf(files)).toHaveLength(2);
  });

  test("a draft whose write hit a full disk is not published once space is free", async () => {
    const { directory, files, fileSystem } = await opened();
    const draft = files.create("aa");
    await draft.write(Buffer.from("first"));
    fileSystem.failWhen((step) => (step.operation === "write" ? "ENOSPC" : undefined));
    await expect(draft.write(Buffer.from("second"))).rejects.toMatchObject({ code: "resource_exhausted" });
    fileSystem.failWhen(() => undefined);
    await expect(draft.write(Buffer.from("third"))).rejects.toMatchObject({ code: "resource_exhausted" });
    await expect(draft.publish()).rejects.toMatchObject({ code: "resource_exhausted" });
    await draft.discard();
    expect(await placesOf(files)).toEqual([]);
    expect(await readdir(join(directory, "000000"))).toEqual([]);
  });

  testOnVolume("a full 4 MiB volume rejects a write, drops the draft and still accepts files that fit", async () => {
    const volume = smallVolume({ bytes: 4 * 2 ** 20 });
    const files = openContentFiles({ directory: join(volume.path, "chunks") });
    try {
      const mebibyte = Buffer.alloc(2 ** 20, 5);
      const places: string[] = [];
      const draft = files.create("ff");
      await draft.write(mebibyte);
      await expect(
        (async () => {
          for (let index = 0; index < 8; index += 1) places.push(await publish(files, hex(index), mebibyte));
        })(),
      ).rejects.toMatchObject({ code: "resource_exhausted" });
      expect(places.length).toBeGreaterThanOrEqual(1);
      expect(files.space().freeBytes).toBeLessThan(2 ** 20);
      await draft.discard();
      const at = await publish(files, "ee", mebibyte.subarray(0, 2 ** 19));
      await files.remove(places.slice(0, 1));
      expect(files.space().freeBytes).toBeGreaterThan(2 ** 20);
      for (const place of [...places.slice(1), at])
        expect((await contentOf(files, place))?.every((byte) => byte === 5)).toBe(true);
      expect((await placesOf(files)).length).toBe(places.length);
    } finally {
      await files.close();
      volume.remove();
    }
  });

  test("close waits for running calls, discards drafts and rejects later calls", async () => {
    const { directory, files } = await opened();
    const running = publish(files, "aa", Buffer.alloc(100_000));
    const draft = files.create("bb");
    await draft.write(Buffer.from("x"));
    await turnUntil(async () => (await readdir(join(directory, "000000"))).length === 2);
    const publishing = running.catch(() => undefined);
    await files.close();
    await publishing;
    expect(await readdir(join(directory, "000000"))).not.toContain("bb");
    await expect(files.create("cc").write(Buffer.from("x"))).rejects.toMatchObject({ code: "unavailable" });
    await expect(files.read("000000/aa", 0, Buffer.alloc(1))).rejects.toMatchObject({ code: "unavailable" });
  });
});

async function publishIn(directory: string, name: string, content: string): Promise<string> {
  const files = openContentFiles({ directory });
  const at = await publish(files, name, Buffer.from(content));
  await files.close();
  return at;
}
