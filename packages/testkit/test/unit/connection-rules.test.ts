/** The rules of PROTOCOL.md, "Connections": real sockets on a virtual clock, with and without each rule. */
import { once } from "node:events";
import { createServer as createHttp2Server } from "node:http2";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { describe, expect, test } from "@jest/globals";
import { noop } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { Dialer, Http2Transport } from "@quorumfs/test-support/rpc-internals";
import { mutantLoader, type SourcePatch } from "../patched-sources.js";

const connectionFile = "rpc/src/adapters/connection.ts";
const keepAliveFile = "rpc/src/adapters/keep-alive.ts";

/** A connection to a server behind a firewall. The server accepts each stream, and leaves it open. */
async function startBed({ Connection }, silenceMsMax: number | undefined) {
  const clock = new VirtualClock();
  const [inner, outer]: Socket[][] = [[], []];
  const server = createHttp2Server().on("stream", (stream) => stream.on("error", noop).respond());
  const firewall = createServer((socket) => {
    const onward = connect((server.address() as AddressInfo).port, "127.0.0.1").on("error", noop);
    outer.push(socket.on("error", noop));
    inner.push(onward);
    if (!bed.isCut) socket.pipe(onward).pipe(socket);
  });
  for (const one of [server, firewall]) await once(one.listen(0, "127.0.0.1"), "listening");
  const peer = { address: `127.0.0.1:${(firewall.address() as AddressInfo).port}` };
  const dialer = new Dialer(peer, clock, undefined);
  const options = { transport: Http2Transport, peer, dialer, clock, silenceMsMax, neighbors: new Set() };
  const [connection, neighbor] = [new Connection(options), new Connection(options)];
  const request = (session) => session.transport.request({ ":method": "POST", ":path": "/" }).on("error", noop);
  const bed = {
    ...{ clock, connection, neighbor, request, isCut: false },
    /** Opens a stream. After that, nothing reaches the server any more. */
    openAndForget: async (on = connection) => {
      const session = on.session();
      const stream = request(session);
      const [[served]] = await Promise.all([once(server, "stream"), once(stream, "response")]);
      for (const socket of outer) socket.unpipe();
      // Whatever the server had yet to send arrives before this.
      served.write("last");
      await once(stream, "data");
      return { session, stream, served };
    },
    close() {
      connection.close();
      neighbor.close();
      for (const socket of [...inner, ...outer]) socket.destroy();
      for (const one of [server, firewall]) one.close();
    },
  };
  return bed;
}

interface Rule {
  readonly name: string;
  readonly without: readonly SourcePatch[];
  readonly silenceMsMax?: number;
  readonly holds: (bed: Awaited<ReturnType<typeof startBed>>) => Promise<boolean>;
}

const rules: readonly Rule[] = [
  {
    name: "an attempt to connect is given up after 3 s",
    without: [{ file: connectionFile, find: 'this.end(new Error("connection timed out"))', replace: "0" }],
    async holds(bed) {
      bed.isCut = true;
      const first = bed.connection.session();
      // No real time passes, so the server cannot accept it.
      bed.clock.advanceSync(3000);
      return !first.takesStreams;
    },
  },
  {
    name: "no failure is remembered",
    without: [{ file: connectionFile, find: "this.#current?.takesStreams &&", replace: "this.#current &&" }],
    async holds(bed) {
      bed.isCut = true;
      bed.connection.session();
      await bed.clock.advance(10_000);
      return bed.connection.session().takesStreams;
    },
  },
  {
    name: "a stream that only listens ends within 13 s",
    without: [{ file: keepAliveFile, find: "clock.after(keepAliveMs, round)", replace: "() => {}" }],
    async holds({ clock, openAndForget }) {
      const { stream } = await openAndForget();
      await clock.advance(13_000);
      return stream.destroyed;
    },
  },
  {
    name: "a call without an answer ends within 5 s",
    without: [{ file: connectionFile, find: "this.keepAlive?.noteCall();", replace: "" }],
    async holds({ clock, openAndForget, request }) {
      const stream = request((await openAndForget()).session);
      await clock.advance(5000);
      return stream.destroyed;
    },
  },
  {
    name: "its neighbors are found dead a second later",
    without: [{ file: keepAliveFile, find: "neighbor.#ping();", replace: ";" }],
    async holds({ clock, neighbor, openAndForget, request }) {
      const { stream } = await openAndForget(neighbor);
      request((await openAndForget()).session);
      await clock.advance(6000);
      return stream.destroyed;
    },
  },
  {
    name: "any data counts as a sign of life",
    without: [{ file: keepAliveFile, find: "bytesRead() !== bytesBefore", replace: "false" }],
    async holds({ clock, openAndForget }) {
      const { stream, served } = await openAndForget();
      for (let seconds = 0; seconds < 30 && !stream.destroyed; seconds += 2) {
        served.write("more");
        await once(stream, "data");
        await clock.advance(2000);
      }
      return !stream.destroyed;
    },
  },
  {
    name: "a process does not blame its peer for its own stall",
    without: [{ file: "core/src/time/stalls.ts", find: "if (leftMs > 1)", replace: "if (clock.nowMs() < dueMs)" }],
    async holds({ clock, openAndForget }) {
      const { stream } = await openAndForget();
      await clock.advance(10_000);
      await clock.sleep(60_000);
      return !stream.destroyed;
    },
  },
  {
    name: "new chunks avoid a silent connection, while those on their way get more time",
    without: [{ file: connectionFile, find: "silenceMsMax) this.retire()", replace: "silenceMsMax) 0" }],
    silenceMsMax: 75_000,
    async holds({ clock, openAndForget }) {
      const { session, stream } = await openAndForget();
      await clock.advance(13_000);
      const isOnlyAvoided = !session.takesStreams && !stream.destroyed;
      await clock.advance(72_000);
      return isOnlyAvoided && stream.destroyed;
    },
  },
];

const unchanged: readonly SourcePatch[] = [];
const load = mutantLoader(connectionFile, [unchanged, ...rules.map(({ without }) => without)]);

describe.each(rules)("$name", ({ without, silenceMsMax, holds }) => {
  test.each([
    ["holds", unchanged, true],
    ["fails without its rule", without, false],
  ])("%s", async (_title, patches, expected) => {
    const bed = await startBed(await load(patches), silenceMsMax);
    expect(await holds(bed).finally(() => bed.close())).toBe(expected);
  });
});
