import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { DiskKey, doubledFile } from "../src/index.js";

const [a, b] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];
const [first, second, rotating] = [new DiskKey(a, undefined), new DiskKey(b, undefined), new DiskKey(b, a)];

let directory: string;
beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), "quorumfs-"))));
afterEach(() => rmSync(directory, { recursive: true }));

const at = (name: string) => join(directory, name);
const fileWith = (key: DiskKey) => key.protect(doubledFile(at("secret")));
const stored = () => Object.fromEntries(readdirSync(directory).map((name) => [name, readFileSync(at(name), "utf8")]));

test("a line in the first format still opens", () => {
  const line = "quorumfs-encrypted-1 f91c75a1 ouGCK3t+jIyTUdY4IEyp0nJSWkWM9Vc9tFTQhGcqhZiETrlfJrcPejBd3a4tDL0H9OoWxw==";
  expect(first.decrypt(line, "a file")).toBe("hunter2\n");
});

test("reading encrypts a plain file and its copy, and deletes its remains, but no other file", async () => {
  await fileWith(DiskKey.none).write("hunter2\n");
  for (const name of ["secret.damaged", "secret.12-1.new", "secret.copy.12-2.new"]) writeFileSync(at(name), "hunter2");
  writeFileSync(at("secrets.damaged"), "another file's");
  expect(await fileWith(first).read()).toBe("hunter2\n");
  expect(Object.keys(stored())).toEqual(["secret", "secret.copy", "secrets.damaged"]);
  expect(JSON.stringify(stored())).not.toContain("hunter2");
});

test("a missing or wrong key is refused and changes nothing, and --old-key moves the file to the new one", async () => {
  await fileWith(first).write("hunter2\n");
  const before = stored();
  for (const key of [DiskKey.none, second])
    await expect(fileWith(key).read()).rejects.toMatchObject({ code: "permission_denied" });
  expect(stored()).toEqual(before);
  await fileWith(rotating).read();
  expect(await fileWith(second).read()).toBe("hunter2\n");
  await expect(fileWith(first).read()).rejects.toThrow("another key");
});

test("a flipped bit is never taken for a wrong key", () => {
  const line = Buffer.from(first.encrypt("hunter2\n"));
  for (let bit = 0; bit < (line.length - 1) * 8; bit += 1) {
    const damaged = Buffer.from(line.map((byte, index) => (index === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte)));
    expect(first.decrypt(damaged.toString(), "a file")).toBe(damaged.toString());
  }
});
