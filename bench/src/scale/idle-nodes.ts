/**
 * What 400 idle DataNodes cost the SuperNode. That many cannot run on one machine, so this process stands in for them:
 * it opens a connection for each, joins, sends its heartbeats, and watches the cluster as a DataNode does.
 */
import { randomBytes } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Channel, type Method, noop, ownClusterVersion, silentLog } from "@quorumfs/core";
import {
  ClusterServiceService,
  HeartbeatRequest,
  JoinRequest,
  Load,
  LoadDetail,
  SyncState,
  WatchLayoutRequest,
} from "@quorumfs/proto";
import { grpcNetwork } from "@quorumfs/rpc";
import { type Cost, shared } from "@quorumfs/testkit";
import { sleep } from "../load.js";
import { cpuMicroseconds } from "../proc.js";
import { ServerProcess } from "../server-process.js";

const nodes = 400;
const heartbeatMs = 500;
const warmUpMs = 15_000;
const measureMs = 20_000;
/** A gRPC message's length and flags, and the header of its HTTP/2 frame. */
const framingBytes = 5 + 9;

const basis = "real SuperNode, stand-in nodes";
const result = shared(measure);

/** The goals are a quarter and a tenth of what it took when each node got the whole load of all. */
export const idleNodeCosts: readonly Cost[] = [
  {
    name: "SuperNode, 400 idle nodes: % of a core",
    basis,
    goal: 47 / 4,
    measure: async () => (await result()).percent,
  },
  {
    name: "SuperNode, 400 idle nodes: bytes sent a second",
    basis,
    goal: 12e6 / 10,
    measure: async () => (await result()).bytesPerSecond,
  },
];

async function measure() {
  const directory = await mkdtemp(join(tmpdir(), "quorumfs-bench-"));
  const flags = ["--port", "0", "--tls", "off", "--initial-nodes", String(nodes), "--log-format", "none"];
  const directories = ["--data-dir", directory, "--log-dir", join(directory, "logs")];
  const server = await ServerProcess.start("supernode", "supernode", [...flags, ...directories]);
  const network = grpcNetwork({ log: silentLog });
  const standIns: StandIn[] = [];
  try {
    for (let index = 0; index < nodes; index += 1) {
      const standIn = new StandIn(
        network.connect({ address: server.address, purpose: "control", identity: new Map() }),
      );
      standIns.push(standIn);
      await standIn.join(index);
    }
    for (const standIn of standIns) {
      standIn.watch().catch(noop);
      await sleep(1000 / nodes);
    }
    await sleep(warmUpMs);
    const read = () => ({
      atMs: performance.now(),
      cpuMs: (cpuMicroseconds([server.pid]) ?? NaN) / 1000,
      bytes: standIns.reduce((sum, { receivedBytes }) => sum + receivedBytes, 0),
    });
    const before = read();
    await sleep(measureMs);
    const after = read();
    if (standIns.some(({ hasEnded }) => hasEnded)) throw new Error("the SuperNode has ended a node's call");
    const elapsedMs = after.atMs - before.atMs;
    return {
      percent: (100 * (after.cpuMs - before.cpuMs)) / elapsedMs,
      bytesPerSecond: (1000 * (after.bytes - before.bytes)) / elapsedMs,
    };
  } finally {
    for (const standIn of standIns) standIn.close();
    await server.stop();
    await rm(directory, { recursive: true, force: true });
  }
}

class StandIn {
  receivedBytes = 0;
  hasEnded = false;
  readonly #channel: Channel;
  #revision = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  /** Eight nodes share a machine. */
  async join(index: number): Promise<void> {
    const run = { storeId: randomBytes(16), runId: randomBytes(16), incarnation: 1, commits: 1, version: "stand-in" };
    // The SuperNode calls DataNodes only for queries, so nothing is sent to this address.
    const place = { address: `127.0.0.1:${1 + index}`, machine: `m${index >> 3}`, zone: "default", processes: 1 };
    const request = JoinRequest.fromPartial({
      ...run,
      ...place,
      capacityBytes: 13e12,
      clusterVersion: ownClusterVersion,
    });
    const { nodeId } = await this.#channel.unary(ClusterServiceService.join, request, { timeoutMs: 60_000 });
    const stream = this.#channel.duplex(this.#counted(ClusterServiceService.heartbeat), {});
    stream.onMessage(({ revision }) => (this.#revision = revision));
    stream.onEnd(() => (this.hasEnded = true));
    const beat = () => {
      const state = { nodeId, incarnation: 1, commits: 1, revision: this.#revision, needsNoReply: this.#revision > 0 };
      const report = { load: idleLoad(), activity: { spanMs: heartbeatMs }, agreedTimeMs: Date.now() };
      stream.write(HeartbeatRequest.fromPartial({ ...state, ...report }));
      this.#timer = setTimeout(beat, heartbeatMs);
    };
    this.#timer = setTimeout(beat, Math.random() * heartbeatMs);
  }

  async watch(): Promise<void> {
    const request = WatchLayoutRequest.fromPartial({ loads: LoadDetail.LOAD_DETAIL_CONDITION });
    try {
      for await (const { update } of this.#channel.serverStream(
        this.#counted(ClusterServiceService.watchLayout),
        request,
        {},
      )) {
        if (update?.$case === "cluster") this.#revision = update.value.revision;
      }
    } finally {
      this.hasEnded = true;
    }
  }

  close(): void {
    clearTimeout(this.#timer);
    void this.#channel.close();
  }

  #counted<Request, Response>(method: Method<Request, Response>): Method<Request, Response> {
    return {
      ...method,
      responseDeserialize: (bytes) => {
        this.receivedBytes += bytes.length + framingBytes;
        return method.responseDeserialize(bytes);
      },
    };
  }
}

function idleLoad(): Load {
  return Load.fromPartial({
    eventLoopDelayMs: 1 + Math.random(),
    cpuFraction: Math.random() / 50,
    diskUsedBytes: 4e12,
    diskFreeBytes: 9e12,
    residentBytes: 2e8,
    records: 2e5,
    chunks: 2e5,
    chunkBytes: 4e12,
    damage: {},
    sync: { state: SyncState.SYNC_STATE_IN_SYNC, inSyncAtMs: Date.now() },
  });
}
