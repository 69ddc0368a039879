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

test("a process that stalls checks the leader less often, and does not turn to the others so soon", async () => {
  const clock = new VirtualClock();
  const asked = [];
  const connect = ({ address }) => ({
    unary: async (method) => {
      if (method !== ControlServiceService.findLeader) return new Promise(() => undefined);
      asked.push(address);
      await pause(clock, 300);
      return { leads: address === "first" };
    },
    close: () => undefined,
  });
  clock.keepStalling();
  const channel = new LeaderChannel({ addresses: ["first", "second"], connection: {}, network: { connect }, clock });
  void channel.unary(AdminServiceService.getStatus, {}, {});
  await clock.settle(pause(clock, 5000));
  expect(asked).toEqual(["first", "first", "first"]);
  channel.close();
});

test("a process that stalls waits longer for a leader's answer", async () => {
  const clock = new VirtualClock();
  const unary = () => pause(clock, 6000).then(() => ({ leads: true }));
  const network = { connect: () => ({ unary, close: () => undefined }) };
  clock.keepStalling();
  const channel = new LeaderChannel({ addresses: ["first", "second"], connection: {}, network, clock });
  await expect(clock.settle(channel.unary(AdminServiceService.getStatus, {}, {}))).resolves.toEqual({ leads: true });
  channel.close();
});
