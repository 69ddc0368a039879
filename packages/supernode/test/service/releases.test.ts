import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { unaryRoute } from "@quorumfs/core";
import {
  AccessServiceService,
  AdminServiceService,
  ControlServiceService,
  CreateAccessKeyRequest,
  FindLeaderResponse,
  SuperNodeServiceService,
} from "@quorumfs/proto";
import { ControlStore } from "../../src/cluster/control-store.js";
import { Fixture } from "./fixture.js";

const wayForward = "stop all machines, upgrade them, and start them";
let fixture: Fixture;

beforeEach(async () => {
  fixture = new Fixture({ partitions: 8 });
  await fixture.start();
  await fixture.startNodes(3);
});

afterEach(() => fixture.stop());

const joinAs = (node, clusterVersion, version) =>
  node.join({ clusterVersion, version, incarnation: (node.incarnation += 1) });
const versions = async () => (await fixture.cluster()).nodes.map(({ clusterVersion }) => clusterVersion);
const set = (change) =>
  Promise.all([
    fixture.channel.unary(
      AdminServiceService.setBucketSettings,
      { name: "files", documents: JSON.stringify(change) },
      {},
    ),
    fixture.clock.advance(5000),
  ]);

test("a DataNode of 0.9.0 joins, and an older one is told the way forward, although it is a member", async () => {
  await joinAs(fixture.node(2), 10, "0.9.0");
  const refusal = { code: "permission_denied", message: expect.stringContaining(wayForward) };
  await expect(joinAs(fixture.node(3), 10, "0.8.0")).rejects.toMatchObject(refusal);
  await expect(joinAs(fixture.node(3), 0, "0.1.0")).rejects.toMatchObject(refusal);
  expect(await versions()).toEqual([11, 10, 11]);
});

test.each([
  ["0.1.0", 0, 11],
  ["0.8.0", 10, 11],
  ["0.9.0", 10, 10],
])("members that last ran %s with cluster version %i count as having %i", async (version, clusterVersion, counted) => {
  const store = ControlStore.peek(fixture.disk, ControlStore.identityOn(fixture.disk));
  await store.record(store.read().members.map((member) => ({ ...member, version, clusterVersion })));
  fixture.replaceDisk(fixture.backUp());
  await fixture.restart();
  await joinAs(fixture.node(1), 10, "0.9.0");
  expect(await versions()).toEqual([10, counted, counted]);
});

test("a gateway that would ignore policies loses its keys, and is told the way forward", async () => {
  const { createAccessKey, watchAccessKeys } = AccessServiceService;
  await fixture.channel.unary(
    createAccessKey,
    CreateAccessKeyRequest.fromPartial({ name: "app", rules: ["all:*"] }),
    {},
  );
  const watch = (request) => fixture.channel.serverStream(watchAccessKeys, request, {})[Symbol.asyncIterator]();
  const [today, old] = [watch({ knowsPolicies: true }), watch({})];
  const { revision } = (await today.next()).value;
  expect((await old.next()).value).toMatchObject({ keys: [], revision: revision + 1 });
  await expect(old.next()).rejects.toThrow(wayForward);
  await today.return();
});

test("a gateway that reports a release before 0.9.0 loses its keys, and is listed with the way forward", async () => {
  const { createAccessKey, listGateways, reportGateway, watchAccessKeys } = AccessServiceService;
  const create = (name) =>
    fixture.channel.unary(createAccessKey, CreateAccessKeyRequest.fromPartial({ name, rules: ["all:*"] }), {});
  const report = (version) =>
    fixture.channel.unary(reportGateway, { address: "g:9000", url: "http://g:9000", version, usedKeys: [] }, {});
  const fault = async () => (await fixture.channel.unary(listGateways, {}, {})).gateways[0].fault;
  const watch = fixture.channel.serverStream(watchAccessKeys, { knowsPolicies: true }, {})[Symbol.asyncIterator]();
  await watch.next();
  await report("0.9.0");
  await create("app");
  const { keys, revision } = (await watch.next()).value;
  expect(keys).toHaveLength(1);

  await expect(report("0.8.0")).rejects.toThrow(wayForward);
  expect((await watch.next()).value).toMatchObject({ keys: [], revision: revision + 1 });
  await expect(watch.next()).rejects.toThrow(wayForward);
  expect(await fault()).toContain(wayForward);
  await report("0.10.0");
  expect(await fault()).toBeUndefined();
});

const joinGroupWith = async (routes) => {
  const { address } = await fixture.network.listen({ host: "127.0.0.1", port: 0, routes });
  return fixture.channel.unary(SuperNodeServiceService.joinGroup, { id: 7, address, spare: false }, {});
};

test("a SuperNode before 0.9.0 is told the way forward", async () => {
  const routes = [
    unaryRoute(ControlServiceService.findLeader, async () => FindLeaderResponse.create({ storeFormat: 9 })),
  ];
  await expect(joinGroupWith(routes)).rejects.toThrow(wayForward);
});

test("another kind of server at a new SuperNode's address is not taken for an old one", async () => {
  await expect(joinGroupWith([])).rejects.toThrow("check its --host and --advertise");
});

test("the view tells of encrypted objects once a DataNode has reported one, and not after snapshots", async () => {
  await set({ snapshotSchedule: { every: "1h", keep: 1 } });
  expect((await fixture.cluster()).hasEnvelopes).toBeUndefined();
  fixture.node(1).reports = { hasEnvelopes: true };
  await fixture.clock.advance(1000);
  fixture.node(1).reports = {};
  await fixture.restart();
  expect((await fixture.cluster()).hasEnvelopes).toBe(true);
});
