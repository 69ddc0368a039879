/** Tests the mount's logic, and the SDK's handle and cache that it uses, against a cluster in this process. */
import { randomBytes } from "node:crypto";
import * as local from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";
import { seededRandom, startCluster } from "@quorumfs/test-support";
import { isSoak } from "@quorumfs/test-support/suite";
import { errnoOf } from "../../src/errno.js";
import { caller, Machine, outcome } from "./machine.js";

const MiB = 1024 * 1024;
let cluster, client, directory;
let machines = [];
let folders = 0;

beforeAll(async () => {
  directory = await local.mkdtemp(join(tmpdir(), "quorumfs-mount-"));
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 8 } });
  client = await cluster.client();
});

afterEach(async () => {
  await Promise.all(machines.map(({ fs }) => fs.close()));
  machines = [];
});

afterAll(async () => {
  await cluster.close();
  await local.rm(directory, { recursive: true });
});

function mount(options) {
  const machine = new Machine({ cluster: client, stateDirectory: directory, ...options });
  machines.push(machine);
  return machine;
}

/** Two mounts of a new folder. */
function share(options = {}) {
  const prefix = `${folders++}/`;
  return { a: mount({ prefix, ...options }), b: mount({ prefix, ...options }), prefix, folder: `files/${prefix}` };
}

/** Its timers are real, but it shows the time that the test sets. */
function skewedClock(time) {
  const real = systemClock();
  return { nowMs: () => time.nowMs, wallMs: () => real.wallMs(), after: (...args) => real.after(...args) };
}

/** A client that records which of its methods are called. */
function recording() {
  const calls = [];
  const get = (target, name) =>
    name === "buckets" ? target.buckets : (...args) => (name !== "watch" && calls.push(name), target[name](...args));
  return { calls, cluster: new Proxy(client, { get }) };
}

