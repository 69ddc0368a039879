import { expect, test } from "@jest/globals";
import { Semaphore } from "@quorumfs/core";
import { BucketCommits } from "../src/snapshots/bucket-commits.js";

test("changes of snapshots take one place in the cluster's queue, and those of one bucket keep their order", async () => {
  const changes = new Semaphore({ unitsMax: 1 });
  const stored: string[] = [];
  const apply = async ({ buckets }) => void stored.push(buckets.map(({ name, step }) => name + step).join());
  const commits = new BucketCommits({ changes, requests: { apply } });
  const add = ([name, step]: string) => commits.add({ name, prepare: () => ({ name, step }) });
  const release = await changes.acquire(1);
  const all = [...["a1", "a2", "b1", "a3"].map(add), changes.run(async () => stored.push("other"))];
  release();
  await Promise.all(all);
  expect(stored).toEqual(["a1,b1", "other", "a2", "a3"]);
});
