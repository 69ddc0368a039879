/** The rules of PROTOCOL.md, "Connections", that need a whole channel: with and without each rule. */
import dns from "node:dns";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, Socket } from "node:net";
import { describe, expect, jest, test } from "@jest/globals";
import { duplexRoute, noop, silentLog, splitAddress, unaryRoute } from "@quorumfs/core";
import {
  ChunkServiceService,
  ClusterServiceService,
  ControlServiceService,
  ControlVoteRequest,
  HeartbeatRequest,
  MaintenanceServiceService,
} from "@quorumfs/proto";
import { turnUntil, VirtualClock } from "@quorumfs/test-support/fakes";
import { concurrentStreamsMax, GrpcChannel, grpcNetwork } from "@quorumfs/test-support/rpc-internals";
import { mutantLoader } from "../patched-sources.js";

const channelFile = "rpc/src/adapters/channel.ts";
const paddingFile = "rpc/src/adapters/padding.ts";
const lookupFile = "rpc/src/adapters/host-lookup.ts";
const bulkFile = "rpc/src/adapters/bulk/bulk-client.ts";
const { checkHealth, probeLinks } = MaintenanceServiceService;
const { writeChunk } = ChunkServiceService;
const { controlVote } = ControlServiceService;
const { heartbeat } = ClusterServiceService;
const loopback = { address: "127.0.0.1", family: 4 };

/** A channel to a server behind a firewall. */
async function startBed(rpc) {
  const routes = [
    unaryRoute(checkHealth, async () => ({ fault: "" })),
    unaryRoute(probeLinks, async () => ({ links: [] })),
    duplexRoute(writeChunk, (call) => call.end()),
    duplexRoute(heartbeat, (call) => call.onMessage(() => call.end())),
  ];
  const listener = await rpc.grpcNetwork({ log: silentLog }).listen({ host: "127.0.0.1", port: 0, routes });
  const links: { outer: Socket; inner: Socket }[] = [];
  const state = { isCut: false, answerLookup: (done) => done(null, [loopback]) };
  const firewall = createServer((outer) => {
    const inner = connect(splitAddress(listener.address)).on("error", noop);
    links.push({ outer, inner });
    outer.on("error", noop);
    if (!state.isCut) outer.pipe(inner).pipe(outer);
  });
  await once(firewall.listen(0, "127.0.0.1"), "listening");
  const clock = new VirtualClock();
  const address = `store.test:${(firewall.address() as AddressInfo).port}`;
  const lookup = jest.spyOn(dns, "lookup").mockImplementation((_name, _options, done) => state.answerLookup(done));
  const channel = new rpc.GrpcChannel(
    { address, purpose: "bulk", identity: new Map() },
    { clock, neighbors: new Set() },
  );
  const probe = () => channel.unary(checkHealth, {}, {});
  await probe();
  return {
    clock,
    state,
    links,
    channel,
    probe,
    call: () => channel.unary(probeLinks, {}, {}),
    /** @returns its error */
    write: () => new Promise((resolve) => channel.duplex(writeChunk, {}).onEnd(resolve)),
    /** Holds all packets back until a ping has gone unanswered. */
    async fallSilent() {
      for (const { outer } of links) outer.unpipe();
      await Promise.all([probe().catch(noop), clock.advance(5000)]);
      for (const { outer, inner } of links) outer.pipe(inner);
    },
    async [Symbol.asyncDispose]() {
      lookup.mockRestore();
      channel.close();
      for (const { outer, inner } of links) for (const socket of [outer, inner]) socket.destroy();
      await Promise.all([listener.close(0), once(firewall.close(), "close")]);
    },
  };
}

const lookupFails = (code: string) => (done) => done(Object.assign(new Error(code), { code }));

