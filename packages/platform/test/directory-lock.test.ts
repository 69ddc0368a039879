import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  closeSync,
  cpSync,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { turnUntil } from "@quorumfs/test-support/fakes";
import { testOnLinux } from "@quorumfs/test-support/needs";
import { lockDirectory } from "../src/adapters/directory-lock.js";
import { tryFlockCommand, tryRecordLock } from "../src/adapters/kernel-lock.js";

/** Higher than any real pid, so the process cannot exist. */
const nobody = 2 ** 22 + 1;

let directory: string;
let path: string;
let openFiles: number[];

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "quorumfs-lock-"));
  path = join(directory, "LOCK");
  openFiles = [];
});

afterEach(() => {
  for (const fd of openFiles) closeSync(fd);
  rmSync(directory, { recursive: true });
});

function open(file: string): number {
  const fd = openSync(file, "a+");
  openFiles.push(fd);
  return fd;
}

test("the lock file is removed by an idempotent release", () => {
  const unlock = lockDirectory(directory);
  expect(readdirSync(directory)).toEqual(["LOCK"]);
  unlock();
  unlock();
  expect(readdirSync(directory)).toEqual([]);
});

test("a directory cannot be locked twice, not even under another name", () => {
  const [data, alias] = [join(directory, "data"), join(directory, "alias")];
  const unlock = lockDirectory(data);
  symlinkSync(data, alias);
  expect(() => lockDirectory(data)).toThrow(`in use by process ${process.pid}`);
  expect(() => lockDirectory(alias)).toThrow(`in use by process ${process.pid} on ${hostname()}`);
  unlock();
  lockDirectory(alias)();
});

test("a kernel lock counts, although its holder's id means nothing here", () => {
  const line = `1 - - kernel-lock ${nobody} other-pod\n`;
  writeFileSync(path, line);
  expect(tryRecordLock(open(path))).toBe("locked");
  expect(() => lockDirectory(directory)).toThrow(`in use by process ${nobody} on other-pod`);
  expect(readFileSync(path, "utf8")).toBe(line);
});

testOnLinux("a lock of the kind that Alpine takes is respected until the next boot", () => {
  const boot = readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
  writeFileSync(path, `1 - ${boot} flock 7 alpine-pod\n`);
  expect(() => lockDirectory(directory)).toThrow("may be in use by process 7 on alpine-pod");
  writeFileSync(path, "1 - an-earlier-boot flock 7 alpine-pod\n");
  lockDirectory(directory)();
});

test("a copy of a locked directory is free", () => {
  const unlock = lockDirectory(join(directory, "data"));
  cpSync(join(directory, "data"), join(directory, "copy"), { recursive: true });
  expect(() => lockDirectory(join(directory, "copy"))()).not.toThrow();
  unlock();
});

test("an open store keeps others out although its lock file is gone", () => {
  tryRecordLock(open(join(directory, "lock.mdb")));
  expect(() => lockDirectory(directory)).toThrow("in use by another process");
});

test("a release leaves a file alone that has taken the place of its own", () => {
  const unlock = lockDirectory(directory);
  rmSync(path);
  writeFileSync(path, "");
  unlock();
  expect(existsSync(path)).toBe(true);
});

test("a symbolic link in place of the lock file is refused, and its target is unchanged", () => {
  writeFileSync(join(directory, "other"), "kept");
  symlinkSync("other", path);
  expect(() => lockDirectory(directory)).toThrow("cannot use");
  expect(readFileSync(path, "utf8")).toBe("kept");
});

test("the reason is given when a directory cannot be created", () => {
  writeFileSync(join(directory, "file"), "");
  expect(() => lockDirectory(join(directory, "file", "below"))).toThrow("cannot use");
});

testOnLinux("where the library has no binary, the command flock locks until the file is closed", () => {
  const first = openSync(path, "a+");
  expect(tryFlockCommand(first)).toBe("locked");
  expect(tryFlockCommand(open(path))).toBe("held");
  closeSync(first);
  expect(tryFlockCommand(open(path))).toBe("locked");
});

testOnLinux.each([
  ["a process that does not exist", `${nobody} 1\n`],
  ["a process whose id was reused", `${process.ppid} 1\n`],
  ["this process's own id", `${process.pid} 1\n`],
  ["an earlier boot", `${process.ppid} - 6c9d5a0e-0000-4000-8000-000000000002\n`],
  ["a damaged sector", "\0".repeat(600)],
])("a lock file without a kernel lock is taken over when left behind by %s", (_what, line) => {
  writeFileSync(path, line);
  const unlock = lockDirectory(directory);
  expect(readFileSync(path, "utf8")).toMatch(
    new RegExp(`^${process.pid} \\d+ \\S+ kernel-lock ${process.pid} \\S+\n$`),
  );
  unlock();
});

testOnLinux("a lock file without a kernel lock is respected while its process runs", () => {
  const line = `${process.ppid} ${statOf(process.ppid)[19]}\n`;
  writeFileSync(path, line);
  expect(() => lockDirectory(directory)).toThrow(`is in use by process ${process.ppid}`);
  expect(readFileSync(path, "utf8")).toBe(line);
  writeFileSync(path, `${process.ppid} -\n`);
  expect(() => lockDirectory(directory)).toThrow(`if it is not a QuorumFS process, delete ${path}`);
});

testOnLinux("a lock file without a kernel lock is taken over from a zombie", async () => {
  // The shell execs a program that never reaps the child it started.
  const parent = spawn("sh", ["-c", "sleep 0.1 & echo $!; exec sleep 60"], { stdio: ["ignore", "pipe", "inherit"] });
  const zombie = Number(String(await once(parent.stdout, "data")));
  await turnUntil(() => statOf(zombie)[0] === "Z");
  writeFileSync(path, `${zombie} ${statOf(zombie)[19]}\n`);
  expect(() => lockDirectory(directory)()).not.toThrow();
  parent.kill();
  await once(parent, "close");
});

function statOf(pid: number): readonly string[] {
  const stat = existsSync(`/proc/${pid}`) ? readFileSync(`/proc/${pid}/stat`, "utf8") : ") Z";
  return stat.slice(stat.lastIndexOf(")") + 2).split(" ");
}
