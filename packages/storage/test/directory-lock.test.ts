import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, readFile, readdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import { lockDirectory } from "../src/adapters/directory-lock.js";
import { type TemporaryDirectory, temporaryDirectory } from "./temporary-directory.js";

/** Higher than any real pid, so the process cannot exist. */
const nobody = 2 ** 22 + 1;

describe("directory lock", () => {
  let directory: TemporaryDirectory;
  let path: string;

  beforeEach(async () => {
    directory = await temporaryDirectory();
    path = join(directory.path, "LOCK");
  });

  afterEach(() => directory.remove());

  test("records this process's id and is removed by an idempotent release", async () => {
    const unlock = lockDirectory(directory.path);
    expect((await readFile(path, "utf8")).split(" ")[0]).toBe(String(process.pid));
    unlock();
    unlock();
    expect(await readdir(directory.path)).toEqual([]);
  });

  test("cannot be taken twice by the same process", () => {
    const unlock = lockDirectory(directory.path);
    expect(() => lockDirectory(directory.path)).toThrow(`in use by process ${process.pid}`);
    unlock();
  });

  test.each([
    ["a process that does not exist", `${nobody} 1\n`],
    ["a process whose id was reused", `${process.ppid} 1\n`],
    ["this process's own id, from before a restart of the machine", `${process.pid} 1\n`],
    ["nothing", ""],
  ])("is taken over when left behind by %s", async (_what, content) => {
    await writeFile(path, content);
    const unlock = lockDirectory(directory.path);
    expect((await readFile(path, "utf8")).split(" ")[0]).toBe(String(process.pid));
    expect(await readdir(directory.path)).toEqual(["LOCK"]);
    unlock();
  });

  test("is refused and left unchanged while a live process holds it", async () => {
    const content = `${process.ppid} ${await startOf(process.ppid)}\n`;
    await writeFile(path, content);
    expect(() => lockDirectory(directory.path)).toThrow(`in use by process ${process.ppid}`);
    expect(await readFile(path, "utf8")).toBe(content);
    expect(await readdir(directory.path)).toEqual(["LOCK"]);
  });

  describe("where other users' processes are hidden", () => {
    const boot = "6c9d5a0e-0000-4000-8000-000000000001";
    let proc: string;

    beforeEach(async () => {
      proc = join(directory.path, "proc");
      await mkdir(join(proc, "sys/kernel/random"), { recursive: true });
      await writeFile(join(proc, "sys/kernel/random/boot_id"), `${boot}\n`);
      await mkdir(join(directory.path, "data"));
      path = join(directory.path, "data", "LOCK");
    });

    test.each([
      ["of this boot", `${process.ppid} 1 ${boot}\n`],
      ["of an unknown boot, perhaps copied from another machine", `${process.ppid} 1\n`],
    ])("a lock %s is refused with advice while its process is alive", async (_what, content) => {
      await writeFile(path, content);
      expect(() => lockDirectory(join(directory.path, "data"), proc)).toThrow(
        `may be in use by process ${process.ppid}; stop that process or, if it is not a QuorumFS process, delete ${path}`,
      );
      expect(await readFile(path, "utf8")).toBe(content);
    });

    test("a lock from an earlier boot is taken over, even if its process id is in use", async () => {
      await writeFile(path, `${process.ppid} 1 6c9d5a0e-0000-4000-8000-000000000002\n`);
      const unlock = lockDirectory(join(directory.path, "data"), proc);
      expect(await readFile(path, "utf8")).toBe(`${process.pid} - ${boot}\n`);
      unlock();
    });
  });

  test("is acquired if another process removes the stale lock first", async () => {
    const proc = join(directory.path, "proc");
    const stat = join(proc, String(nobody), "stat");
    await mkdir(dirname(stat), { recursive: true });
    await writeFile(path, `${nobody} 1\n`);
    // The holder's status is a pipe, so reading it blocks until the rival has removed the lock.
    execFileSync("mkfifo", [stat]);
    const rival = spawn("sh", ["-c", 'exec 3>"$0"; rm "$1"', stat, path], { stdio: "ignore" });
    await once(rival, "spawn");
    const unlock = lockDirectory(directory.path, proc);
    expect((await readFile(path, "utf8")).split(" ")[0]).toBe(String(process.pid));
    unlock();
  });

  test("is taken over from a zombie process", async () => {
    // The shell execs a program that never reaps the child it started.
    const parent = spawn("sh", ["-c", "sleep 0 & echo $!; exec sleep 60"], { stdio: ["ignore", "pipe", "inherit"] });
    const [output] = (await once(parent.stdout, "data")) as [Buffer];
    const zombie = Number(output.toString());
    const until = performance.now() + 10_000;
    while (!(await isZombie(zombie)) && performance.now() < until)
      await new Promise((resolve) => setImmediate(resolve));
    await writeFile(path, `${zombie} ${await startOf(zombie)}\n`);
    const unlock = lockDirectory(directory.path);
    unlock();
    parent.kill();
    await once(parent, "close");
  });

  test("reports why a directory cannot be created", async () => {
    await writeFile(join(directory.path, "file"), "");
    expect(() => lockDirectory(join(directory.path, "file", "below"))).toThrow("cannot use");
  });
});

async function isZombie(pid: number): Promise<boolean> {
  const stat = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => ") Z");
  return stat.slice(stat.lastIndexOf(")") + 2).startsWith("Z");
}

async function startOf(pid: number): Promise<string> {
  const stat = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => "");
  return stat.slice(stat.lastIndexOf(")") + 2).split(" ")[19] ?? "-";
}
