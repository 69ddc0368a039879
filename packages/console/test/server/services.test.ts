import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { ask, askJson } from "@quorumfs/test-support/console-requests";
import { serviceProblems } from "../../src/health/services.js";

let cluster: Cluster;
let url: string;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, zones: ["a", "b", "c"], console: {}, timeoutMs: 120_000 });
  url = cluster.consoleUrl ?? "";
});

afterAll(() => cluster?.close());

test("previews and sets erasure coding, and refuses a scheme that does not fit", async () => {
  const post = (path: string, scheme: string) => askJson(url, `/api/bucket/${path}?bucket=files`, "POST", { scheme });
  expect((await post("store-plan", "2+1")).json).toMatchObject({ before: { cost: 3 }, after: { cost: 1.5 } });
  expect((await post("store", "8+3")).status).toBe(412);
  expect((await post("store", "2+1")).status).toBe(204);
  expect((await ask(url, "/api/bucket?bucket=files")).json).toMatchObject({ bucket: { store: { scheme: "2+1" } } });
});

test("names the SuperNodes and gateways that are down, and warns if the cluster cannot lose another", () => {
  const problems = (...states) => {
    const superNodes = states.map((state, index) => ({ address: `host-${index}:7000`, role: "voter", state }));
    return serviceProblems({ superNodes, gateways: [{ address: "host-0:9000", state: states[0] }] }).map(
      ({ text }) => text,
    );
  };
  expect(problems("up", "up", "up")).toEqual([]);
  expect(problems("up", "up", "up", "up", "down")).toEqual(["The SuperNode at host-4:7000 is down."]);
  expect(problems("down", "up", "up")).toEqual([
    "The SuperNode at host-0:7000 is down, and the cluster cannot afford to lose another.",
    "The S3 gateway at host-0:9000 is down.",
  ]);
});
