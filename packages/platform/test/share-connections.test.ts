import { once } from "node:events";
import { connect, createServer } from "node:net";
import { expect } from "@jest/globals";
import { testOnLinux } from "@quorumfs/test-support/needs";
import { shareConnections } from "../src/index.js";

// Only Linux gives every address of 127.0.0.0/8 to the machine.
testOnLinux("an address that holds all connections keeps no other out", async () => {
  const server = createServer((socket) => socket.on("error", () => undefined).pipe(socket));
  let refused = 0;
  shareConnections(server, 8, () => (refused += 1));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const sockets = [];
  const isServed = (localAddress: string) =>
    new Promise((resolve) => {
      const socket = connect({ host: "127.0.0.1", port: server.address().port, localAddress });
      sockets.push(socket);
      socket.on("data", () => resolve(true)).on("close", () => resolve(false));
      socket.on("error", () => undefined).write("a");
    });
  try {
    for (let count = 0; count < 8; count += 1) expect(await isServed("127.0.0.2")).toBe(true);
    const later = [await isServed("127.0.0.2"), await isServed("127.0.0.3"), await isServed("127.0.0.4")];
    expect([later, refused]).toEqual([[false, true, false], 2]);
  } finally {
    for (const socket of sockets) socket.destroy();
    await once(server.close(), "close");
  }
});
