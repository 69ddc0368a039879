import { randomBytes } from "node:crypto";
import { cpSync, mkdtempSync, readdirSync, rmSync, truncateSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import type { ContentFiles } from "@quorumfs/core";
import { contentOf, placesOf, publish } from "@quorumfs/test-support/content-contract";
import { testKeys } from "@quorumfs/test-support/test-keys";
import { openContentFiles } from "../../src/adapters/content-files.js";
import { nodeFileSystem } from "../../src/adapters/node-file-system.js";
import { readContentFile } from "../../src/adapters/read-content-file.js";
import { FaultyFileSystem } from "./faulty-file-system.js";

const head = randomBytes(200_001);
const whole = Buffer.concat([head, Buffer.from("its own end")]);
let root: string;
let opened: ContentFiles[];

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "quorumfs-links-"));
  opened = [];
});

afterEach(async () => {
  for (const files of opened) await files.close();
  rmSync(root, { recursive: true });
});

function open(name: string, options = {}) {
  const files = openContentFiles({ directory: join(root, name), ...options });
  opened.push(files);
  return files;
}

async function link(files: ContentFiles, name: string, place: string): Promise<string> {
  const draft = files.links.create(name, { place, bytes: head.length });
  try {
    await draft.write(whole.subarray(head.length));
    return await draft.publish();
  } finally {
    await draft.discard();
  }
}

async function withSource(options = {}) {
  const fileSystem = new FaultyFileSystem(nodeFileSystem);
  const files = open("live", { fileSystem, ...options });
  return { files, fileSystem, source: await publish(files, "0a", head, Buffer.from("the end of the source")) };
}

/** Copies the directory before each change that `action` makes, as a kill would leave it. */
async function killedDuring(fileSystem: FaultyFileSystem, action: () => Promise<unknown>): Promise<string[]> {
  const names: string[] = [];
  fileSystem.waitWhen(({ operation }) => {
    if (!/create|link|rename|write|Directory/.test(operation)) return undefined;
    names.push(`killed-${names.length}`);
    cpSync(join(root, "live"), join(root, names.at(-1)), { recursive: true, filter: (path) => !path.endsWith("LOCK") });
    return undefined;
  });
  await action();
  fileSystem.waitWhen(() => undefined);
  return names;
}

describe.each([
  ["plain", undefined],
  ["encrypted", testKeys()],
])("a linked file, %s", (_kind, keys) => {
  test("reads like a whole one at every offset, also past the page cache", async () => {
    const files = open("live", { keys });
    const place = await link(files, "0b", await publish(files, "0a", head, randomBytes(500)));
    expect(whole.equals(await contentOf(files, place))).toBe(true);
    for (const offset of [0, 4096, 196_608, head.length - 1, head.length, head.length + 3, whole.length]) {
      for (const bypassCache of [false, true]) {
        const target = files.allocate(8192);
        const length = await files.read(place, offset, target, { bypassCache });
        expect(Buffer.from(target.subarray(0, length))).toEqual(whole.subarray(offset, offset + 8192));
      }
    }
  });

  test("is published only after its tail and its directory are synced", async () => {
    const { files, fileSystem, source } = await withSource({ keys });
    await link(files, "0b", source);
    const steps = fileSystem.steps.map(({ operation }) => operation).filter((one) => /link|write|sync/.test(one));
    expect(steps.slice(-4)).toEqual(["link", "write", "sync", "syncDirectory"]);
  });

  test("leaves only what is listed and can be removed, wherever its writer is killed", async () => {
    const { files, fileSystem, source } = await withSource({ keys });
    const states = await killedDuring(fileSystem, async () => files.remove([await link(files, "0b", source)]));
    for (const name of states) {
      const restarted = open(name, { keys });
      const places = await placesOf(restarted);
      // A DataNode's start asks this of every file that it has set aside.
      for (const place of places) expect(await restarted.size(place)).toBeDefined();
      await restarted.remove(places.filter((place) => place !== source));
      expect(readdirSync(join(root, name, "000000"))).toEqual(["0a"]);
    }
  });

  test("shares its bytes until the other name is gone", async () => {
    const { files, source } = await withSource({ keys });
    const place = await link(files, "0b", source);
    const areShared = () => Promise.all([source, place].map((one) => files.links.isShared(one)));
    expect(await areShared()).toEqual([true, true]);
    await files.remove([source]);
    expect(await areShared()).toEqual([false, false]);
  });

  test("can be salvaged, also from the quarantine and without its tail", async () => {
    const { files, source } = await withSource({ keys });
    await files.quarantine(await link(files, "0b", source));
    const path = join(root, "live/quarantine/000000000001-000000-0b");
    expect(whole.equals(await readContentFile(path, { keys }))).toBe(true);
    truncateSync(`${path}.tail`, 3);
    expect((await readContentFile(path, { keys })).subarray(0, head.length)).toEqual(head);
    // The source's end would name another owner.
    expect(await readContentFile(path, { keys, lastBytes: 100 })).toHaveLength(0);
  });
});

test.each(["EMLINK", "EPERM", "ENOTSUP", "EXDEV", "ENOSPC"])(
  "a link that fails with %s leaves nothing, and the disk is still trusted",
  async (code) => {
    const { files, fileSystem, source } = await withSource();
    fileSystem.failWhen(({ operation }) => (operation === "link" ? code : undefined));
    await expect(link(files, "0b", source)).rejects.toMatchObject({ code: "precondition_failed" });
    await publish(files, "0c", head);
    expect(readdirSync(join(root, "live/000000"))).toEqual(["0a", "0c"]);
  },
);

test("a full disk refuses a link, and loses nothing", async () => {
  const { files, fileSystem, source } = await withSource();
  const place = await link(files, "0b", source);
  fileSystem.failWhen(({ operation }) => (operation === "write" ? "ENOSPC" : undefined));
  await expect(link(files, "0c", source)).rejects.toMatchObject({ code: "resource_exhausted" });
  expect(await placesOf(files)).toEqual([source, place]);
  expect(whole.equals(await contentOf(files, place))).toBe(true);
});

test("a damaged tail makes its file corrupt", async () => {
  const { files, source } = await withSource();
  const place = await link(files, "0b", source);
  truncateSync(join(root, "live", `${place}.tail`), 5);
  await expect(contentOf(files, place)).rejects.toMatchObject({ code: "corrupt" });
});

test.each([
  ["a damaged tail", (path: string) => truncateSync(`${path}.tail`, 5)],
  ["no tail", (path: string) => rmSync(`${path}.tail`)],
  ["no link", (path: string) => rmSync(`${path}.link`)],
])("a file with %s goes into the quarantine, and does not block it after a restart", async (_what, damage) => {
  const { files, source } = await withSource();
  const place = await link(files, "0b", source);
  damage(join(root, "live", place));
  await files.quarantine(place);
  expect(await placesOf(files)).toEqual([source]);
  await files.close();
  const restarted = open("live");
  await restarted.quarantine(source);
  expect(await placesOf(restarted)).toEqual([]);
});
