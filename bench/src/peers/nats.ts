/**
 * A key-value bucket of NATS JetStream with three replicas, set up as its clients do by default. Writes are
 * acknowledged without an fsync, and any replica answers a read, so reads may be stale.
 */
import { NatsConnection } from "./nats-connection.js";
import { type Member, type Peer, roundRobin } from "./peer-servers.js";

const stream = {
  name: "KV_bench",
  subjects: ["$KV.bench.>"],
  num_replicas: 3,
  storage: "file",
  max_msgs_per_subject: 1,
  discard: "new",
  allow_direct: true,
  allow_rollup_hdrs: true,
  deny_delete: true,
};

const noBody = new Uint8Array(0);

export const nats: Peer = {
  program: "nats-server",
  argsOf,
  async connect(ports, retry) {
    const connections = await Promise.all(ports.map((port) => retry(() => NatsConnection.open(port))));
    for (const connection of connections) await retry(() => setUp(connection));
    const next = roundRobin(connections);
    return {
      put: async (key, value) => expectField(await next().request(`$KV.bench.${key}`, value), "seq"),
      get: (key) => next().request(`$JS.API.DIRECT.GET.${stream.name}.$KV.bench.${key}`, noBody),
    };
  },
};

function argsOf({ name, directory, clientPort, peerPort }: Member, all: readonly Member[]): readonly string[] {
  return [
    `--name=${name}`,
    "--addr=127.0.0.1",
    `--port=${clientPort}`,
    "--jetstream",
    `--store_dir=${directory}`,
    "--cluster_name=bench",
    `--cluster=nats://127.0.0.1:${peerPort}`,
    `--routes=${all.map((member) => `nats://127.0.0.1:${member.peerPort}`).join(",")}`,
  ];
}

/** Resolves when the bucket exists, and a write has succeeded through this connection. */
async function setUp(connection: NatsConnection): Promise<void> {
  const config = Buffer.from(JSON.stringify(stream));
  expectField(await connection.request(`$JS.API.STREAM.CREATE.${stream.name}`, config), "config");
  expectField(await connection.request("$KV.bench.ready", Buffer.from("yes")), "seq");
}

/** @param reply JSON */
function expectField(reply: Buffer, field: string): void {
  if (!reply.includes(`"${field}"`) || reply.includes('"error"')) throw new Error(`NATS answered: ${reply.toString()}`);
}
