import { expect, test } from "@jest/globals";
import { QuorumError, silentLog } from "@quorumfs/core";
import { serveHttp } from "@quorumfs/service/http";
import { readyRoute } from "../src/adapters/ready-route.js";
import { foundingObstacle } from "../src/founding.js";
import { obstacleOfFailure } from "../src/machine-check.js";

test.each([
  ["its disks", ": 3 of 256 partitions of bucket payroll have no quorum"],
  ["the files of DataNode 3, whose store was lost, to be rebuilt", "; payroll/2026.csv is damaged"],
])("only this machine learns more than that the server waits for %s", async (phrase, details) => {
  const routes = { "/readyz": readyRoute(async () => phrase + details) };
  await using serving = await serveHttp({ host: "127.0.0.1", port: 0, routes, log: silentLog });
  const ask = async (headers = {}) => (await fetch(`${serving.url}/readyz`, { headers })).json();
  expect(await ask()).toEqual({ status: "waiting", waitingFor: phrase + details });
  expect(await ask({ "X-Forwarded-For": "192.0.2.1" })).toEqual({ status: "waiting", waitingFor: phrase });
});

const peers = ["vault:7000", "other:7000"];
const [first, second] = peers.map((address) => ({ address, peers, isEmpty: true, clusterId: "", zone: "" }));
const unavailable = new QuorumError({ code: "unavailable", message: "no answer" });

test.each([
  ["the first peer", foundingObstacle(second, [first])],
  ["a member's cluster", foundingObstacle(second, [{ ...first, isEmpty: false }])],
  ["the SuperNodes", obstacleOfFailure(unavailable, { superNodes: [{ host: "vault", port: 7000 }] })],
])("a stranger learns no address while the server waits for %s", async (_what, obstacle) => {
  const routes = { "/readyz": readyRoute(async () => obstacle) };
  await using serving = await serveHttp({ host: "127.0.0.1", port: 0, routes, log: silentLog });
  const ask = async (headers = {}) => (await fetch(`${serving.url}/readyz`, { headers })).text();
  expect(await ask()).toContain("vault");
  expect(await ask({ "X-Forwarded-For": "192.0.2.1" })).not.toContain("vault");
});
