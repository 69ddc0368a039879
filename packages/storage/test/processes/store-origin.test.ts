import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { checkedAtStartBytesMax, isMarkedDamaged, removeMark } from "../../src/adapters/lmdb-page-file.js";
import { adoptStore, markIfRestored } from "../../src/adapters/store-origin.js";

let root: string;
let store: string;
let origin: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "store-origin-"));
  store = join(root, "store");
  mkdirSync(store);
  writeFileSync(join(store, "data.mdb"), "");
  truncateSync(join(store, "data.mdb"), checkedAtStartBytesMax + 1);
  origin = adoptStore(store);
});
afterEach(() => rmSync(root, { recursive: true }));

/** Does what a start does around opening the store. */
function startAfter(script: string) {
  execFileSync("sh", ["-ec", script], { cwd: root });
  markIfRestored(store);
  const isChecked = isMarkedDamaged(store);
  removeMark(join(store, "data.mdb"));
  return { isChecked, origin: adoptStore(store) };
}

test.each([
  ["cp -R", "mv store old; cp -R old store"],
  ["cp -a", "sleep 0.05; mv store old; cp -a old store"],
  ["cp -a into the inodes of the original", "sleep 0.05; cp -a store old; rm -r store; cp -a old store"],
  ["cp -R onto the original", "cp -R store old; cp -R old/. store"],
  ["a release that notes no origin", "rm store/origin"],
])("a store from %s is checked whole once, and gets a new origin", (_name, script) => {
  const first = startAfter(script);
  expect(first.isChecked).toBe(true);
  expect(first.origin).not.toBe(origin);
  expect(startAfter("true")).toEqual({ isChecked: false, origin: first.origin });
});

test("a copy is recognized that cp -a has written over the stopped original", () => {
  execFileSync("sh", ["-ec", "cp -a store old; sleep 0.05"], { cwd: root });
  adoptStore(store);
  expect(startAfter("cp -a old/. store").isChecked).toBe(true);
});

test("a store that was moved, written or given other rights is no copy", () => {
  const script = "mv store old; mv old store; echo >> store/data.mdb; chmod -R g+r store";
  expect(startAfter(script)).toEqual({ isChecked: false, origin });
});
