import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { settle } from "@quorumfs/test-support/fakes";
import { filesBucket } from "../../support/fake-super-node.js";
import { SmallCluster } from "../../support/small-cluster.js";
import { watch } from "./voting-group.js";

let cluster: SmallCluster;
beforeEach(async () => {
  cluster = await SmallCluster.start({ nodes: 1, buckets: [{ ...filesBucket, readQuorum: 1, writeQuorum: 1 }] });
  await cluster.clock.advance(10_000);
});
afterEach(() => cluster.close());

const ifAbsent = { condition: { $case: "ifAbsent", value: true } } as const;

test("a sole voter creates, overwrites and deletes a file with one commit each", async () => {
  const [files, disk] = [cluster.files(0), cluster.disks[0]];
  for (const change of [() => files.put("a", "1"), () => files.put("a", "2"), () => files.delete("a")]) {
    const before = disk.commits;
    await change();
    expect(disk.commits - before).toBe(1);
    expect(disk.table("promises").count()).toBe(0);
    // Uses up the promise that came with the vote.
    const ifVersion = { condition: { $case: "ifVersion", value: 999 } } as const;
    await expect(files.put("a", "3", ifVersion)).rejects.toMatchObject({ code: "precondition_failed" });
  }
});

test("a sole voter reports neither a write nor a failed condition before its commit", async () => {
  const [files, disk] = [cluster.files(0), cluster.disks[0]];
  await files.put("old", "1");
  disk.hold();
  const puts = ["new", "old"].map((path) => watch(files.put(path, "2", ifAbsent)));
  await settle();
  const early = puts.map(({ outcome }) => outcome);
  disk.release();
  await settle();
  expect(early).toEqual(["under way", "under way"]);
  expect(puts).toMatchObject([{ outcome: { file: { size: 1 } } }, { outcome: { code: "precondition_failed" } }]);
});