describe("two mounts of one folder", () => {
  test("an open sees the last closed write, even if the mount has looked the file up before", async () => {
    const { a, b } = share();
    await a.writeFile("f", "one");
    const inode = await b.inode("f");
    await a.writeFile("f", "second");
    const file = await b.fs.files.open(inode, { reads: true, writes: false }, caller);
    expect(String(await b.read(file))).toBe("second");
  });

  test("when files are handled one after another, a create costs one listing, one check and one put, and a read costs one quorum read", async () => {
    const { calls, cluster } = recording();
    const { a, b } = share({ cluster });
    for (const name of ["f", "g"]) {
      calls.length = 0;
      await a.writeFile(name, name);
      expect(await b.text(name)).toBe(name);
    }
    expect(calls).toEqual(["list", "checkPut", "put", "open"]);
  });

  test("a listing spares the lookups of its directories, unless they have changed or moved since", async () => {
    const { a, b, folder } = share();
    for (const path of ["top", "top/marked", "top/late", "top/moved"]) await a.mkdir(path);
    await a.fs.setMetadata(await a.inode("top/marked"), { mode: 0o700 }, caller);
    for (const name of ["bare", "edited"]) await client.put(`${folder}top/${name}/f`, "");
    const listing = b.fs.list(await b.inode("top"));
    const [, , bare, edited, late, marked] = await listing.from(0, caller);
    expect([bare, marked].map((entry) => b.fs.inodeOf(entry)?.stat.mode)).toEqual([0o755, 0o700]);
    await b.rmdir("top/late");
    await b.fs.setMetadata(await b.inode("top/edited"), { mode: 0o700 }, caller);
    expect([edited, late].map((entry) => b.fs.inodeOf(entry))).toEqual([undefined, undefined]);
    await b.rename("top", "renamed");
    expect((await listing.from(6, caller)).map((entry) => b.fs.inodeOf(entry))).toEqual([undefined]);
  });

  test("an open does not reuse the result of an earlier stat", async () => {
    const { a, b } = share();
    for (const name of ["first", "f", "g"]) await a.writeFile(name, "old");
    await b.text("first");
    await b.inode("f");
    await a.writeFile("f", "new");
    expect(await b.text("f")).toBe("new");
    // A listing lets the kernel cache the name, so that the open comes without a lookup.
    const cached = Object.assign(await b.inode("g"), { isNameCached: true });
    await a.writeFile("g", "new");
    expect(String(await b.read(await b.fs.files.open(cached, { reads: true, writes: false }, caller)))).toBe("new");
  });

  test("when files are read one after another, one with unreadable content can still be deleted", async () => {
    const open = (name, options) =>
      name.endsWith("/bad")
        ? Promise.reject(new QuorumError({ code: "unavailable", message: "no copy" }))
        : client.open(name, options);
    const get = (target, name) => (name === "open" ? open : (target[name].bind?.(target) ?? target[name]));
    const { a, b } = share({ cluster: new Proxy(client, { get }) });
    for (const name of ["good", "bad"]) await a.writeFile(name, name);
    await b.text("good");
    await b.unlink("bad");
    expect(await a.readdir("")).toEqual(["good"]);
  });

  test("after a failed lookup, files and directories are found even if similar names sort before them", async () => {
    const { a, folder } = share();
    for (const path of ["d.txt", "d/f", "e/f", "f", "g0", "h.txt"]) await client.put(folder + path, "");
    const kinds = [];
    for (const name of ["d", "e", "f", "g", "h"]) {
      await outcome(a.inode("missing"));
      kinds.push(await a.inode(name).then(({ kind }) => kind, errnoOf));
    }
    expect(kinds).toEqual(["directory", "directory", "file", "ENOENT", "ENOENT"]);
  });

  describe("a large file that is written sequentially", () => {
    const content = randomBytes(4 * MiB + 9);
    const begin = async () => {
      const { calls, cluster } = recording();
      const { a, b } = share({ cluster });
      const file = await a.open("f", "w");
      await a.write(file, 0, content);
      return { a, b, file, puts: () => calls.filter((name) => name === "put").length };
    };

    test("is uploaded before it is closed, and appears on close with its latest metadata", async () => {
      const { a, b, file, puts } = await begin();
      expect([puts(), await outcome(b.inode("f"))]).toEqual([1, "ENOENT"]);
      await a.write(file, content.length, "end");
      await a.fs.setMetadata(file.inode, { mode: 0o600 }, caller);
      await a.close(file);
      expect((await b.readFile("f")).equals(Buffer.concat([content, Buffer.from("end")]))).toBe(true);
      expect([puts(), (await b.inode("f")).stat.mode]).toEqual([1, 0o600]);
    });

    test.each([
      ["goes back", (a, file) => a.write(file, 0, "head"), Buffer.concat([Buffer.from("head"), content.subarray(4)])],
      [
        "truncates it",
        (a, { inode }) => a.fs.files.truncate(inode, { size: MiB, isOpen: true }, caller),
        content.subarray(0, MiB),
      ],
    ])("is sent again if the writer %s", async (_what, change, expected) => {
      const { a, b, file, puts } = await begin();
      await change(a, file);
      await a.close(file);
      expect([puts(), (await b.readFile("f")).equals(expected)]).toEqual([2, true]);
    });

    test("is kept under another name if another machine closes first", async () => {
      const { a, b, file } = await begin();
      await b.writeFile("f", "first");
      expect([await outcome(a.close(file)), await b.text("f")]).toEqual(["ESTALE", "first"]);
      expect(content.equals((await client.get(a.errors[0].keptAs)).content)).toBe(true);
    });
  });

  test("an open reader keeps its version, while a later open gets the new one", async () => {
    const { a, b } = share();
    const first = randomBytes(200_000);
    await a.writeFile("f", first);
    const reader = await b.open("f", "r");
    await a.writeFile("f", "second");
    expect(await outcome(b.fs.files.open(reader.inode, reader, caller))).toBe("ESTALE");
    expect(await b.text("f")).toBe("second");
    expect((await b.read(reader)).equals(first)).toBe(true);
  });

  test("a race to create exclusively, mkdir, or rename without replacing has exactly one winner", async () => {
    const { a, b } = share();
    await Promise.all([a.writeFile("a", "a"), b.writeFile("b", "b")]);
    const races = [
      [a.open("lock", "wx"), b.open("lock", "wx")],
      [a.mkdir("d"), b.mkdir("d")],
      [a.rename("a", "t", true), b.rename("b", "t", true)],
    ].map(async (race) => (await Promise.all(race.map(outcome))).sort());
    expect(await Promise.all(races)).toEqual(Array(3).fill(["EEXIST", "ok"]));
  });

  test("cp announces no empty file, and its O_EXCL is decided at the close", async () => {
    const { a, b, folder } = share({ processes: { nameOf: () => "cp", staysOpen: () => false } });
    const file = await a.open("f", "wx");
    await a.write(file, 0, "copy");
    await client.put(`${folder}f`, "", { ifAbsent: true });
    expect([await outcome(a.close(file)), await b.text("f")]).toEqual(["ESTALE", ""]);
  });

  test("concurrent appends from both mounts are all stored", async () => {
    const { a, b } = share();
    const lines = (who) => Array.from({ length: 10 }, (_, index) => `${who}${index}\n`);
    const append = async (machine, who) => {
      for (const line of lines(who)) await machine.writeFile("log", line, "a");
    };
    await Promise.all([append(a, "a"), append(b, "b")]);
    expect((await a.text("log")).split(/(?<=\n)/).sort()).toEqual([...lines("a"), ...lines("b")]);
  });

  test.each([
    ["is stored at once", "", "new", "ok"],
    ["arrives even if the truncation conflicts", "+", "old+new", "ESTALE"],
  ])("an append after ftruncate %s", async (_what, other, expected, closed) => {
    const { a, b } = share();
    await a.writeFile("log", "old");
    const log = await a.open("log", "a");
    await a.fs.files.truncate(log.inode, { size: 0, isOpen: true }, caller);
    if (other) await b.writeFile("log", other, "a");
    await a.write(log, undefined, "new");
    expect([await b.text("log"), await outcome(a.close(log))]).toEqual([expected, closed]);
  });

  describe("a file that is open for editing while a logger on the same mount appends", () => {
    const begin = async () => {
      const { a, b } = share();
      await a.writeFile("f", "one");
      const [log, editor] = [await a.open("f", "a"), await a.open("f", "r+")];
      return { a, b, log, editor };
    };

    test.each([
      ["replaced it with as many bytes", "w", "two+!"],
      ["appended to it", "a", "onetwo+!"],
    ])("keeps its version if another machine has %s", async (_what, flags, expected) => {
      const { a, b, log, editor } = await begin();
      await b.writeFile("f", "two", flags);
      for (const text of "+!") await a.write(log, undefined, text);
      expect([String(await a.read(editor)), await a.text("f")]).toEqual(["one", expected]);
      expect(await outcome(a.write(editor, 0, "ONE"))).toBe("ESTALE");
      expect([await outcome(a.close(editor)), await b.text("f")]).toEqual(["ESTALE", expected]);
    });

    test("follows those appends after a rename", async () => {
      const { a, log, editor } = await begin();
      await a.write(log, undefined, "+");
      await a.rename("f", "g");
      await a.write(log, undefined, "!");
      expect([String(await a.read(editor)), editor.inode.appends.isBehind]).toEqual(["one+!", false]);
    });

    test("follows those appends, even after a chmod, but not a later write of another machine", async () => {
      const { a, b, log, editor } = await begin();
      await a.write(log, undefined, "+");
      await b.fs.setMetadata(await b.inode("f"), { mode: 0o600 }, caller);
      await a.write(log, undefined, "!");
      await b.writeFile("f", "two");
      expect(String(await a.read(editor))).toBe("one+!");
    });
  });

  test.each([
    ["an existing file", "r+", "B-text"],
    ["a new file", "w", "B"],
  ])("the second of two concurrent edits of %s fails, and is kept beside it", async (_what, flags, kept) => {
    const { a, b } = share();
    if (flags === "r+") await a.writeFile("f", "--text");
    const [first, second] = [await a.open("f", flags), await b.open("f", flags)];
    await Promise.all([a.write(first, 0, "A"), b.write(second, 0, "B")]);
    await a.close(first);
    expect(await outcome(b.close(second))).toBe("ESTALE");
    expect(await b.text("f")).toBe(kept.replace("B", "A"));
    expect(b.errors).toMatchObject([{ event: "mount.changes-kept" }]);
    const [, beside] = await a.readdir("");
    expect([beside, await a.text(beside)]).toEqual([expect.stringMatching(/^f\.conflict-\w{8}$/), kept]);
  });

  test.each([
    ["replaced", (name) => client.put(name, "other")],
    ["deleted", (name) => client.delete(name)],
  ])("a job's writes fail once its file is %s, and its output is kept with the file's metadata", async (_what, act) => {
    // On a clock that stands still, only the feed can tell.
    const { a, folder } = share({ clock: skewedClock({ nowMs: 0 }) });
    const attributes = { mode: "100600", "s3:tags": "class=secret" };
    await client.put(`${folder}f.csv`, "old", { attributes });
    await cluster.waitUntil("it watches the feed", async () => a.fs.inodes.validMs(await a.inode("f.csv")) > 1000);
    const file = await a.open("f.csv", "w");
    await a.write(file, 0, "one ");
    a.expired.length = 0;
    await act(`${folder}f.csv`);
    await cluster.waitUntil("the feed has reported it", () => a.expired.includes("f.csv"));
    const calls = [() => a.write(file, 4, "two"), () => a.write(file, 4, "three"), () => a.close(file)];
    for (const call of calls) expect(await outcome(call())).toBe("ESTALE");
    expect(a.errors).toMatchObject([{ keptAs: expect.stringMatching(/\/f\.csv\.conflict-\w{8}\.csv$/) }]);
    const kept = await client.get(a.errors[0].keptAs);
    expect([String(Buffer.from(kept.content)), kept.file.attributes]).toMatchObject(["one two", attributes]);
  });

  test("a conflicting edit is kept locally if the key may write no other name", async () => {
    const denied = new QuorumError({ code: "permission_denied", message: "only f" });
    const put = (name, ...rest) => (name.endsWith("/f") ? client.put(name, ...rest) : Promise.reject(denied));
    const { a, b } = share({ cluster: intercepting("put", put) });
    const file = await a.open("f", "w");
    await a.write(file, 0, "second");
    await b.writeFile("f", "first");
    expect([await outcome(a.close(file)), await b.readdir("")]).toEqual(["ESTALE", ["f"]]);
    expect(await local.readFile(a.errors[0].keptAt, "utf8")).toBe("second");
  });

  test("a chmod does not conflict with another machine's edit, and both take effect", async () => {
    const time = { nowMs: 0 };
    const { a, b, folder } = share({ clock: skewedClock(time) });
    await a.writeFile("f", "old");
    const file = await a.open("f", "r+");
    await a.write(file, 0, "n");
    await b.fs.setMetadata(await b.inode("f"), { mode: 0o600 }, caller);
    time.nowMs += 1000;
    await a.write(file, 1, "ew");
    await a.close(file);
    expect(await b.text("f")).toBe("new");
    expect((await client.stat(`${folder}f`)).file.attributes.mode).toBe("0100600");
  });

  test("a rename does not delete what was written to the source after the copy", async () => {
    const prefix = "overtaken/";
    const overtaking = new Proxy(client, {
      get: (target, name) =>
        name === "copy"
          ? (...args) => target.copy(...args).finally(() => target.put(`files/${prefix}from`, "later"))
          : (target[name].bind?.(target) ?? target[name]),
    });
    const a = mount({ prefix, cluster: overtaking });
    await a.writeFile("from", "first");
    await a.rename("from", "to");
    expect([await a.text("from"), await a.text("to")]).toEqual(["later", "first"]);
  });

  test("the change feed invalidates a cached name that another machine has changed", async () => {
    const { a, b } = share();
    await a.writeFile("f", "one");
    await cluster.waitUntil("mount b is watching the feed", async () => b.fs.inodes.validMs(await b.inode("f")) > 1000);
    b.expired.length = 0;
    await a.unlink("f");
    await cluster.waitUntil("the name has been invalidated", () => b.expired.includes("f"));
  });
});

