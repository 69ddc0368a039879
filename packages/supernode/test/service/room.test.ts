import { afterEach, expect, test } from "@jest/globals";
import { AdminServiceService as admin, BucketStoreChange } from "@quorumfs/proto";
import { Fixture } from "./fixture.js";

let fixture: Fixture;

afterEach(() => fixture.stop());

/** Starts a machine for each load. */
async function begin(...loads) {
  fixture = new Fixture({ initialNodes: loads.length, partitions: 32 });
  await fixture.start();
  for (const [index, load] of loads.entries())
    await Object.assign(fixture.newNode(), { says: { machine: `m${index}` }, load }).start();
  await fixture.clock.advance(1200);
}

const ask = (method, request = {}) => fixture.channel.unary(method, request, {});
const request = (scheme) => ({ name: "files", change: BucketStoreChange.fromPartial({ scheme }) });
const planStore = (scheme) => ask(admin.planBucketStore, { ...request(scheme), readQuorum: 0, writeQuorum: 0 });

test.each([
  ["one by one", 1],
  ["together", 3],
])("a volume counts once if three DataNodes on it were started %s", async (_how, parts) => {
  const load = { diskUsedBytes: 300 / parts, diskFreeBytes: 600 / parts, volume: { id: "a", totalBytes: 900, parts } };
  await begin(load, load, load);
  const { cluster, roomBytes } = await ask(admin.getStatus);
  expect(cluster.nodes.map((node) => [node.load.diskUsedBytes, node.load.diskFreeBytes])).toEqual(
    Array(3).fill([100, 200]),
  );
  expect(roomBytes).toBe(200);
  expect((await planStore("2+1")).after).toMatchObject({ usableBytes: 600, roomBytes: 400 });
});

test("status and the plans agree on the room, which ends with the first full disk", async () => {
  await begin({ diskFreeBytes: 500 }, { diskFreeBytes: 9000 }, { diskFreeBytes: 9000 });
  expect((await ask(admin.getStatus)).roomBytes).toBe(500);
  expect((await planStore(undefined)).before.roomBytes).toBe(500);
  expect((await ask(admin.planProtection, { goal: { machines: 1 } })).before.roomBytes).toBe(500);
});

test("a plan counts what the files that are there free, or take in addition", async () => {
  const load = { diskFreeBytes: 100, chunkBytes: 600 };
  await begin(load, load, load);
  for (const node of fixture.nodes) node.files = [{ bucket: 1, path: "a", counter: 1, size: 600 }];
  expect((await planStore("2+1")).after.roomBytes).toBe(2 * (100 + 300));
  await ask(admin.setBucketStore, request("2+1"));
  expect((await planStore("default")).after.roomBytes).toBe(100 - 300);
});

test("a rise of N that does not fit says so", async () => {
  await begin(...Array(5).fill({ diskFreeBytes: 100 }));
  for (const node of fixture.nodes) node.files = [{ bucket: 1, path: "a", counter: 1, size: 1000 }];
  const { before, after } = await ask(admin.planProtection, { goal: { machines: 2, scheme: "copies" } });
  expect(before.roomBytes).toBeGreaterThan(0);
  expect(after.roomBytes).toBeLessThan(-250);
});
