import { expect, test } from "@jest/globals";
import { pause, QuorumError } from "@quorumfs/core";
import { AdminServiceService, ControlServiceService } from "@quorumfs/proto";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { LeaderChannel } from "../src/leader/leader-channel.js";

const failWith = (code) => () =>
  Promise.reject(new QuorumError({ code, message: code, details: { mayHaveRun: true } }));
const servers = {
  DataNode: failWith("unimplemented"),
  "broken SuperNode": failWith("internal"),
  SuperNode: async () => ({ leads: true }),
};

test.each(["DataNode", "broken SuperNode"])("the leader is found although a %s is listed first", async (first) => {
  const clock = new VirtualClock();
  const network = { connect: ({ address }) => ({ unary: servers[address], close: () => undefined }) };
  const channel = new LeaderChannel({ addresses: [first, "SuperNode"], connection: {}, network, clock });
  await clock.settle(channel.unary(AdminServiceService.getStatus, {}, { timeoutMs: 1000 }));
  expect(channel.address).toBe("SuperNode");
  channel.close();
});

test("a SuperNode that does not know its own address yet is still reached afterwards", async () => {
  const clock = new VirtualClock();
  const unary = async () => ({ leads: true, superNodes: { generation: 2, addresses: [""] } });
  const network = { connect: () => ({ unary, close: () => undefined }) };
  const channel = new LeaderChannel({ addresses: ["first", "second"], connection: {}, network, clock });
  await clock.settle(channel.unary(AdminServiceService.getStatus, {}, { timeoutMs: 1000 }));
  expect(channel.addresses).toEqual(["first", "second"]);
  channel.close();
});

test("the leader is checked once a second during a watch, and twice while a call waits for it", async () => {
  const clock = new VirtualClock();
  const never = new Promise(() => undefined);
  let checks = 0;
  const server = {
    unary: async (method) => (method === ControlServiceService.findLeader ? { leads: ++checks > 0 } : never),
    serverStream: async function* () {
      yield await never;
    },
    close: () => undefined,
  };
  const network = { connect: () => server };
  const channel = new LeaderChannel({ addresses: ["first", "second"], connection: {}, network, clock });
  const checksIn = async (durationMs: number) => {
    checks = 0;
    await clock.settle(pause(clock, durationMs));
    return checks;
  };
  void channel.serverStream(AdminServiceService.watchEvents, {}, {}).next();
  expect(await checksIn(10_100)).toBe(10);
  void channel.unary(AdminServiceService.getStatus, {}, {});
  expect(await checksIn(10_100)).toBe(20);
  channel.close();
});
