import { mkdtempSync, readdirSync, readFileSync, readlinkSync, rmdirSync, writeFileSync, existsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { testOnLinux } from "@quorumfs/test-support/needs";
import { DiskSpillFile } from "../../src/adapters/spill-file.js";
import { pattern } from "../fakes/pattern.js";

const content = Buffer.from(pattern(200_003));
let directory: string;
let file: DiskSpillFile;

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), "quorumfs-test-"));
  file = new DiskSpillFile(directory);
  await file.append([content.subarray(0, 5), content.subarray(5, 70_001)]);
  await file.append([content.subarray(70_001)]);
});

afterEach(() => {
  file.close();
  rmdirSync(directory);
});

test("a spill file has no name, and returns what was appended", async () => {
  const target = Buffer.alloc(content.length);
  await file.readInto(target);
  expect([target.equals(content), readdirSync(directory)]).toEqual([true, []]);
});

testOnLinux("a spill file is encrypted, and damage is noticed", async () => {
  const path = readdirSync("/proc/self/fd")
    .map((fd) => `/proc/self/fd/${fd}`)
    .find((each) => existsSync(each) && readlinkSync(each).startsWith(directory));
  const stored = readFileSync(path);
  expect(stored.includes(content.subarray(100, 116))).toBe(false);
  stored[100] ^= 1;
  writeFileSync(path, stored);
  await expect(file.readInto(Buffer.alloc(content.length))).rejects.toThrow("is damaged");
});