/** A client whose method `name` is replaced. */
const intercepting = (name, method) =>
  new Proxy(client, { get: (target, key) => (key === name ? method : (target[key].bind?.(target) ?? target[key])) });

describe("when the cluster refuses writes", () => {
  /** A folder with the file `latest`. Puts fail while `disk.isFull`, but copies do not, as those of empty files may not. */
  async function begin(options) {
    const disk = { isFull: false };
    const full = new QuorumError({ code: "resource_exhausted", message: "full", details: { storageFull: true } });
    const get = (target, name) =>
      disk.isFull && ["put", "checkPut"].includes(name)
        ? () => Promise.reject(full)
        : (target[name].bind?.(target) ?? target[name]);
    const { a, b } = share({ cluster: new Proxy(client, { get }), ...options });
    await a.writeFile("latest", "good");
    return { a, b, disk };
  }

  /** As `t=$(mktemp); dump >$t` on a disk that fills meanwhile, and has room again afterwards. */
  async function failSave({ a, disk }, path) {
    await a.close(await a.open(path, "wx"));
    const file = await a.open(path, "w");
    await a.write(file, 0, "dump");
    disk.isFull = true;
    expect(await outcome(a.close(file))).toBe("ENOSPC");
    disk.isFull = false;
    return file.inode;
  }

  test("a file whose save has failed refuses rename and fsync until it is saved again", async () => {
    const { a, b, disk } = await begin();
    const { id } = await failSave({ a, disk }, "t");
    a.fs.inodes.forget(id, 1);
    await a.fs.setMetadata(await a.inode("t"), { mode: 0o600 }, caller);
    await a.close(await a.open("t", "r+"));
    await a.writeFile("t", "footer", "a");
    expect(await outcome(a.fs.files.sync(await a.inode("t"), caller))).toBe("ENOSPC");
    expect([await outcome(a.rename("t", "latest")), await b.text("latest")]).toEqual(["ENOSPC", "good"]);
    await a.writeFile("t", "again");
    await a.rename("t", "latest");
    expect(await b.text("latest")).toBe("again");
  });

  test("the empty file that a failed save has left cannot be copied", async () => {
    const { a, disk } = await begin();
    await failSave({ a, disk }, "t");
    expect(await outcome(a.open("t", "r"))).toBe("ENOSPC");
  });

  test("its directory does not move either, until another machine has written the file", async () => {
    const { a, b, disk } = await begin();
    await a.mkdir("new");
    await failSave({ a, disk }, "new/t");
    expect([await outcome(a.rename("new", "done")), await b.readdir("")]).toEqual(["ENOSPC", ["latest", "new/"]]);
    await b.writeFile("new/t", "other");
    await a.rename("new", "done");
    await a.rename("done/t", "latest");
  });

  test("an open fails, unless it may be only for reading, and an empty file that was refused replaces nothing", async () => {
    const { a, disk } = await begin();
    await a.close(await a.open("t", "wx"));
    disk.isFull = true;
    for (const path of ["new", "latest", "t"]) expect(await outcome(a.open(path, "w"))).toBe("ENOSPC");
    await a.close(await a.open("latest", "r+"));
    expect(await outcome(a.rename("t", "latest"))).toBe("ENOSPC");
    await a.rename("latest", "older");
    expect([await a.readdir(""), await a.text("older")]).toEqual([["older", "t"], "good"]);
  });

  test("a write fails once the upload has, and the part before it is never stored", async () => {
    const { a, b, disk } = await begin();
    const file = await a.open("latest", "w");
    disk.isFull = true;
    await outcome(a.write(file, 0, Buffer.alloc(4 * MiB)));
    await cluster.waitUntil("a write fails", async () => (await outcome(a.write(file, file.inode.size, "x"))) !== "ok");
    disk.isFull = false;
    expect([await outcome(a.write(file, 0, "x")), await outcome(a.close(file))]).toEqual(["ENOSPC", "ENOSPC"]);
    expect([await b.text("latest"), a.errors]).toMatchObject(["good", [{ event: "mount.changes-kept" }]]);
  });

  test.each([
    ["a second after the open", "latest", "w", 1000],
    ["at once if only an empty file was accepted", "new", "wx", 0],
  ])("a small write fails %s", async (_when, path, flags, laterMs) => {
    const time = { nowMs: 0 };
    const { a, b, disk } = await begin({ clock: skewedClock(time) });
    const file = await a.open(path, flags);
    disk.isFull = true;
    time.nowMs += laterMs;
    expect(await outcome(a.write(file, 0, "x"))).toBe("ENOSPC");
    disk.isFull = false;
    expect([await outcome(a.close(file)), await b.text("latest")]).toEqual(["ENOSPC", "good"]);
  });

  /** A client whose DataNodes report this much room, less what `put` has sent. */
  function withRoom(roomBytes, reclaimableBytes = 0) {
    const disk = { sentBytes: 0, reports: 0, freedAtReport: Infinity };
    const methods = {
      async status() {
        const status = await client.status();
        const load = { diskUsedBytes: 0, diskFreeBytes: roomBytes - disk.sentBytes, reclaimableBytes };
        if ((disk.reports += 1) >= disk.freedAtReport) load.diskFreeBytes += reclaimableBytes;
        // All but one are down, which takes no room away.
        const nodes = Array.from({ length: status.replicas }, (_, at) => ({
          role: "active",
          ...(at === 0 && { load }),
        }));
        return { ...status, nodes };
      },
      put: (name, content, options) =>
        client.put(name, content, {
          ...options,
          onProgress(progress) {
            disk.sentBytes = progress.bytes;
            options.onProgress?.(progress);
          },
        }),
    };
    return {
      disk,
      ...share({ cluster: new Proxy(client, { get: (all, key) => methods[key] ?? all[key].bind?.(all) ?? all[key] }) }),
    };
  }

  test("near the end of the room, writes wait for the upload, and fail before it is used up", async () => {
    const { a, b, disk } = withRoom(20 * MiB);
    const file = await a.open("dump", "w");
    await a.write(file, 0, Buffer.alloc(13 * MiB));
    expect(disk.sentBytes).toBeGreaterThanOrEqual(4 * MiB);
    expect(await outcome(a.write(file, 13 * MiB, Buffer.alloc(4 * MiB)))).toBe("ENOSPC");
    expect([await outcome(a.close(file)), await b.readdir("")]).toEqual(["ENOSPC", []]);
  });

  test("a file that is uploaded only at its close may count on the room of deleted content", async () => {
    const { a } = withRoom(6 * MiB, 2 * MiB);
    const file = await a.open("image", "w");
    expect([await outcome(a.write(file, 2 * MiB, "x")), await outcome(a.close(file))]).toEqual(["ok", "ok"]);
  });

  test("on a full disk, a write waits for the room of a file that has just been deleted", async () => {
    const { a, disk } = withRoom(MiB, 20 * MiB);
    disk.freedAtReport = 3;
    const file = await a.open("today", "w");
    expect([await outcome(a.write(file, 0, Buffer.alloc(MiB))), await outcome(a.close(file))]).toEqual(["ok", "ok"]);
  });

  test("df shows a quota, and a write beyond it fails, unless it replaces as much", async () => {
    await client.buckets.create("capped", { quotaBytes: MiB });
    await client.put("capped/old", Buffer.alloc(0.75 * MiB));
    const { a } = share({ bucket: "capped", prefix: "" });
    await cluster.waitUntil("df shows it", async () => (await a.fs.room.space()).freeBytes === MiB / 4);
    await a.writeFile("old", Buffer.alloc(0.75 * MiB));
    const file = await a.open("new", "w");
    expect([await outcome(a.write(file, MiB / 2, "x")), await outcome(a.close(file))]).toEqual(["EDQUOT", "EDQUOT"]);
  });

  test("a failed fsync can be repeated", async () => {
    const { a, b, disk } = await begin();
    const file = await a.open("latest", "w");
    await a.write(file, 0, "one");
    disk.isFull = true;
    expect(await outcome(a.fs.files.sync(file.inode, caller))).toBe("ENOSPC");
    disk.isFull = false;
    await a.fs.files.sync(file.inode, caller);
    await a.write(file, 3, "two");
    await a.close(file);
    expect(await b.text("latest")).toBe("onetwo");
  });
});