const rules = [
  {
    name: "a connection goes to the address that answers, not to the first that accepts",
    without: [{ file: lookupFile, find: "found.length > 1 &&", replace: "false &&" }],
    async holds({ clock, links, state, write }) {
      // Both lead to the firewall, which leaves only the first connection without an answer.
      state.answerLookup = (done) => done(null, [loopback, loopback]);
      state.isCut = true;
      const written = write();
      await turnUntil(() => links[1]?.outer.readableLength > 0);
      state.isCut = false;
      const dial = jest.spyOn(Socket.prototype, "connect");
      await clock.advance(250);
      const triesAnother = dial.mock.calls.length > 0;
      dial.mockRestore();
      return triesAnother && (await written) === undefined;
    },
  },
  {
    name: "the last known address is used while the name server fails",
    without: [{ file: lookupFile, find: "if (this.#known.length > 0) resolve", replace: "if (false) resolve" }],
    async holds({ state, write }) {
      state.answerLookup = lookupFails("EAI_AGAIN");
      return (await write()) === undefined;
    },
  },
  {
    name: "and while it hangs",
    without: [{ file: lookupFile, find: "() => resolve(known)", replace: '() => reject(new Error("no answer"))' }],
    async holds({ clock, state, write }) {
      state.answerLookup = noop;
      const [error] = await Promise.all([write(), clock.advance(1000)]);
      return error === undefined;
    },
  },
  {
    name: "but not once it says that the name is gone",
    without: [{ file: lookupFile, find: 'error.code === "ENOTFOUND"', replace: "false" }],
    async holds({ state, write }) {
      state.answerLookup = lookupFails("ENOTFOUND");
      return (await write()) !== undefined;
    },
  },
  {
    name: "a health probe does not fit into one packet",
    without: [{ file: channelFile, find: "withPadding(method, this.#clock)", replace: "method" }],
    holds: async ({ links }) => links[0].outer.bytesRead > 1500,
  },
  {
    name: "nor does the answer",
    without: [{ file: paddingFile, find: "pad(responsePieces(response))", replace: "responsePieces(response)" }],
    holds: async ({ links }) => links[0].inner.bytesRead > 1500,
  },
  {
    name: "nor does a vote of SuperNodes",
    without: [{ file: paddingFile, find: '"/quorumfs.v1.ControlService/ControlVote",', replace: "" }],
    async holds({ channel, links }) {
      const before = links[0].outer.bytesRead;
      // That this server has no such route does not matter here.
      await channel.unary(controlVote, ControlVoteRequest.create(), {}).catch(noop);
      return links[0].outer.bytesRead - before > 1500;
    },
  },
  {
    name: "nor does a heartbeat",
    without: [{ file: paddingFile, find: "[heartbeat, ", replace: "[" }],
    async holds({ channel, links }) {
      const beats = channel.duplex(heartbeat, {});
      beats.write(HeartbeatRequest.create());
      await new Promise((resolve) => beats.onEnd(resolve));
      return links[1].outer.bytesRead > 1500;
    },
  },
  {
    name: "an ordinary call is sent only once the server has answered, and so outlasts an attempt that is given up",
    without: [{ file: channelFile, find: "if (session.isOpen) return", replace: "return" }],
    async holds({ clock, links, state, call }) {
      state.isCut = true;
      const hasSucceeded = call().then(
        () => true,
        () => false,
      );
      await turnUntil(() => links[1]?.outer.readableLength > 0);
      state.isCut = false;
      await clock.advance(10_000);
      return hasSucceeded;
    },
  },
  {
    name: "new calls avoid a connection that is too full for a ping",
    without: [
      {
        file: "rpc/src/adapters/connection.ts",
        find: "onUnpingable: () => this.retire()",
        replace: "onUnpingable: () => 0",
      },
    ],
    async holds({ clock, links, call }) {
      await call();
      const { outer, inner } = links[1];
      outer.unpipe();
      const stuck = Array.from({ length: concurrentStreamsMax }, () => call());
      await clock.advance(2000);
      const next = call();
      outer.pipe(inner);
      await Promise.all([...stuck, next]);
      return links.length > 2;
    },
  },
  {
    name: "a server that has accepted the connection gets more than 3 s",
    without: [{ file: "rpc/src/adapters/connection.ts", find: "clock, handshakeMs,", replace: "clock, 0," }],
    async holds({ clock, links, state, call }) {
      state.isCut = true;
      const answer = call();
      await turnUntil(() => links[1]?.outer.readableLength > 0);
      state.isCut = false;
      await clock.advance(4000);
      links[1].outer.pipe(links[1].inner).pipe(links[1].outer);
      await answer;
      return links.length === 2;
    },
  },
  {
    name: "and more with each attempt that it has not answered in time",
    without: [{ file: "rpc/src/adapters/connection.ts", find: "2 * this.#handshakeMs", replace: "this.#handshakeMs" }],
    async holds({ clock, links, state, call }) {
      state.isCut = true;
      let isAnswered = false;
      call().then(() => (isAnswered = true), noop);
      await turnUntil(() => links[1]?.outer.readableLength > 0);
      await clock.advance(10_000);
      await turnUntil(() => links[2]?.outer.readableLength > 0);
      await clock.advance(16_000);
      links[2].outer.pipe(links[2].inner).pipe(links[2].outer);
      await turnUntil(() => isAnswered || links.length > 3);
      return links.length === 3;
    },
  },
  {
    name: "silence closes the idle bulk connections",
    without: [{ file: bulkFile, find: "if (!this.#call) this.close();", replace: "if (!this.#call) return;" }],
    async holds(bed) {
      await bed.write();
      await bed.fallSilent();
      const before = bed.links.length;
      await bed.write();
      return bed.links.length > before;
    },
  },
  {
    name: "silence ends a call that has just taken a bulk connection from the pool",
    without: [{ file: bulkFile, find: "reusedAtMs !== undefined &&", replace: "false &&" }],
    async holds(bed) {
      await bed.write();
      const [error] = await Promise.all([bed.write(), bed.fallSilent()]);
      return error !== undefined;
    },
  },
];

const load = mutantLoader(
  "test-support/src/rpc-internals.ts",
  rules.map(({ without }) => without),
);

describe.each(rules)("$name", (rule) => {
  test.each([
    ["holds", () => ({ GrpcChannel, grpcNetwork }), true],
    ["fails without its rule", () => load(rule.without), false],
  ])("%s", async (_title, loadRpc, expected) => {
    await using bed = await startBed(await loadRpc());
    expect(await rule.holds(bed)).toBe(expected);
  });
});
