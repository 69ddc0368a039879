/** The start of a server in virtual time. The test plays its roles, its peers and the cluster. */
import { expect, test } from "@jest/globals";
import { noop, QuorumError, silentLog } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { withDefaults } from "@quorumfs/service/flags";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { serverConfigOf } from "../src/config.js";
import { flags } from "../src/flags.js";
import { planMachine, usualFacts } from "../src/plan.js";
import { Server } from "../src/server.js";

const unavailable = new QuorumError({ code: "unavailable", message: "no answer" });

function machine(values = {}, { isNew = true } = {}) {
  const clock = new VirtualClock();
  const config = serverConfigOf(withDefaults(flags, { host: "n1", buckets: ["app"], ...values }), { name: "n1" });
  const steps: string[] = [];
  const world = { hasLeader: true, peers: [], gatewayFault: undefined, health: {} };
  const logged: string[] = [];
  const roles = {};
  const start = (role, isolation, launch) => {
    steps.push(`${role} starts: ${isolation}`);
    if (world.startFailure) throw world.startFailure;
    const running = (roles[role] = {});
    running.exited = new Promise((resolve) => (running.exit = resolve));
    running.stop = async () => (steps.push(`${role} stops`), running.exit(unavailable));
    running.ready = Promise.all([launch.values, role === "s3" && launch.mayServe]).then(async ([given]) => {
      await new Promise(setImmediate);
      running.values = given;
      steps.push(`${role} serves`);
    });
    return running;
  };
  const load = { sync: { state: "in_sync" }, damage: {} };
  const node = { id: 1, address: "n1:7001", state: "up", stateSince: new Date(0), load };
  const cluster = {
    status: async () => (roles.datanode.values ? { layout: 1, nodes: [node] } : { nodes: [] }),
    buckets: { list: async () => [], create: async (name) => steps.push(`${name} is created`) },
    security: { createJoinToken: async () => ({ token: "token" }) },
    superNodes: { known: () => ["n1:7000"], list: async () => [{ address: "n1:7000", state: "up" }] },
    checkup: { health: async () => [world.health] },
  };
  const directory = {
    isEmpty: isNew,
    clusterId: isNew ? "" : "known",
    hasSuperNodeStore: !isNew,
    has: () => !isNew,
    isEnrolled: () => !isNew,
    beginFounding: () => Object.assign(directory, { isEmpty: false, isFounding: true }),
    setCharter: async (charter) => Object.assign(directory, { charter }),
    setSuperNodeJoining: async () => undefined,
  };
  const server = new Server({
    config,
    directory,
    starter: { plan: planMachine(config, usualFacts), start },
    access: {
      client: async () => (world.hasLeader && roles.supernode?.values ? cluster : Promise.reject(unavailable)),
    },
    askPeers: async () => world.peers,
    askGateway: async () => world.gatewayFault,
    onReady: () => steps.push("ready"),
    clock,
    random: systemRandom(),
    log: { ...silentLog, info: (event) => logged.push(event) },
  });
  return { server, clock, steps, world, roles, directory, node, logged };
}

async function readyMachine() {
  const parts = machine();
  const ended = parts.server.run();
  ended.catch(noop);
  await parts.clock.quiet();
  return { ...parts, ended, ofStart: parts.steps.splice(0) };
}

test("a new machine starts its roles side by side, and gets ready without waiting for any timer", async () => {
  expect((await readyMachine()).ofStart).toEqual([
    ...["supernode starts: here", "datanode starts: here", "s3 starts: here"],
    ...["supernode serves", "datanode serves", "app is created", "s3 serves", "ready"],
  ]);
});

test("it stops the gateway first and the SuperNode last", async () => {
  const { server, steps, ended } = await readyMachine();
  await Promise.all([server.close(), ended]);
  expect(steps).toEqual(["s3 stops", "datanode stops", "supernode stops"]);
});

test("a role that fails returns in a child, and getting ready again creates nothing", async () => {
  const { server, clock, steps, roles } = await readyMachine();
  roles.datanode.exit(unavailable);
  await clock.quiet();
  expect(await server.waitingFor()).toBe("its DataNode, which has failed: no answer");
  await clock.advance(3000);
  expect(await server.waitingFor()).toBeUndefined();
  expect(steps).toEqual(["datanode starts: child", "datanode serves"]);
});