describe("renaming a directory", () => {
  test("moves files with their attributes, empty directories, and files that are open", async () => {
    const { a, b, folder } = share();
    const attributes = { "content-type": "text/x-own", "s3:tags": "a=b", owner: "me" };
    await client.put(`${folder}in/deep/f.html`, "f", { attributes });
    await a.mkdir("in/empty");
    await a.fs.setMetadata(await a.inode("in"), { mode: 0o700 }, caller);
    const [open, deep] = [await a.open("in/open", "w"), await a.inode("in/deep")];
    await a.write(open, 0, "one");
    await a.rename("in", "done");
    await a.write(open, 3, "two");
    await a.close(open);
    expect([await b.readdir(""), await b.readdir("done")]).toEqual([["done/"], ["deep/", "empty/", "open"]]);
    expect([await b.text("done/open"), (await b.inode("done")).stat.mode]).toEqual(["onetwo", 0o700]);
    expect((await client.stat(`${folder}done/deep/f.html`)).file.attributes).toMatchObject(attributes);
    expect((await a.inode("done/deep")).id).toBe(deep.id);
  });

  test("leaves what another machine writes meanwhile in the old directory, which keeps its mode", async () => {
    const copy = async (from, ...rest) => {
      const result = await client.copy(from, ...rest);
      if (from.endsWith("/f")) for (const path of ["in/f", "in/new"]) await b.writeFile(path, "later");
      return result;
    };
    const { a, b, folder } = share({ cluster: intercepting("copy", copy) });
    await client.put(`${folder}in/f`, "first");
    await a.fs.setMetadata(await a.inode("in"), { mode: 0o700 }, caller);
    await a.rename("in", "done");
    expect([await a.text("done/f"), await a.text("in/f"), await a.text("in/new")]).toEqual(["first", "later", "later"]);
    expect((await a.inode("in")).stat.mode).toBe(0o700);
  });

  test("moves a file that was replaced after the listing with its new mode", async () => {
    const copy = async (from, ...rest) => {
      if (from.endsWith("/")) await client.put(`${from}f`, "secret", { attributes: { mode: "100600" } });
      return client.copy(from, ...rest);
    };
    const { a, folder } = share({ cluster: intercepting("copy", copy) });
    await a.mkdir("in");
    await client.put(`${folder}in/f`, "public");
    await a.rename("in", "done");
    expect([await a.text("done/f"), (await a.inode("done/f")).stat.mode]).toEqual(["secret", 0o600]);
  });

  test("loses nothing if it fails halfway, and replaces no file that has appeared in the target", async () => {
    const copy = async (from, to, options) => {
      if (to.endsWith("done/g")) await client.put(to, "other");
      return client.copy(from, to, options);
    };
    const { a, folder } = share({ cluster: intercepting("copy", copy) });
    for (const name of "fg") await client.put(`${folder}in/${name}`, name);
    expect(await outcome(a.rename("in", "done"))).toBe("EEXIST");
    // GNU mv does this next, because the target is now a directory.
    expect(await outcome(a.rename("in", "done/in"))).toBe("ENOTEMPTY");
    expect([await a.text("done/f"), await a.text("in/g"), await a.text("done/g")]).toEqual(["f", "g", "other"]);
    await a.fs.rename(await a.child("in"), await a.child("done/in"), { ifAbsent: true }, { ...caller, pid: 2 });
  });

  test("moves nothing into itself through a working directory that was deleted and made again", async () => {
    const { a, b } = share();
    await b.mkdir("in");
    const parent = await a.inode("in");
    await b.rmdir("in");
    expect(await outcome(a.inode("in"))).toBe("ENOENT");
    await b.mkdir("in");
    await b.writeFile("in/f", "text");
    const rename = async (from, name) =>
      a.fs.rename(await a.child(from), { parent, name }, { ifAbsent: false }, caller);
    expect(await outcome(rename("in", "sub"))).toBe("EINVAL");
    expect([await outcome(rename("in/f", "f")), await b.readdir("in")]).toEqual(["EINVAL", ["f"]]);
  });

  test("moves nothing if the target has entries, or if a path would be too long", async () => {
    const { a, folder } = share();
    for (const path of ["in/a", `in/${"z/".repeat(450)}f`, "full/f"]) await client.put(folder + path, "");
    expect(await outcome(a.rename("in", "full"))).toBe("ENOTEMPTY");
    expect(await outcome(a.rename("in", "n".repeat(200)))).toBe("ENAMETOOLONG");
    expect([await a.readdir(""), await a.readdir("in")]).toEqual([
      ["full/", "in/"],
      ["a", "z/"],
    ]);
  });
});

