/** What a gateway tells whom while one bucket lacks its quorum. */
import { PutObjectCommand } from "@aws-sdk/client-s3";
import { getSignedUrl } from "@aws-sdk/s3-request-presigner";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { type GatewayCluster, startGatewayCluster } from "../support/gateway-cluster.js";

let cluster: GatewayCluster;
let address: string;

beforeAll(async () => {
  cluster = await startGatewayCluster({ nodes: 3 });
  await cluster.admin.buckets.create("photos");
  await cluster.admin.buckets.create("ledger", { readQuorum: 2, writeQuorum: 3 });
  ({ address } = (await cluster.admin.nodes()).find(({ id }) => id === 3));
  await cluster.stop(3);
  await cluster.waitUntil("status shows the outage", async () => !(await cluster.admin.status()).ready);
});

afterAll(() => cluster.close());

test("the strict health check agrees with status, and load balancers keep the gateway", async () => {
  const ask = (path: string) => fetch(`${cluster.s3Url}/minio/health/${path}`);
  const codes = () => Promise.all(["cluster", "cluster/read", "ready"].map(async (path) => (await ask(path)).status));
  await cluster.waitUntil("only the check of writes fails", async () => (await codes()).join() === "503,200,200");
  expect(await (await ask("cluster")).text()).not.toContain("127.0.0.1");
});

test("only a key that may observe learns where the DataNodes are that a request needs", async () => {
  const put = () => new PutObjectCommand({ Bucket: "ledger", Key: "a", Body: "1" });
  const messageFor = (client) => client.send(put()).catch(({ message }) => message);
  const observer = await cluster.s3ClientThatMay("operator", "write:ledger", "observe:*");
  const writer = await cluster.s3ClientThatMay("app", "write:ledger");
  const isNamed = async () => String(await messageFor(observer)).includes(`DataNode 3 at ${address} is down`);
  await cluster.waitUntil("the node counts as gone", isNamed);

  const byNumber = "This request needs DataNode 3, which is down. Please try again later.";
  expect(await messageFor(writer)).toBe(byNumber);
  const presigned = await fetch(await getSignedUrl(observer, put()), { method: "PUT", body: "1" });
  expect(await presigned.text()).toContain(byNumber);
});
