import { expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { serveHttp } from "@quorumfs/service/http";
import { readyRoute } from "../src/adapters/ready-route.js";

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
