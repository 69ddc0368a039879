/** gRPC clients that use nothing of ours but the contracts. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { clone, startCluster } from "@quorumfs/test-support";
import { testWith } from "@quorumfs/test-support/needs";

const run = async (program: string, ...args: string[]) => (await promisify(execFile)(program, args)).stdout;
const grpcurl = (...args: string[]) => run("grpcurl", "-plaintext", ...args);
let cluster, dataNode: string;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 8 } });
  const client = await cluster.client();
  [{ address: dataNode }] = await client.nodes();
});

afterAll(() => cluster.close());

testWith("grpcurl")("grpcurl describes every service by reflection, and stores and reads a file", async () => {
  expect(await grpcurl(cluster.endpoints[0], "describe")).toContain("service AdminService");
  expect(await grpcurl(dataNode, "describe")).toContain("service FileService");
  const call = async (method: string, request: object) =>
    JSON.parse(await grpcurl("-d", JSON.stringify(request), dataNode, `quorumfs.v1.FileService/${method}`));
  const [file, content] = [{ bucket: "files", path: "notes.txt" }, btoa("Bring milk.")];
  await call("Put", { ...file, content });
  expect(await call("Get", file)).toMatchObject({ content });
});

test("the example stores and reads a file with the generated client alone", async () => {
  const example = `${clone}packages/proto/examples/put-and-get.mjs`;
  expect(await run(process.execPath, example, dataNode)).toMatch(/^version \d+: Hello\.\n$/);
});