describe("in a versioned bucket", () => {
  beforeAll(() => client.buckets.create("saves", { versioning: "enabled" }));
  const history = async (prefix) => {
    const versions = [];
    for await (const { path, size, isDeleteMarker } of client.versions("saves", { prefix }))
      versions.push(`${path.slice(prefix.length)} ${isDeleteMarker ? "deleted" : size}`);
    return versions;
  };

  test.each([
    ["tmp123", "wx"],
    ["f.tmp", "w"],
  ])("a save through the file %s leaves one version", async (name, flags) => {
    const { a, prefix } = share({ bucket: "saves" });
    await a.writeFile(name, "text", flags);
    await a.fs.setMetadata(await a.inode(name), { mode: 0o600 }, caller);
    await a.rename(name, "f");
    expect(await history(prefix)).toEqual(["f 4"]);
  });

  test("the rename of any other file keeps its history", async () => {
    const { a, b, prefix } = share({ bucket: "saves" });
    for (const name of ["f", "g.tmp", "h.tmp"]) await a.writeFile(name, "1");
    await a.writeFile("g.tmp", "22");
    await b.writeFile("h.tmp", "22");
    for (const [from, to] of [
      ["f", "f~"],
      ["g.tmp", "g"],
      ["h.tmp", "h"],
    ])
      await a.rename(from, to);
    expect((await history(prefix)).join()).toBe(
      "f deleted,f 1,f~ 1,g 2,g.tmp deleted,g.tmp 2,g.tmp 1,h 2,h.tmp deleted,h.tmp 2,h.tmp 1",
    );
  });

  test("a minute after a save, changes make versions of their own", async () => {
    const time = { nowMs: 0 };
    const { a, prefix } = share({ bucket: "saves", clock: skewedClock(time) });
    await a.close(await a.open("empty", "wx"));
    await a.writeFile("f", "1");
    time.nowMs = 60_000;
    await a.writeFile("empty", "1");
    await a.fs.setMetadata(await a.inode("f"), { mode: 0o600 }, caller);
    expect(await history(prefix)).toEqual(["empty 1", "empty 0", "f 1", "f 1"]);
  });

  test("a key that may not purge can save, and is refused only once", async () => {
    let refusals = 0;
    const remove = async (name, options) => {
      if (!options.versionId) return client.delete(name, options);
      refusals += 1;
      throw new QuorumError({ code: "permission_denied", message: "no purge right" });
    };
    const { a } = share({ bucket: "saves", cluster: intercepting("delete", remove) });
    for (const flags of ["w", "wx"]) {
      await a.writeFile("f.tmp", flags, flags);
      await a.rename("f.tmp", "f");
    }
    expect([await a.readdir(""), await a.text("f"), refusals]).toEqual([["f"], "wx", 1]);
  });
});

