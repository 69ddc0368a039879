import { Server, ServerCredentials } from "@grpc/grpc-js";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { type CallContext, type Channel, type Listener, QuorumError, silentLog, unaryRoute } from "@quorumfs/core";
import {
  AdminServiceService,
  ControlServiceService,
  type FindLeaderResponse,
  MaintenanceServiceService,
  ReplicaServiceService,
} from "@quorumfs/proto";
import { TestAuthority } from "@quorumfs/test-support/certificates";
import { ordinaryPolls, streamedMethod } from "../../src/adapters/direct-call.js";
import { grpcNetwork } from "../../src/index.js";

const { checkHealth } = MaintenanceServiceService;
const network = grpcNetwork({ log: silentLog });
const opened: (Listener | Channel)[] = [];
const never = () => new Promise<never>(() => undefined);

let answer: (call: CallContext) => Promise<string>;
let calls: CallContext[];
let listener: Listener;
let channel: Channel;

async function listen(on = network): Promise<void> {
  const route = unaryRoute(checkHealth, async (_request, call) => {
    calls.push(call);
    return { fault: await answer(call) };
  });
  opened.push((listener = await on.listen({ host: "127.0.0.1", port: 0, routes: [route] })));
}

function connect(more = {}, on = network): void {
  opened.push((channel = on.connect({ address: listener.address, purpose: "control", identity: new Map(), ...more })));
}

const poll = async (options = {}) => (await channel.unary(checkHealth, {}, options)).fault;

async function pollUntilStreamed(): Promise<void> {
  calls = [];
  answer = async () => "fine";
  do expect(await poll()).toBe("fine");
  while (!calls.at(-1).streamEnded);
}

beforeEach(async () => {
  await listen();
  connect();
  await pollUntilStreamed();
});

afterEach(async () => {
  for (const thing of opened.splice(0).reverse()) await thing.close(0);
});

test("further polls share the headers of one stream", async () => {
  calls = [];
  for (let count = 0; count < 20; count++) await poll();
  expect(new Set(calls.map(({ identity }) => identity)).size).toBe(1);
});

test.each([ReplicaServiceService.witness, AdminServiceService.getBucket])(
  "$path keeps a stream too",
  async (method) => {
    const route = unaryRoute(method, async (_request, call) => {
      calls.push(call);
      return method.responseDeserialize(Buffer.alloc(0));
    });
    opened.push((listener = await network.listen({ host: "127.0.0.1", port: 0, routes: [route] })));
    connect();
    do await channel.unary(method, method.requestDeserialize(Buffer.alloc(0)), {});
    while (!calls.at(-1).streamEnded);
    expect(calls.at(-1).streamEnded.aborted).toBe(false);
  },
);

test("the server learns between two polls that their caller has gone", async () => {
  const { streamEnded } = calls.at(-1);
  expect(streamEnded.aborted).toBe(false);
  await new Promise<void>((resolve) => {
    streamEnded.addEventListener("abort", resolve);
    channel.close();
  });
});

test("a poll does not wait behind another", async () => {
  answer = async () => {
    answer = async () => "second";
    return `first after ${await poll()}`;
  };
  expect(await poll()).toBe("first after second");
});

test("a refusal reaches the caller, who gets a new stream later", async () => {
  answer = () => Promise.reject(new QuorumError({ code: "permission_denied", message: "locked out" }));
  await expect(poll()).rejects.toMatchObject({ code: "permission_denied", message: "locked out" });
  await pollUntilStreamed();
});

test("a poll times out", async () => {
  answer = never;
  await expect(poll({ timeoutMs: 20 })).rejects.toMatchObject({ code: "unavailable", details: { mayHaveRun: true } });
  await pollUntilStreamed();
});

test("the late answer to a cancelled poll is not given to the next", async () => {
  const caller = new AbortController();
  answer = async () => {
    caller.abort();
    return "late";
  };
  await expect(poll({ signal: caller.signal })).rejects.toMatchObject({ code: "cancelled" });
  await pollUntilStreamed();
});

test("a server that stops answers the running poll, and waits for no stream", async () => {
  connect();
  await pollUntilStreamed();
  let closed: Promise<void> | undefined;
  answer = async () => {
    closed = listener.close(3_600_000);
    return "last";
  };
  expect(await poll()).toBe("last");
  await closed;
  await expect(poll()).rejects.toMatchObject({ code: "unavailable" });
});

test("two calls at once on a stream are refused", async () => {
  answer = never;
  const stream = channel.duplex(streamedMethod(checkHealth), {});
  stream.write({});
  stream.write({});
  expect(await new Promise((resolve) => stream.onEnd(resolve))).toMatchObject({ code: "invalid_argument" });
});

test("each poll with an access key carries a new proof", async () => {
  let proofs = 0;
  connect({ credentials: () => new Map([["quorumfs-access", String((proofs += 1))]]) });
  answer = async ({ identity }) => identity.get("quorumfs-access");
  for (let count = 0; count < 5 * ordinaryPolls; count++) expect(await poll()).toBe(String(proofs));
});

test("polls use a renewed certificate, and the running one is still answered", async () => {
  const authority = await TestAuthority.create();
  const tls = authority.source(await authority.issue({ role: "gateway", id: "old" }));
  await listen(
    grpcNetwork({ log: silentLog, tls: authority.source(await authority.issue({ role: "datanode", id: "n" })) }),
  );
  connect({ server: { role: "datanode" } }, grpcNetwork({ log: silentLog, tls }));
  await pollUntilStreamed();
  answer = async () => {
    tls.renew(await authority.issue({ role: "gateway", id: "new" }));
    answer = async ({ proved }) => proved.name.id;
    return poll();
  };
  expect(await poll()).toBe("new");
  await pollUntilStreamed();
  expect(calls.at(-1).proved.name.id).toBe("new");
});

test("the leader is asked over a second connection only at its own address, not at a load balancer's", async () => {
  const { findLeader } = ControlServiceService;
  const peers = new Set<string>();
  const addresses = ["behind-the-balancer:7000"];
  const route = unaryRoute(findLeader, async (_request, { peer }): Promise<FindLeaderResponse> => {
    peers.add(peer);
    return { clusterId: "c", leads: true, term: 1, superNodes: { generation: 0, addresses } };
  });
  opened.push((listener = await network.listen({ host: "127.0.0.1", port: 0, routes: [route] })));
  connect();
  for (let count = 0; count < 5 * ordinaryPolls; count++) await channel.unary(findLeader, {}, {});
  expect(peers.size).toBe(1);

  addresses.push(listener.address);
  while (peers.size === 1) await channel.unary(findLeader, {}, {});
});

test("a plain gRPC server, which has no such streams, answers every poll", async () => {
  const server = new Server();
  server.addService({ checkHealth }, { checkHealth: (_call, reply) => reply(null, { fault: "old" }) });
  const port = await new Promise<number>((resolve) =>
    server.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (_error, bound) => resolve(bound)),
  );
  connect({ address: `127.0.0.1:${port}` });
  try {
    for (let count = 0; count < 5 * ordinaryPolls; count++) expect(await poll()).toBe("old");
  } finally {
    server.forceShutdown();
  }
});
