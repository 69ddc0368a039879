import { execSync } from "node:child_process";
import { expect, test } from "@jest/globals";
import { systemClock } from "@quorumfs/platform";
import { ProcessCluster } from "../../src/processes/process-cluster.js";

test.each([
  ["127.0.0.1", "127.0.0.1:23000", "127.0.0.1:23001"],
  ["::1", "[::1]:23000", "[::1]:23001"],
])("a cluster on %s has its SuperNode at %s and its DataNode at %s", (host, superNode, dataNode) => {
  const options = { nodes: 1, replicas: 1, host, port: 23_000, dataDir: "unused" };
  const cluster = new ProcessCluster(options, systemClock());
  expect(cluster.members.map(({ address }) => address)).toEqual([superNode, dataNode]);
  expect(cluster.endpoints).toEqual([superNode]);
});

test("the command for starting a member by hand works in a shell, from any directory", () => {
  const options = { nodes: 1, replicas: 1, host: "127.0.0.1", port: 23_000, dataDir: "/Ann's data" };
  const [{ command, directory }] = new ProcessCluster(options, systemClock()).dataNodes;
  expect(command).not.toMatch(/^npx /);
  const config = JSON.parse(execSync(`${command} --print-config`, { cwd: "/", encoding: "utf8" }));
  expect(config.dataDirectory).toBe(directory);
});
