import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type QuorumFs } from "@quorumfs/client";
import { type CallContext, type Network, QuorumError, type Route, silentLog } from "@quorumfs/core";
import { systemClock, systemRandom } from "@quorumfs/platform";
import { grpcNetwork } from "@quorumfs/rpc";
import { openLmdbDisk } from "@quorumfs/storage";
import { startSuperNode, superNodeConfig } from "@quorumfs/supernode";
import { binary, clone, Program } from "@quorumfs/test-support";
import { authorityFiles, SuperNodeTls } from "@quorumfs/test-support/supernode-internals";

export type Kind = "datanode" | "gateway" | "supernode";

/** A SuperNode with TLS in this process that can lose answers, and real processes that join it. */
export async function startLossySuperNode() {
  const directory = await mkdtemp(join(tmpdir(), "quorumfs-lossy-"));
  const ports = { clock: systemClock(), random: systemRandom(), log: silentLog };
  const tls = new SuperNodeTls({ ...ports, files: authorityFiles(join(directory, "authority")), hosts: [] });
  const losses = new Map<string, () => void | Promise<void>>();
  const refused = new Set<string>();
  const cutOff = new Set<string>();
  const requireReached = ({ proved, identity }: CallContext): void => {
    if (cutOff.has(identity.get("quorumfs-node") ?? proved?.name?.role ?? ""))
      throw new QuorumError({ code: "unavailable", message: "the SuperNode is out of reach" });
  };
  const lossy = (route: Route): Route => {
    if (route.kind === "serverStream") {
      return {
        ...route,
        async *handle(request: unknown, call: CallContext) {
          for await (const message of route.handle(request, call)) {
            requireReached(call);
            yield message;
          }
        },
      };
    }
    if (route.kind !== "unary") return route;
    const method = route.method.path.replace(/.*\//, "");
    return {
      ...route,
      handle: async (request: unknown, call: CallContext) => {
        requireReached(call);
        if (refused.has(method)) throw new QuorumError({ code: "unavailable", message: "the SuperNode is busy" });
        const answer = await route.handle(request, call);
        const onLoss = losses.get(method);
        if (!onLoss) return answer;
        losses.delete(method);
        await onLoss();
        throw new QuorumError({ code: "unavailable", message: "the answer was lost", details: { mayHaveRun: true } });
      },
    };
  };
  const real = grpcNetwork({ log: silentLog, tls });
  const network: Network = {
    connect: (options) => real.connect(options),
    listen: (options) => real.listen({ ...options, routes: options.routes.map(lossy) }),
  };
  const disk = openLmdbDisk({ directory: join(directory, "control"), log: silentLog });
  const superNode = await startSuperNode({
    ...ports,
    config: superNodeConfig({ replicas: 1, partitions: 8, movedAfterMs: 0 }),
    network,
    disk,
    security: { tlsMode: "required", open: (clusterId) => tls.open(clusterId), openKnown: () => tls.openKnown() },
  });
  const { address, clusterId, security } = superNode;
  const login = { endpoints: [address], clusterId, authority: tls.authority, key: security?.operatorKey };
  const admin: QuorumFs = await connect({ endpoints: [address], login });
  const authority = await tls.open(clusterId);
  return {
    address,
    directory,
    admin,
    login,
    /** Those whose calls and watches fail: the ids of DataNodes, and `gateway`. */
    cutOff,
    /** The methods that are currently refused. */
    refused,
    /** Executes the next call of a method, then `onLoss`, and withholds the answer. Resolves when that has happened. */
    loseAnswer: (method: string, onLoss?: () => Promise<void>) =>
      new Promise<void>((resolve) => losses.set(method, () => Promise.resolve(onLoss?.()).then(resolve))),
    /** The value of `--join`. */
    token: (kind: Kind, validMs = 3_600_000) =>
      `${authority.joinToken(validMs, { kind: kind === "supernode" ? kind : "node", epoch: "" }).joinToken}@${address}`,
    /** Starts a process with the data directory of this name. */
    start(kind: Kind, name: string, ...args: readonly string[]): Program {
      const script = kind === "gateway" ? `${clone}packages/s3-gateway/bin/quorumfs-s3.js` : binary(kind);
      const own = kind === "supernode" ? ["--console-port", "off", "--spare"] : ["--metrics-port", "off"];
      const port = args.includes("--port") ? [] : ["--port", "0"];
      const places = ["--data-dir", join(directory, name), "--log-dir", join(directory, "logs")];
      return new Program(script, [...port, ...own, ...places, ...args]);
    },
    async close() {
      await admin.close();
      await superNode.close();
      await tls.close();
      await disk.close();
      await rm(directory, { recursive: true, force: true });
    },
  };
}

export type LossySuperNode = Awaited<ReturnType<typeof startLossySuperNode>>;

/** Waits until a process serves. @returns its address */
export async function ready(program: Program): Promise<string> {
  await program.said(/^ready \S+/m);
  return /^ready (\S+)/m.exec(program.stdout)?.[1] ?? "";
}

export async function crash(program: Program): Promise<void> {
  program.signal("SIGKILL");
  await program.ended;
}
