import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect } from "@jest/globals";
import { startCluster } from "@quorumfs/test-support";
import { testWith } from "@quorumfs/test-support/needs";

const grpcurl = async (...args: string[]) => (await promisify(execFile)("grpcurl", ["-plaintext", ...args])).stdout;

testWith("grpcurl")("grpcurl describes every service by reflection, and stores and reads a file", async () => {
  await using cluster = await startCluster({ nodes: 1, replicas: 1 });
  const client = await cluster.client();
  const [{ address }] = await client.nodes();
  expect(await grpcurl(cluster.endpoints[0], "describe")).toContain("service AdminService");
  expect(await grpcurl(address, "describe")).toContain("service FileService");

  const call = async (method: string, request: object) =>
    JSON.parse(await grpcurl("-d", JSON.stringify(request), address, `quorumfs.v1.FileService/${method}`));
  const [file, content] = [{ bucket: "files", path: "notes.txt" }, btoa("Bring milk.")];
  await call("Put", { ...file, content });
  expect(await call("Get", file)).toMatchObject({ content });
});