describe("metadata", () => {
  test.each([
    ["new content", "w", 0, {}],
    ["an edit", "r+", 1, {}],
    ["a write at the end", "r+", 3, { "content-encoding": "gzip" }],
    ["an append", "a", undefined, { "content-encoding": "gzip" }],
  ])("%s keeps the attributes of the file, and drops those of the old content", async (_what, flags, offset, kept) => {
    const { a, folder } = share();
    const ofFile = { "s3:tags": "a=b", "cache-control": "no-store", owner: "me" };
    const ofContent = { "content-encoding": "gzip", md5chksum: "old", "s3:content": "{}" };
    await client.put(`${folder}old`, "old", { attributes: { ...ofFile, ...ofContent } });
    await a.rename("old", "f");
    expect((await client.stat(`${folder}f`)).file.attributes).toMatchObject(ofContent);
    const file = await a.open("f", flags);
    await a.write(file, offset, "new");
    await a.close(file);
    const { mtime: _, ...attributes } = (await client.stat(`${folder}f`)).file.attributes;
    expect(attributes).toEqual({ ...ofFile, ...kept });
  });

  test.each([
    ["a new file that is renamed over it", "write t, rename t f", "a=f"],
    ["one that was created exclusively", "claim t, rename t f", "a=f"],
    ["a new file after it was moved aside", "rename f f~, write f, unlink f~", "a=f"],
    ["a new file that is renamed after that", "write t, rename f f~, rename t f", "a=f"],
    ["no file with tags of its own", "rename g f", "a=g"],
    ["no file after it was moved elsewhere", "mkdir d, rename f d/f, write f", undefined],
    ["no later file with the temporary name", "write t, rename t g, write t, unlink f, rename t f", undefined],
  ])("a file's tags pass on to %s", async (_what, steps, tags) => {
    const { a, folder } = share();
    for (const name of "fg") await client.put(folder + name, "old", { attributes: { "s3:tags": `a=${name}` } });
    for (const name of "fg") await a.inode(name);
    const write = async (path, flags) => {
      await a.writeFile(path, "new", flags);
      await a.fs.setMetadata(await a.inode(path), { mode: 0o600 }, caller);
    };
    const own = { write: (path) => write(path, "w"), claim: (path) => write(path, "wx") };
    for (const [step, ...paths] of steps.split(", ").map((one) => one.split(" ")))
      await (own[step] ?? a[step]).apply(a, paths);
    expect((await client.stat(`${folder}f`)).file.attributes["s3:tags"]).toBe(tags);
  });

  test("a file that has SSE-S3 from the disks keeps it when an editor replaces it", async () => {
    const { a, folder } = share();
    for (const name of "fg") await client.put(folder + name, "old", { attributes: { "s3:encryption": "AES256" } });
    for (const name of "fg") await a.inode(name);
    await a.writeFile("t", "new");
    await a.rename("t", "f");
    await a.rename("g", "g~");
    await a.writeFile("g", "new");
    for (const name of "fg") expect((await client.stat(folder + name)).file.attributes["s3:encryption"]).toBe("AES256");
  });

  test("a log that another machine has rotated returns with its mode and owner", async () => {
    const { a, b } = share();
    const log = await a.open("log", "a");
    await a.fs.setMetadata(log.inode, { mode: 0o600, uid: 7 }, caller);
    await a.write(log, undefined, "one");
    await b.rename("log", "log.1");
    await a.write(log, undefined, "two");
    expect((await b.inode("log")).stat).toMatchObject({ mode: 0o600, uid: 7, size: 3 });
  });

  test.each([
    ["f", "33152", "file", 0o600],
    ["f", "41471", "symlink", 0o777],
    ["f/", "16832", "directory", 0o700],
    ["f/", "448", "directory", 0o700],
    ["f/", "41777", "directory", 0o1777],
    ["f/", "755", "directory", 0o755],
  ])("%s with the mode %s, as s3fs or others write it, is a %s", async (path, text, kind, mode) => {
    const { a, folder } = share();
    await client.put(folder + path, "", { attributes: { mode: text } });
    expect((await a.inode("f")).stat).toMatchObject({ kind, mode });
  });

  test("the content type comes from the name, unless somebody has set another", async () => {
    const { a, folder } = share();
    for (const name of ["a.HTML", ".b.css.x1y2z3"]) await a.writeFile(name, "x");
    await client.put(`${folder}c`, "", { attributes: { "content-type": "text/x-own" } });
    await a.rename(".b.css.x1y2z3", "b.css");
    await a.rename("c", "c.png");
    const typeOf = async (name) => (await client.stat(folder + name)).file.attributes["content-type"];
    expect(await Promise.all(["a.HTML", "b.css", "c.png"].map(typeOf))).toEqual([
      "text/html",
      "text/css",
      "text/x-own",
    ]);
  });

  test("a directory's time changes with its entries on all machines, and can still be set", async () => {
    const { a, b, folder } = share();
    const timeOn = async (machine) => (await machine.inode("d")).stat.mtimeNs;
    await a.mkdir("d");
    await cluster.waitUntil("mount b is watching the feed", async () => b.fs.inodes.validMs(await b.inode("d")) > 1000);
    const seen = await timeOn(b);
    await client.put(`${folder}d/package/module.py`, "");
    await cluster.waitUntil("mount b shows a later time", async () => (await timeOn(b)) > seen);
    for (const change of [() => a.writeFile("d/f", ""), () => a.rename("d/f", "d/g"), () => a.unlink("d/g")]) {
      const before = await timeOn(a);
      await change();
      expect(await timeOn(a)).toBeGreaterThan(before);
    }
    await a.fs.setMetadata(await a.inode("d"), { mtimeNs: 5n }, caller);
    expect([await timeOn(a), await timeOn(b)]).toEqual([5n, 5n]);
  });
});

