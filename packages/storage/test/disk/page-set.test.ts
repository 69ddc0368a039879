import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { inMemory } from "@quorumfs/test-support/disks";
import { LmdbTables } from "../../src/adapters/lmdb-tables.js";
import { PageSet } from "../../src/lmdb/page-set.js";
import { freePagesOf, newestCommit, tablesOf } from "../../src/lmdb/tree-check.js";

test("a set of pages has exactly those that were added", () => {
  const pages = [0, 2 ** 32 - 1000, 2 ** 40].flatMap((first) => Array.from({ length: 3000 }, (_, at) => first + at));
  const added = pages.filter((page) => page % 7 < 2);
  const set = new PageSet();
  for (const page of added) set.add(page);
  expect(pages.filter((page) => set.has(page))).toEqual(added);
});

test("a commit is read without memory for each page of the file", async () => {
  const directory = await temporaryDirectory("quorumfs-");
  const tables = new LmdbTables(directory.path);
  await tables.apply([{ table: "t", key: Buffer.of(1), value: Buffer.of(1) }]);
  await tables.close();
  // No machine has a bit for each of these.
  const file = { ...inMemory(readFileSync(join(directory.path, "data.mdb"))), pages: 2 ** 51 };
  await directory.remove();
  const commit = { ...newestCommit(file), lastPage: file.pages - 1 };
  expect([...tablesOf(file, commit).keys()]).toEqual(["t"]);
  expect(freePagesOf(file, commit).count).toBeGreaterThan(0);
});
