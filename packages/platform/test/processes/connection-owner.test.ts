import { once } from "node:events";
import { connect, createServer } from "node:net";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { testWith } from "@quorumfs/test-support/needs";
import { describeWithOtherUser, runAsOtherUser } from "@quorumfs/test-support/other-user";
import { isFromOwner, isOwnedByLsof } from "../../src/adapters/connection-owner.js";

let server;
let cleanups;

beforeEach(async () => {
  cleanups = [];
  server = createServer({ allowHalfOpen: true }).listen(0, "::");
  await once(server, "listening");
});

afterEach(() => {
  for (const cleanup of cleanups) cleanup();
  server.close();
});

async function accepted() {
  const [socket] = await once(server, "connection");
  cleanups.push(() => socket.destroy());
  return socket;
}

function ownConnection(host) {
  const client = connect(server.address().port, host);
  cleanups.push(() => client.destroy());
  return accepted();
}

function otherUserRuns(script) {
  const child = runAsOtherUser(script);
  cleanups.push(() => child.kill());
  return child;
}

test.each(["127.0.0.1", "::1", "::ffff:127.0.0.1"])("a connection of this user to %s is the owner's", async (host) => {
  expect(await isFromOwner(await ownConnection(host))).toBe(true);
});

test("a connection from another machine is not, although the owner has one between the same ports", async () => {
  const { localAddress, localPort, remotePort } = await ownConnection("127.0.0.1");
  expect(await isFromOwner({ localAddress, localPort, remoteAddress: "127.0.0.2", remotePort })).toBe(false);
});

describeWithOtherUser("another user's connection", () => {
  test.each(["127.0.0.1", "::1"])("to %s is not the owner's", async (host) => {
    otherUserRuns(`net.connect(${server.address().port}, "${host}")`);
    expect(await isFromOwner(await accepted())).toBe(false);
  });

  test("does not pass as root's once its process has sent a request and ended", async () => {
    const child = otherUserRuns(`net.connect(${server.address().port}).write("x", () => process.exit())`);
    const [socket] = await Promise.all([accepted(), once(child, "exit")]);
    expect(await isFromOwner(socket)).toBe(false);
  });

  testWith("lsof")("is told from the owner's without /proc too", async () => {
    expect(await isOwnedByLsof(await ownConnection("127.0.0.1"))).toBe(true);
    expect(await isOwnedByLsof(await ownConnection("::1"))).toBe(true);
    otherUserRuns(`net.connect(${server.address().port}, "127.0.0.1")`);
    expect(await isOwnedByLsof(await accepted())).toBe(false);
  });
});
