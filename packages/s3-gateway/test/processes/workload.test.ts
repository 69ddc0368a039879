/** `quorumfs-workload --s3 --verify`, on our gateway and on a store that ignores conditions. */
import { expect, test } from "@jest/globals";
import { clone, Program, waitUntil } from "@quorumfs/test-support";
import { testWith } from "@quorumfs/test-support/needs";
import { startOtherStore } from "@quorumfs/test-support/s3";
import { startGatewayCluster } from "../support/gateway-cluster.js";

async function verify(url: string, bucket: string, environment, more = "--ops 300") {
  const flags = `--s3 ${url} --bucket ${bucket} --verify --files 4 --concurrency 8 --seed 1 -o json ${more}`;
  const path = `${clone}packages/workload-generator/bin/quorumfs-workload.js`;
  await using program = new Program(path, flags.split(" "), environment);
  const { code } = await program.ended;
  return { code, said: program.stderr, ...(program.stdout && JSON.parse(program.stdout)) };
}

test("conditional writes through our gateway are linearizable, and the run removes its files", async () => {
  await using cluster = await startGatewayCluster();
  const { s3Url: url } = cluster;
  const environment = {
    AWS_ACCESS_KEY_ID: cluster.adminKey.accessKey,
    AWS_SECRET_ACCESS_KEY: cluster.adminKey.secretKey,
  };
  const { code, verification, kinds } = await verify(url, "files", environment);
  expect({ code, verification }).toMatchObject({ code: 0, verification: { linearizable: true, operations: 304 } });
  for (const name of ["put if absent", "put if match"]) {
    const { missed, latency } = kinds.find((kind) => kind.name === name);
    expect([name, missed > 0, missed < latency.count]).toEqual([name, true, true]);
  }
  for await (const { path } of cluster.admin.list("files")) throw new Error(`${path} is left`);

  await cluster.admin.buckets.create("history", { versioning: "enabled" });
  expect((await verify(url, "history", environment, "--ops 20")).code).toBe(0);
  for await (const { path } of cluster.admin.versions("history")) throw new Error(`a version of ${path} is left`);
  const key = await cluster.admin.keys.create("writer", { allow: ["read,list,write,delete:history"] });
  const writer = { AWS_ACCESS_KEY_ID: key.accessKey, AWS_SECRET_ACCESS_KEY: key.secretKey };
  await waitUntil("the key works", async () => (await verify(url, "history", writer, "--ops 1 --keep")).code === 0);
  expect((await verify(url, "history", writer)).said).toContain("this key may not list and purge");

  expect(await verify(url, "missing", environment)).toEqual({
    code: 2,
    said: expect.stringContaining("NoSuchBucket"),
  });
  const withoutKey = await verify(url, "files", { AWS_ACCESS_KEY_ID: "" });
  expect(withoutKey).toEqual({ code: 2, said: expect.stringContaining("needs AWS_ACCESS_KEY_ID") });
});

testWith("garage")("a store that ignores the conditions of writes is found out", async () => {
  await using garage = await startOtherStore("garage");
  const result = await verify(garage.url, garage.bucket, garage.environment, "--ops 200 --no-deletes");
  expect(result).toMatchObject({ code: 1, verification: { linearizable: false } });
  expect(result.kinds.map(({ name }) => name)).toEqual(["get", "put", "put if absent", "put if match"]);
  const { kinds } = await verify(garage.url, garage.bucket, garage.environment, "--ops 60 --no-conditions");
  expect(kinds.map(({ name }) => name)).toEqual(["get", "put", "delete"]);
});
