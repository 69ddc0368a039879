import { gzipSync } from "node:zlib";
import { expect, test } from "@jest/globals";
import { EarlierIndex } from "../src/backup/earlier-index.js";
import { pageName, Repository, sha256 } from "../src/backup/repository.js";

test("an unchanged page is not compressed again, and a changed or damaged one is written", async () => {
  const entries = [{ path: "a", size: 1 }];
  // Compressing it again would give other bytes, and so another id.
  const page = gzipSync(`${JSON.stringify(entries[0])}\n`, { level: 0 });
  const id = sha256(page);
  const objects = new Map([
    ["quorumfs-backup.json", Buffer.from('{"version":1}')],
    [pageName(id), page],
  ]);
  const backend = { read: async (name) => objects.get(name), write: async (name, bytes) => objects.set(name, bytes) };
  const repository = await Repository.open(backend);
  expect(await repository.writePage(await repository.readPage({ id }))).toMatchObject({ id, files: 1 });
  expect(objects.size).toBe(2);

  const changed = [{ path: "a", size: 2 }];
  expect(await repository.readPage(await repository.writePage(changed))).toEqual(changed);

  objects.set(pageName(id), page.subarray(1));
  const next = await Repository.open(backend);
  await expect(next.readPage({ id })).rejects.toMatchObject({ code: "corrupt" });
  expect(await next.readPage(await next.writePage(entries))).toEqual(entries);
});

test("an earlier index finds the versions of each path, also in the overlapping pages of a checkpoint", async () => {
  const pages = ["a1 c1 c2", "", "b9 c9 d1", "e1", "g1"].map((text) =>
    (text.match(/\w+/g) ?? []).map((etag) => ({ path: etag[0], etag })),
  );
  const index = new EarlierIndex(pages);
  const found = [];
  for (const path of "abcdfgh") {
    await index.advanceTo(path);
    found.push(index.versionsOf(path).map(({ etag }) => etag));
  }
  expect(found).toEqual([["a1"], [], ["c1", "c2"], ["d1"], [], ["g1"], []]);
});
