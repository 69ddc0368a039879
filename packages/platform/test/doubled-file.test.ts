import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { doubledFile } from "../src/adapters/doubled-file.js";

const text = "a line of a key\n".repeat(50);
let directory: string;
let path: string;

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), "quorumfs-doubled-"));
  path = join(directory, "key");
  await doubledFile(path).write(text);
});
afterEach(() => rmSync(directory, { recursive: true }));

const faults: Record<string, (file: string) => void> = {
  removed: (file) => rmSync(file),
  emptied: (file) => writeFileSync(file, ""),
  zeroed: (file) => writeFileSync(file, readFileSync(file).fill(0, 512)),
  garbled: (file) => writeFileSync(file, readFileSync(file).fill(Buffer.of(0x41, 0x9f, 0x62), 0, 512)),
  "changed in one bit": (file) => writeFileSync(file, readFileSync(file, "utf8").replace("key", "kex")),
};

test.each(Object.entries(faults))("either file is repaired from the other if it is %s", async (_name, damage) => {
  for (const file of [path, `${path}.copy`, path]) {
    damage(file);
    expect(await doubledFile(path).read()).toBe(text);
    expect(readFileSync(path, "utf8")).toBe(text);
    expect(statSync(file).mode & 0o077).toBe(0);
  }
});

test("a repair is logged, and keeps the damaged file", async () => {
  const events: string[] = [];
  writeFileSync(path, "\0");
  await doubledFile(path, { log: { warn: (event) => void events.push(event) } }).read();
  expect([events, readFileSync(`${path}.damaged`, "utf8")]).toEqual([["file.repaired"], "\0"]);
});

test("a text from an operator or an earlier release stays, and is copied", async () => {
  writeFileSync(path, "another key");
  expect(await doubledFile(path).read()).toBe("another key");
  rmSync(path);
  expect(await doubledFile(path).read()).toBe("another key");
});

test("a removable file stays removed", async () => {
  rmSync(path);
  expect(await doubledFile(path, { isRemovable: true }).read()).toBeUndefined();
  expect(existsSync(`${path}.copy`)).toBe(false);
});
