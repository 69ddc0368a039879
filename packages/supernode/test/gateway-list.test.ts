import { expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { MemoryDisk, VirtualClock } from "@quorumfs/test-support/fakes";
import { GatewayList } from "../src/gateways/gateway-list.js";

const hourMs = 3_600_000;

/** Two gateways have reported to a leader. */
async function start() {
  const clock = new VirtualClock();
  const dead: string[] = [];
  const options = { disk: new MemoryDisk(), deadHosts: () => dead, clock, log: silentLog };
  let leader = new GatewayList(options);
  const report = async (name: string, stopping = false): Promise<void> => {
    leader.addReport({ address: `${name}:9000`, url: "https://s3.example.com", version: "1", usedKeys: [], stopping });
    await clock.advance(1);
  };
  await report("a");
  await report("b");
  return {
    dead,
    report,
    disk: options.disk,
    changeLeader: () => void (leader = new GatewayList(options)),
    /** Only gateway b goes on reporting. */
    listAfter: async (ms: number): Promise<readonly string[]> => {
      await clock.advance(ms);
      await report("b");
      return leader.list().map(({ address, up }) => `${address} ${up ? "up" : "down"}`);
    },
  };
}

test("a gateway that fails together with the leader is listed as down by the next, and forgotten after an hour", async () => {
  const { changeLeader, listAfter } = await start();
  changeLeader();
  expect(await listAfter(3000)).toEqual(["b:9000 up"]);
  expect(await listAfter(7000)).toEqual(["a:9000 down", "b:9000 up"]);
  expect(await listAfter(hourMs)).toEqual(["b:9000 up"]);
  changeLeader();
  expect(await listAfter(10_000)).toEqual(["b:9000 up"]);
});

test.each([false, true])("a gateway is down for as long as its machine is (stopped: %s)", async (isStopped) => {
  const { changeLeader, listAfter, report, dead } = await start();
  await report("a", isStopped);
  changeLeader();
  dead.push("a.example.com");
  expect(await listAfter(1)).toEqual(["a:9000 down", "b:9000 up"]);
  expect(await listAfter(2 * hourMs)).toEqual(["a:9000 down", "b:9000 up"]);
  dead.pop();
  expect(await listAfter(1)).toEqual(["b:9000 up"]);
});

test("a report that says nothing new is not stored", async () => {
  const { report, disk } = await start();
  const before = disk.commits;
  await report("a");
  expect(disk.commits).toBe(before);
  await report("a", true);
  expect(disk.commits).not.toBe(before);
});
