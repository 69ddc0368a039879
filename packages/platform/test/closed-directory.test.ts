import { chmodSync, mkdirSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { closeDataDirectory } from "../src/index.js";

let directory;

beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), "quorumfs-test-"))));
afterEach(() => rmSync(directory, { recursive: true }));

const modeOf = (name = "") => (statSync(join(directory, name)).mode & 0o7777).toString(8);

function make(mode, ...names) {
  for (const name of names) {
    mkdirSync(join(directory, name), { recursive: true });
    chmodSync(join(directory, name), Number.parseInt(mode, 8));
  }
}

test.each([
  ["755", "700", "is closed to all but its owner"],
  ["2775", "2770", "stays open to a group that may write, as with fsGroup"],
  ["750", "750", "keeps a mode that was chosen"],
])("a data directory with mode %s gets %s: it %s", (before, after) => {
  make(before, "", "records", "lost+found");
  closeDataDirectory(directory);
  expect(modeOf()).toBe(after);
});

test("on a disk that other programs use too, only our entries are closed", () => {
  make("755", "", "films", "records", "chunks", "set-aside-2");
  closeDataDirectory(directory);
  expect(["", "films"].map(modeOf)).toEqual(["755", "755"]);
  expect(["records", "chunks", "set-aside-2"].map(modeOf)).toEqual(["700", "700", "700"]);
});

test("a directory for all users, like the image's volume, stays open around our entries", () => {
  make("1777", "");
  make("755", "supernode");
  closeDataDirectory(directory);
  expect(["", "supernode"].map(modeOf)).toEqual(["1777", "700"]);
});