describe("one mount", () => {
  test("random operations give the same results as on a local directory", async () => {
    const seed = 1;
    const random = seededRandom(seed);
    const below = (limit) => Math.floor(random.fraction() * limit);
    const pick = (items) => items[below(items.length)];
    const { a, b } = share();
    const root = await local.mkdtemp(join(directory, "model-"));
    const at = (path) => join(root, path);
    const names = () => pick(["f", "g", "d/f", "d/g"]);
    const open = [];
    const agree = async (ours, theirs) => {
      const [mine, expected] = await Promise.all([ours.catch(errnoOf), theirs.catch(({ code }) => code)]);
      if (typeof mine === "string" || typeof expected === "string")
        expect({ seed, mine }).toEqual({ seed, mine: expected });
      return [mine, expected];
    };
    const withFile = (act) => () => open.length > 0 && act(...pick(open));
    const steps = [
      async (path = names(), flags = pick(["r+", "w+", "wx+"])) => {
        const pair = await agree(a.open(path, flags), local.open(at(path), flags));
        if (typeof pair[0] !== "string") open.push(pair);
      },
      ...Array(2).fill(
        withFile((file, model, bytes = randomBytes(1 + below(60_000)), offset = below(120_000)) =>
          agree(a.write(file, offset, bytes), model.write(bytes, 0, bytes.length, offset)),
        ),
      ),
      withFile((file, model, size = below(180_000)) =>
        agree(a.fs.files.truncate(file.inode, { size, isOpen: true }, caller), model.truncate(size)),
      ),
      withFile(async (file, model, offset = below(100_000)) => {
        const { buffer, bytesRead } = await model.read(Buffer.alloc(70_000), 0, 70_000, offset);
        expect((await a.read(file, offset, 70_000)).equals(buffer.subarray(0, bytesRead))).toBe(true);
      }),
      withFile((file) => a.fs.files.sync(file.inode, caller)),
      ([file, model] = open.shift() ?? []) => file && agree(a.close(file), model.close()),
      (path = names(), text = `${below(1000)}\n`) =>
        agree(a.writeFile(path, text, "a"), local.appendFile(at(path), text)),
      (from = names(), to = names()) => from !== to && agree(a.rename(from, to), local.rename(at(from), at(to))),
      (path = names()) => agree(a.unlink(path), local.unlink(at(path))),
      () => (below(2) ? agree(a.mkdir("d"), local.mkdir(at("d"))) : agree(a.rmdir("d"), local.rmdir(at("d")))),
      async () => {
        const listed = (await a.readdir("")).map((name) => name.replace("/", ""));
        expect(listed).toEqual((await local.readdir(root)).sort());
      },
    ];
    const count = isSoak ? 3000 : 250;
    for (let step = 0; step < count; step += 1) await pick(steps)();
    for (const [file, model] of open) await agree(a.close(file), model.close());
    for (const path of ["f", "g", "d/f", "d/g"]) {
      const [mine, expected] = await agree(b.readFile(path), local.readFile(at(path)));
      expect(Buffer.from(mine).equals(Buffer.from(expected))).toBe(true);
    }
  }, 600_000);

  test("a file larger than the scratch space is stored in steps", async () => {
    const { a, b } = share({ scratchBytesMax: 4 * MiB });
    const content = randomBytes(9 * MiB);
    const file = await a.open("f", "w");
    for (let at = 0; at < content.length; at += MiB) {
      await a.write(file, at, content.subarray(at, at + MiB));
      expect(file.inode.changes.scratchBytes).toBeLessThan(5 * MiB);
    }
    await a.close(file);
    expect((await b.readFile("f")).equals(content)).toBe(true);
  });

  test("closing a duplicated descriptor does not publish a file that was only truncated", async () => {
    const { a, b } = share({ processes: { staysOpen: () => true } });
    await b.writeFile("f", "old");
    const file = await a.open("f", "w");
    await a.fs.files.flush(file, caller);
    expect(await b.text("f")).toBe("old");
    await a.fs.files.release(file);
    expect(await b.text("f")).toBe("");
  });

  test("changes after the close, as through a mapping, are stored while a reader has the file open", async () => {
    const { a, b } = share();
    await a.writeFile("f", "old");
    const [reader, mapped] = [await a.open("f", "r"), await a.open("f", "r+")];
    await a.fs.files.flush(mapped, caller);
    await a.write(mapped, 0, "new");
    await a.fs.files.release(mapped);
    expect([await b.text("f"), String(await a.read(reader))]).toEqual(["new", "new"]);
  });

  test("a log that is deleted while open stays deleted, and its writer can keep writing", async () => {
    const { a } = share();
    const log = await a.open("log", "a+");
    await a.write(log, undefined, "one");
    await a.unlink("log");
    await a.write(log, undefined, "two");
    expect(String(await a.read(log))).toBe("onetwo");
    await a.close(log);
    expect(await a.readdir("")).toEqual([]);
  });

  test("files that are still open at unmount are stored", async () => {
    const { a, b } = share();
    await a.write(await a.open("f", "w"), 0, "unsaved");
    await a.fs.close();
    expect(await b.text("f")).toBe("unsaved");
  });

  test("metadata, links and extended attributes reach other machines, and survive a rename", async () => {
    const { a, b } = share();
    const metadata = { mode: 0o751, uid: 7, gid: 8, mtimeNs: -1_000_000_123n };
    const value = Buffer.from([0, 37, 255, 65]);
    await a.writeFile("f", "x");
    await a.fs.setMetadata(await a.inode("f"), metadata, caller);
    await a.fs.setExtended(await a.inode("f"), { name: "user.tag", value }, caller);
    await a.fs.make(await a.child("link"), { kind: "symlink", mode: 0o777, target: "g" }, caller);
    await a.rename("f", "g");
    expect((await b.inode("g")).stat).toMatchObject(metadata);
    expect(await b.fs.getExtended(await b.inode("g"), "user.tag", caller)).toEqual(value);
    expect(String(await b.fs.readLink(await b.inode("link"), caller))).toBe("g");
  });

  test("a listing hides names that are invalid in a directory, and a directory outlives its last file", async () => {
    const { a, folder } = share();
    for (const path of ["a", "a.txt", "a/hidden", "/empty", "../up", "n".repeat(256), "d/f"])
      await client.put(folder + path, "");
    expect(await a.readdir("")).toEqual(["a", "a.txt", "d/"]);
    await a.unlink("d/f");
    expect(await a.readdir("d")).toEqual([]);
    expect(await outcome(a.inode("n".repeat(256)))).toBe("ENAMETOOLONG");
  });

  test("with asOf, shows the files and directories as they were at that time", async () => {
    await client.buckets.create("history", { versioning: "enabled" });
    const after = ({ modifiedAt }) =>
      cluster.waitUntil("the clock has advanced", () => Date.now() > modifiedAt.getTime());
    await client.put("history/kept/deleted", "then");
    const { file } = await client.put("history/changed", "then");
    await after(file);
    await Promise.all([
      client.put("history/changed", "now"),
      client.put("history/later/f", ""),
      client.delete("history/kept/deleted"),
    ]);
    const past = mount({ bucket: "history", prefix: "", asOf: file.modifiedAt });
    expect(await past.readdir("")).toEqual(["changed", "kept/"]);
    expect([await past.text("changed"), await past.text("kept/deleted")]).toEqual(["then", "then"]);
    expect(await outcome(past.inode("later"))).toBe("ENOENT");
  });
});

