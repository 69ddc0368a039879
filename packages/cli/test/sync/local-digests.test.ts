import { hash } from "node:crypto";
import {
  chmodSync,
  closeSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, jest, test } from "@jest/globals";
import { s3EnvelopeAttribute } from "@quorumfs/core";
import { testOnLinux } from "@quorumfs/test-support/needs";
import { LocalDigests } from "../../src/adapters/local-digests.js";
import { localFileOf } from "../../src/adapters/local-tree.js";
import { bench, cluster, run, useFreshBench } from "../fakes/each-bench.js";

useFreshBench();
beforeEach(() => bench.write({ "site/a": "old" }));

const sha256 = (text: string) => hash("sha256", text);
const fileAt = (path: string) => localFileOf(path, "", statSync(path));
const local = () => fileAt(bench.path("site/a"));
const tables = () =>
  readdirSync(bench.path("cache/quorumfs/digests")).map((name) => bench.path(`cache/quorumfs/digests/${name}`));

/** By default, all files are an hour old, and from before the boot. */
function cache(options = {}) {
  const environment = { XDG_CACHE_HOME: bench.path("cache") };
  const clock = { wallMs: () => Date.now() + 3_600_000 };
  return new LocalDigests({ environment, clock, hasOwnCtime: () => true, uptimeMs: 0, ...options });
}

function remember(files, digest = sha256("old"), digests = cache()) {
  for (const file of files) digests.reading(file, -1)(digest);
  digests.close();
}

function find(files, digests = cache()) {
  const found = files.map((file) => digests.find(file));
  digests.close();
  return found;
}

const sync = (digests = cache()) => run("sync ~/site files/www", { digests });

test("an upload leaves its digest, and so does a comparison", async () => {
  await sync();
  expect(find([local()])).toEqual([sha256("old")]);
  rmSync(bench.path("cache"), { recursive: true });
  expect(await sync()).toMatchObject({ code: 0, out: "delete 0, skip 1: 0 B\n" });
  expect(find([local()])).toEqual([sha256("old")]);
});

test("sync and diff do not read a file whose digest is known", async () => {
  cluster.seed({ "files/www/a": "new" });
  remember([local()], sha256("new"));
  expect((await sync()).out).toContain("skip 1");
  expect((await run("diff ~/site files/www", { digests: cache() })).code).toBe(0);
  expect((await run("diff ~/site/a files/www/a", { digests: cache() })).code).toBe(0);
});

test("a change is found although the size and the modification time are the same", async () => {
  const { path } = local();
  utimesSync(path, 1000, 1000);
  const before = local();
  await sync();
  // The cache takes the file for an hour old, so its clock tick has to be over.
  do {
    writeFileSync(path, "new");
    utimesSync(path, 1000, 1000);
  } while (local().changedMs === before.changedMs);
  expect({ ...local(), changedMs: 0 }).toEqual({ ...before, changedMs: 0 });
  await sync();
  expect(cluster.contents).toEqual({ "files/www/a": "new" });
});

test.each(["device", "inode", "size", "modifiedMs", "changedMs"])("another %s is another file", (field) => {
  remember([local()]);
  expect(find([local(), { ...local(), [field]: local()[field] + 1 }])).toEqual([sha256("old"), undefined]);
});

test.each([1999, -60_000])("a file that is %i ms old when its read begins is not remembered", (ageMs) => {
  const file = local();
  let wallMs = file.changedMs + ageMs;
  const digests = cache({ clock: { wallMs: () => wallMs } });
  const done = digests.reading(file, -1);
  wallMs += 3_600_000;
  done(sha256("old"));
  digests.close();
  expect(find([file])).toEqual([undefined]);
});

testOnLinux("a file is not remembered while it is open for writing, since one write can take any time", async () => {
  const sinceBoot = () => cache({ uptimeMs: Infinity });
  const writer = openSync(local().path, "r+");
  await sync(sinceBoot());
  closeSync(writer);
  expect(find([local()])).toEqual([undefined]);
  await sync(sinceBoot());
  expect(find([local()])).toEqual([sha256("old")]);
});

test("without the kernel's word on its writers, only a file from before the boot is remembered", () => {
  remember([local()], sha256("old"), cache({ uptimeMs: 7_200_000 }));
  expect(find([local()])).toEqual([undefined]);
  remember([local()], sha256("old"), cache({ uptimeMs: 60_000 }));
  expect(find([local()])).toEqual([sha256("old")]);
});

test("a ctime in whole seconds, as in an image with fixed times, proves nothing", () => {
  const file = { ...local(), modifiedMs: 1_700_000_000_000, changedMs: 1_700_000_000_000 };
  remember([file]);
  expect(find([file])).toEqual([undefined]);
});

