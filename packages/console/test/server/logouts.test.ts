import { expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { startCluster, waitUntil } from "@quorumfs/test-support";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { Logouts } from "../../src/server/logouts.js";

test("a logout reaches another console, also if the cluster could not store it at first", async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const client = await cluster.client();
  const clock = new VirtualClock();
  let isReachable = false;
  const own = {
    acquire: () => new DisposableStack(),
    client: () => (isReachable ? Promise.resolve(client) : Promise.reject(new Error("cut"))),
  };
  const [here, there] = [1, 2].map(() => new Logouts({ own, clock, log: silentLog }));
  const login = { id: "one", beganAtMs: Date.now() };
  await here.add(login);
  expect(await there.has(login)).toBe(false);

  isReachable = true;
  await waitUntil("the other console knows", () => {
    clock.advanceSync(10_000);
    return there.has(login);
  });
  expect(await there.has({ ...login, id: "another" })).toBe(false);
  here.close();
});