describe("the SDK's handle and cache", () => {
  const content = randomBytes(5 * MiB + 17);

  test("a handle reads its version at any offset until it is closed", async () => {
    await client.put("files/handle", content);
    const handle = await client.open("files/handle");
    await client.delete("files/handle");
    for (const offset of [0, 70_000, 140_000, 4 * MiB - 5, 1, 5 * MiB]) {
      expect(content.subarray(offset, offset + 70_000).equals(await handle.read({ offset, length: 70_000 }))).toBe(
        true,
      );
    }
    handle.close();
    await expect(handle.read({ offset: 0, length: 1 })).rejects.toMatchObject({ code: "cancelled" });
  });

  test.each([MiB / 4, MiB])(
    "the buffers from a handle's sequential reads of %i bytes are not overwritten by later reads",
    async (length) => {
      await client.put("files/sequential", content);
      using handle = await client.open("files/sequential");
      const fragments = [];
      for (let offset = 0; offset < content.length; offset += length)
        fragments.push(await handle.read({ offset, length }));
      expect(Buffer.concat(fragments).equals(content)).toBe(true);
      expect(await handle.read({ offset: content.length, length })).toHaveLength(0);
    },
  );

  test("the cache is never stale, replaces damaged blocks, and serves chunks without a DataNode", async () => {
    const chunkCache = { directory: join(directory, "cache"), bytesMax: 64 * MiB };
    const readThrough = async (range = {}) => {
      await using cached = await cluster.client({ chunkCache });
      return Buffer.from((await cached.get("files/cached", range)).content);
    };
    await client.put("files/cached", content.subarray(0, 200_000));
    await readThrough();
    await client.put("files/cached", content);
    expect((await readThrough({ offset: 70_000, length: 9 })).equals(content.subarray(70_000, 70_009))).toBe(true);
    expect((await readThrough()).equals(content)).toBe(true);
    for (const name of await local.readdir(chunkCache.directory)) {
      await using file = await local.open(join(chunkCache.directory, name), "r+");
      await file.write("damage", 150_000);
    }
    expect((await readThrough()).equals(content)).toBe(true);

    using handle = await (await cluster.client({ chunkCache })).open("files/cached");
    await cluster.stop(1);
    expect(content.equals(await handle.read({ offset: 0, length: content.length }))).toBe(true);
    await cluster.restart(1);
  });
});

test("while the cluster is down, calls wait and can be interrupted; they complete when it returns", async () => {
  const { a, b } = share({ timeoutMs: 200 });
  const file = await a.open("f", "w");
  await a.write(file, 0, "text");
  await cluster.kill(1);
  const closing = a.close(file);
  expect(await outcome(b.inode("f", { ...caller, signal: AbortSignal.timeout(500) }))).toBe("EINTR");
  await cluster.restart(1);
  await closing;
  expect(await b.text("f")).toBe("text");
});

test("an encrypted object can be neither read nor written to", async () => {
  const { a, folder } = share();
  await client.put(`${folder}f`, "ciphertext", { attributes: { "s3:envelope": "{}" }, ciphertext: true });
  expect([await outcome(a.text("f")), await outcome(a.writeFile("f", "plain"))]).toEqual(["EACCES", "EACCES"]);
});