test("an entry of 0.8.0 is not believed", () => {
  const file = { ...local(), device: 0, inode: 0 };
  remember([file]);
  const [table] = tables();
  const checksum = sha256(`0 0 ${file.size} ${file.modifiedMs} ${file.changedMs} ${sha256("old")}`).slice(0, 24);
  writeFileSync(table, Buffer.from(`${sha256("old")}${checksum}00000001`, "hex"));
  expect(find([file])).toEqual([undefined]);
});

test.each([
  ["its ciphertext", (file) => ({ ...file, attributes: { [s3EnvelopeAttribute]: "sealed" } })],
  ["parts", (file) => ({ ...file, etag: "0".repeat(64) })],
])("an etag of %s is not taken for the file's digest", async (_, change) => {
  const put = cluster.put.bind(cluster);
  jest.spyOn(cluster, "put").mockImplementation(async (...args) => {
    const result = await put(...args);
    return { ...result, file: change(result.file) };
  });
  await sync();
  expect(find([local()])).toEqual([undefined]);
});

testOnLinux("files are always read on a file system whose ctime is not trusted", () => {
  const directory = mkdtempSync("/dev/shm/quorumfs-test-");
  try {
    writeFileSync(join(directory, "a"), "old");
    const file = fileAt(join(directory, "a"));
    remember([file], sha256("old"), cache({ hasOwnCtime: undefined }));
    expect(find([file])).toEqual([undefined]);
    remember([file]);
    expect(find([file], cache({ hasOwnCtime: undefined }))).toEqual([undefined]);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test("damage to any byte of an entry makes it a miss, and the next run mends it", () => {
  // The first row, which keeps the table short.
  const file = { ...local(), device: 0, inode: 0 };
  remember([file]);
  const [table] = tables();
  const bytes = readFileSync(table);
  for (let at = 0; at < bytes.length; at += 1) {
    for (const damaged of [bytes.with(at, bytes[at] ^ 1), bytes.subarray(0, at)]) {
      writeFileSync(table, damaged);
      expect(find([file])).toEqual([undefined]);
    }
  }
  writeFileSync(table, Buffer.alloc(4096, "x"));
  remember([file]);
  expect(find([file])).toEqual([sha256("old")]);
});

test("a cache that cannot be written, or no place for one, is no error", async () => {
  await bench.write({ cache: "a file" });
  expect(await sync()).toMatchObject({ code: 0, err: "" });
  for (const digests of [cache(), cache({ environment: {} })])
    expect(await sync(digests)).toEqual({ code: 0, out: "delete 0, skip 1: 0 B\n", err: "" });
});

test("the cache is private, and one that others can write to is not believed", () => {
  remember([local()]);
  const [table] = tables();
  expect([table, join(table, "..")].map((path) => statSync(path).mode & 0o777)).toEqual([0o600, 0o700]);
  chmodSync(table, 0o666);
  expect(find([local()])).toEqual([undefined]);
});

test("two runs at once keep each other's entries", () => {
  const files = [0, 1].map((inode) => ({ ...local(), inode }));
  const runs = [cache(), cache()];
  for (const [at, digests] of runs.entries()) digests.find(files[at]);
  for (const [at, digests] of runs.entries()) remember([files[at]], sha256(`${at}`), digests);
  expect(find(files)).toEqual([sha256("0"), sha256("1")]);
});

test("the cache has a fixed size: new entries push others out", () => {
  const file = local();
  const inOneRow = Array.from({ length: 50 }, (_, at) => ({ ...file, device: 0, inode: at * 1_048_573 }));
  remember(inOneRow);
  expect(tables().map((path) => statSync(path).size)).toEqual([192]);
  expect(find(inOneRow).filter(Boolean)).toHaveLength(4);
  expect(find(inOneRow.slice(-1))).toEqual([sha256("old")]);
});

testOnLinux("files with neighbouring inodes are looked up with few reads", () => {
  const first = local();
  const files = Array.from({ length: 5000 }, (_, at) => ({ ...first, inode: first.inode + at }));
  remember(files);
  const reads = () => Number(/syscr: (\d+)/.exec(readFileSync("/proc/thread-self/io", "utf8"))[1]);
  const before = reads();
  expect(find(files)).toEqual(files.map(() => sha256("old")));
  expect(reads() - before).toBeLessThan(500);
});

test("a long run saves as it goes", () => {
  const [file, digests] = [local(), cache()];
  for (let inode = 0; inode < 10_000; inode += 1) digests.reading({ ...file, inode }, -1)(sha256("old"));
  expect(find([{ ...file, inode: 0 }])).toEqual([sha256("old")]);
});
