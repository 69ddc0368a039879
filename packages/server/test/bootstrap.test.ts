import { expect, test } from "@jest/globals";
import { QuorumError, silentLog } from "@quorumfs/core";
import { createKeyAndBuckets } from "../src/bootstrap.js";

const config = { buckets: ["files", "logs"] };

function clusterThatRefuses({ isRace }) {
  const existing = [];
  const create = async (name) => {
    if (isRace) existing.push({ name });
    throw new QuorumError({ code: "precondition_failed", message: `cannot create ${name}` });
  };
  return { existing, buckets: { list: async () => existing, create } };
}

test("it is no fault if another machine creates each bucket first", async () => {
  const cluster = clusterThatRefuses({ isRace: true });
  await createKeyAndBuckets(cluster, config, silentLog);
  expect(cluster.existing).toEqual([{ name: "files" }, { name: "logs" }]);
});

test("a refusal that recurs is reported", async () => {
  const creating = createKeyAndBuckets(clusterThatRefuses({ isRace: false }), config, silentLog);
  await expect(creating).rejects.toThrow("cannot create files");
});
