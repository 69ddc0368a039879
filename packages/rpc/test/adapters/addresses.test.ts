import dns from "node:dns";
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { afterEach, beforeEach, describe, expect, jest, test } from "@jest/globals";
import { duplexRoute, noop, silentLog, splitAddress, unaryRoute } from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";
import {
  ChunkServiceService,
  ControlServiceService,
  FindLeaderResponse,
  MaintenanceServiceService,
} from "@quorumfs/proto";
import { TestAuthority } from "@quorumfs/test-support/certificates";
import { describeOnLinux } from "@quorumfs/test-support/needs";
import { grpcNetwork, LeaderChannel, probePort } from "../../src/index.js";
import { echo } from "../support/echo.js";

const { checkHealth } = MaintenanceServiceService;
const { writeChunk } = ChunkServiceService;
const routes = [
  unaryRoute(echo, async (request) => request),
  unaryRoute(checkHealth, async () => ({ fault: "" })),
  duplexRoute(writeChunk, (stream) => stream.end()),
  unaryRoute(ControlServiceService.findLeader, async () => FindLeaderResponse.create({ leads: true })),
];
const connection = { purpose: "control", identity: new Map() } as const;
const cleanUp: (() => unknown)[] = [];
let network, port: number;

afterEach(async () => {
  jest.restoreAllMocks();
  for (const step of cleanUp.splice(0).reverse()) await step();
});

async function listen(on, options = {}): Promise<number> {
  const listener = await on.listen({ host: "127.0.0.1", port: 0, routes, ...options });
  cleanUp.push(() => listener.close(0));
  return splitAddress(listener.address).port;
}

/** An ordinary call, a direct one, a duplex stream, and one on the bulk connection that the earlier answers offer. */
async function useEveryConnection(options): Promise<void> {
  const channel = network.connect({ ...connection, ...options });
  cleanUp.push(() => channel.close());
  const write = (call) => new Promise((resolve) => channel.duplex(writeChunk, call).onEnd(resolve));
  expect(await channel.unary(echo, { text: "hello" }, { timeoutMs: 60_000 })).toEqual({ text: "hello" });
  expect(await channel.unary(checkHealth, {}, {})).toMatchObject({ fault: "" });
  expect(await write({ timeoutMs: 60_000 })).toBeUndefined();
  expect(await write({})).toBeUndefined();
}

describe("gRPC's forms of an address", () => {
  beforeEach(async () => {
    network = grpcNetwork({ log: silentLog });
    port = await listen(network);
  });

  test.each(["dns:///localhost", "dns:localhost", "ipv4:127.0.0.1"])("%s works for every connection", (host) =>
    useEveryConnection({ address: `${host}:${port}` }),
  );

  test("each entry of a list is a SuperNode, with a port of its own", async () => {
    const addresses = [`ipv4:127.0.0.1:1,127.0.0.1:${port}`];
    const channel = new LeaderChannel({ addresses, connection, network, clock: systemClock() });
    cleanUp.push(() => channel.close());
    expect(await channel.unary(echo, { text: "hello" }, {})).toEqual({ text: "hello" });
  });
});

// Other systems have only one loopback address.
describeOnLinux("a name whose first address is of no use", () => {
  const faults = {
    hangs: noop,
    "closes each connection": (socket: Socket) => socket.destroy(),
    "has a web server": (socket: Socket) => socket.write("HTTP/1.1 400 Bad Request\r\n\r\n"),
  };

  /** Puts the fault at 127.0.0.2, which every name then lists first. */
  async function addFirstAddress(fault: (socket: Socket) => unknown): Promise<void> {
    const server = createServer((socket) => fault(socket.on("error", noop).resume()));
    await once(server.listen(port, "127.0.0.2"), "listening");
    // This ends only if the client has left no connection behind.
    cleanUp.unshift(() => once(server.close(), "close"));
    const found = ["127.0.0.2", "127.0.0.1"].map((address) => ({ address, family: 4 }));
    jest.spyOn(dns, "lookup").mockImplementation((_name, _options, done) => setImmediate(() => done(null, found)));
  }

  async function startSecure() {
    const authority = await TestAuthority.create();
    const networkOf = async (name) =>
      grpcNetwork({ log: silentLog, tls: authority.source(await authority.issue(name)) });
    network = await networkOf({ role: "client", id: "ci" });
    port = await listen(await networkOf({ role: "datanode", id: "n1" }));
    return networkOf;
  }

  test.each(Object.entries(faults))("every connection gets past one that %s", async (_name, fault) => {
    network = grpcNetwork({ log: silentLog });
    port = await listen(network);
    await addFirstAddress(fault);
    await useEveryConnection({ address: `store.test:${port}` });
  });

  test("so do connections with TLS, and the probe of a link", async () => {
    await startSecure();
    await addFirstAddress(faults.hangs);
    await useEveryConnection({ address: `store.test:${port}`, server: { role: "datanode" } });
    expect(await probePort(`store.test:${port}`)).toBe("ok");
  });

  test("so does a relay", async () => {
    const networkOf = await startSecure();
    const relaysTo = () => [{ certificateId: "n1", address: `store.test:${port}` }];
    const relayPort = await listen(await networkOf({ role: "supernode", id: "s1" }), { routes: [], relaysTo });
    await addFirstAddress(faults.hangs);
    const server = { role: "datanode", id: "n1" };
    await useEveryConnection({ address: `127.0.0.1:${relayPort}`, server, isRelayed: true });
  });
});
