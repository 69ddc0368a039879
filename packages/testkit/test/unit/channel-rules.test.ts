/** The rules of PROTOCOL.md, "Connections", that need a whole channel: with and without each rule. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { describe, expect, test } from "@jest/globals";
import { duplexRoute, noop, silentLog, splitAddress, unaryRoute } from "@quorumfs/core";
import { ChunkServiceService, MaintenanceServiceService } from "@quorumfs/proto";
import { grpcNetwork } from "@quorumfs/rpc";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { mutantLoader } from "../patched-sources.js";

const channelFile = "rpc/src/adapters/channel.ts";
const bulkFile = "rpc/src/adapters/bulk/bulk-client.ts";
const { checkHealth } = MaintenanceServiceService;
const { writeChunk } = ChunkServiceService;

/** A channel to a server behind a firewall. */
async function startBed({ GrpcChannel }) {
  const routes = [unaryRoute(checkHealth, async () => ({ fault: "" })), duplexRoute(writeChunk, (call) => call.end())];
  const listener = await grpcNetwork({ log: silentLog }).listen({ host: "127.0.0.1", port: 0, routes });
  const links: { outer: Socket; inner: Socket }[] = [];
  const firewall = createServer((outer) => {
    const inner = connect(splitAddress(listener.address)).on("error", noop);
    links.push({ outer, inner });
    outer.on("error", noop).pipe(inner).pipe(outer);
  });
  await once(firewall.listen(0, "127.0.0.1"), "listening");
  const clock = new VirtualClock();
  const address = `127.0.0.1:${(firewall.address() as AddressInfo).port}`;
  const channel = new GrpcChannel({ address, purpose: "bulk", identity: new Map() }, { clock, neighbors: new Set() });
  const probe = () => channel.unary(checkHealth, {}, {});
  await probe();
  return {
    links,
    probe,
    /** @returns its error */
    write: () => new Promise((resolve) => channel.duplex(writeChunk, {}).onEnd(resolve)),
    /** Holds all packets back until a ping has gone unanswered. */
    async fallSilent() {
      for (const { outer } of links) outer.unpipe();
      await Promise.all([probe().catch(noop), clock.advance(5000)]);
      for (const { outer, inner } of links) outer.pipe(inner);
    },
    async [Symbol.asyncDispose]() {
      channel.close();
      for (const { outer, inner } of links) for (const socket of [outer, inner]) socket.destroy();
      await Promise.all([listener.close(0), once(firewall.close(), "close")]);
    },
  };
}

const rules = [
  {
    name: "a health probe does not fit into one packet",
    without: [{ file: channelFile, find: "withPadding(method, this.#clock)", replace: "method" }],
    holds: async ({ links }) => links[0].outer.bytesRead > 1500,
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

const unchanged = [];
const load = mutantLoader(channelFile, [unchanged, ...rules.map(({ without }) => without)]);

describe.each(rules)("$name", ({ without, holds }) => {
  test.each([
    ["holds", unchanged, true],
    ["fails without its rule", without, false],
  ])("%s", async (_title, patches, expected) => {
    await using bed = await startBed(await load(patches));
    expect(await holds(bed)).toBe(expected);
  });
});
