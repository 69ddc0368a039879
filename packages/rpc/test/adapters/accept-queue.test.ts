import { once } from "node:events";
import { connect, createServer } from "node:net";
import { text } from "node:stream/consumers";
import { expect } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { testOnLinux } from "@quorumfs/test-support/needs";
import { drainWhileStalling } from "../../src/adapters/accept-queue.js";

testOnLinux("a server that stalls takes eight waiting connections in a turn, and serves them as usual", async () => {
  const clock = new VirtualClock();
  clock.keepStalling();
  const perTurn = [];
  let taken = 0;
  await using server = createServer((socket) => {
    if (++taken === 1) setImmediate(() => void (perTurn.push(taken), (taken = 0)));
    socket.once("data", (name) => socket.end(`${name.toString()} at ${socket.remoteAddress}`));
  });
  drainWhileStalling(server, clock);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const names = Array.from({ length: 20 }, (_, index) => `client ${index}`);
  const answers = names.map((name) => {
    const socket = connect(server.address().port, "127.0.0.1");
    socket.write(name);
    return text(socket);
  });
  expect(await Promise.all(answers)).toEqual(names.map((name) => `${name} at 127.0.0.1`));
  expect(Math.max(...perTurn)).toBe(8);
});
