import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { type Listener, noop, silentLog, splitAddress } from "@quorumfs/core";
import { TestAuthority } from "@quorumfs/test-support/certificates";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { grpcNetwork, probePort } from "../../src/index.js";

const clock = new VirtualClock();
let listener: Listener;

beforeEach(async () => {
  const authority = await TestAuthority.create();
  const tls = authority.source(await authority.issue({ role: "datanode", id: "n1" }));
  listener = await grpcNetwork({ log: silentLog, tls }).listen({ host: "127.0.0.1", port: 0, routes: [] });
});

afterEach(() => listener.close(0));

/** Probes the listener through a proxy. Once that has dropped something, the connection is stuck, and its time runs out. */
async function probeDropping(drops: (bytes: Buffer) => boolean, direction = "requests"): Promise<string> {
  const proxy = createServer((socket) => {
    const server = connect(splitAddress(listener.address)).on("error", noop);
    socket.on("error", noop).once("close", () => server.destroy());
    const [sender, receiver] = direction === "requests" ? [socket, server] : [server, socket];
    receiver.pipe(sender);
    sender.on("data", (bytes: Buffer) => {
      if (!drops(bytes)) return void receiver.write(bytes);
      sender.removeAllListeners("data");
      clock.advanceSync(2000);
    });
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  return probePort(`127.0.0.1:${(proxy.address() as AddressInfo).port}`, clock).finally(() => proxy.close());
}

test("a server with TLS answers without a key, and its port is refused once it has stopped", async () => {
  expect(await probePort(listener.address, clock)).toBe("ok");
  await listener.close(0);
  expect(await probePort(listener.address, clock)).toBe("refused");
});

test.each(["requests", "answers"])("a way that loses only the large packets of %s is recognized", async (direction) => {
  expect(await probeDropping(({ length }) => length > 1400, direction)).toBe("small_packets_only");
});

test("a server that hangs is not taken for a fault of the network, even if it begins with the large packets", async () => {
  expect(await probeDropping(() => true)).toBe("silent");
  let hangs = false;
  expect(await probeDropping(({ length }) => (hangs ||= length > 1400))).toBe("silent");
});
