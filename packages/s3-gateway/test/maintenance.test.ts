import { expect, test } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { MaintenanceCheck } from "../src/maintenance.js";
import { answerHealth } from "../src/operations/health.js";

/** Of `/minio/health/cluster` and `/minio/health/cluster/read`. */
function statusesIf(mayStop: () => Promise<unknown>) {
  const maintenance = new MaintenanceCheck({ checkup: { mayStop } }, "n1");
  const head = { method: "GET", headers: { host: "localhost" }, query: [["maintenance", "true"]] };
  const ask = (check: string) =>
    answerHealth({ ...head, path: `/minio/health/${check}` }, { maintenance, domains: [] });
  return Promise.all(["cluster", "cluster/read"].map(async (check) => (await ask(check))?.status));
}

test.each([
  [[], [200, 200]],
  [[{ to: "reads" }], [412, 412]],
  [[{ to: "writes" }], [412, 200]],
  [[{ to: "superNodes" }], [412, 200]],
])("with the risks %j, the maintenance checks answer %j", async (risks, statuses) => {
  expect(await statusesIf(async () => ({ risks }))).toEqual(statuses);
});

test("a gateway that cannot know does not say yes", async () => {
  const failure = new QuorumError({ code: "unavailable", message: "no SuperNode answers" });
  expect(await statusesIf(() => Promise.reject(failure))).toEqual([412, 412]);
});

test("callers share a look at the cluster, but none that began before their call", async () => {
  const looks: ((verdict: object) => void)[] = [];
  const mayStop = () => new Promise((resolve) => looks.push(resolve));
  const check = new MaintenanceCheck({ checkup: { mayStop } }, "n1");
  const first = check.objections();
  await new Promise(setImmediate);
  const later = [check.objections(), check.objections()];
  looks[0]({ risks: [] });
  expect((await first).writes).toBeUndefined();
  await new Promise(setImmediate);
  looks[1]({ risks: [{ to: "writes" }] });
  for (const { writes } of await Promise.all(later)) expect(writes).toContain("not be writable");
  expect(looks).toHaveLength(2);
});