test.each([
  { trouble: "a short silence", health: { error: unavailable }, forMs: 10_000, isReady: true },
  { trouble: "a long silence", health: { error: unavailable }, forMs: 20_000, isReady: false },
  { trouble: "a fault of its disk", health: { fault: "its disk hangs" }, forMs: 2000, isReady: false },
])("after $trouble, its DataNode need not catch up: $isReady", async ({ health, forMs, isReady }) => {
  const { server, clock, world, node } = await readyMachine();
  node.load.sync.state = "comparing";
  world.health = health;
  for (let ms = 0; ms < forMs; ms += 2000) {
    expect(await server.waitingFor()).toContain("its DataNodes");
    await clock.advance(2000);
  }
  world.health = {};
  expect((await server.waitingFor()) === undefined).toBe(isReady);
});

test("a wait that counts down is logged only twice a minute", async () => {
  const { server, clock, node, logged } = machine({}, { isNew: false });
  node.wait = { awaited: "DataNode 2", endsInMs: 60_000 };
  void server.run();
  await clock.advance(2000);
  logged.length = 0;
  while ((node.wait.endsInMs -= 1000) > 20_000) await clock.advance(1000);
  expect(await server.waitingFor()).toContain("within 21 s");
  expect(logged).toEqual(["server.waiting"]);
});

test("a role whose process cannot even be spawned is tried again, while the others go on", async () => {
  const { server, clock, world, roles } = await readyMachine();
  world.startFailure = new Error("spawn ENOMEM");
  roles.datanode.exit(unavailable);
  await clock.advance(3000);
  expect(await server.waitingFor()).toMatch(/^its DataNode, which has failed: .*ENOMEM/);
  world.startFailure = undefined;
  await clock.advance(60_000);
  expect(await server.waitingFor()).toBeUndefined();
});

test("a role that rejects its settings ends the server", async () => {
  const { roles, ended } = await readyMachine();
  roles.s3.exit(new QuorumError({ code: "invalid_argument", message: "no such file" }));
  await expect(ended).rejects.toThrow("no such file");
});

test("an empty machine starts nothing until its peer has said that it is empty too", async () => {
  const { server, clock, steps, world } = machine({ peers: ["n1,n2"], "secret-file": "s" });
  world.peers = [{ address: "n2:7000", failure: "does not answer" }];
  void server.run();
  await clock.advance(60_000);
  expect(await server.waitingFor()).toContain("n2:7000 does not answer");
  expect(steps).toEqual([]);
  world.peers = [{ ...server.state, address: "n2:7000" }];
  await clock.advance(1000);
  expect(steps).toContain("ready");
});

test("the founder notes the zones of its peers, and an empty machine learns them from a member", async () => {
  const values = { peers: ["n1,n2,n3,n4"], "secret-file": "s", zone: "a" };
  const [founder, joiner] = [machine(values), machine({ ...values, host: "n4" })];
  founder.world.peers = [2, 3, 4].map((at) => ({ ...founder.server.state, address: `n${at}:7000`, zone: `z${at}` }));
  void founder.server.run();
  await founder.clock.quiet();
  const { charter } = founder.server.state;
  expect(charter.peers.map(({ zone }) => zone)).toEqual(["a", "z2", "z3", "z4"]);
  joiner.world.peers = [{ address: "n2:7000", failure: "does not answer" }, founder.server.state];
  void joiner.server.run();
  await joiner.clock.quiet();
  expect(joiner.server.state.charter).toEqual(charter);
});

test("a machine whose disks have outlived its data directory gets the charter back before its roles start", async () => {
  const values = { peers: ["n1,n2,n3,n4"], "secret-file": "s" };
  const { server, clock, steps, world, directory } = machine(values, { isNew: false });
  directory.clusterId = "";
  world.peers = [{ address: "n2:7000", failure: "does not answer" }];
  void server.run();
  await clock.advance(5000);
  expect(steps).toEqual([]);
  const charter = { peers: [], superNodes: 3 };
  world.peers = [{ ...server.state, address: "n2:7000", clusterId: "known", charter }];
  await clock.advance(5000);
  expect(server.state.charter).toEqual(charter);
  expect(steps).toContain("ready");
});

test("a used machine serves without a leader, and enrolls its gateway again if the cluster then refuses it", async () => {
  const { server, clock, world, roles } = machine({}, { isNew: false });
  Object.assign(world, { hasLeader: false, gatewayFault: { code: "locked_out" } });
  void server.run();
  await clock.advance(10_000);
  expect([roles.datanode.values.join, roles.s3.values.join]).toEqual(["", ""]);
  expect(await server.waitingFor()).toContain("a majority of the SuperNodes");
  world.hasLeader = true;
  await clock.advance(3000);
  expect(roles.s3.values.join).toBe("token@n1:7000");
});
