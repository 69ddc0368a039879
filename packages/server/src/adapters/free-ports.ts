/**
 * MinIO needs no port but those in its command, so a second one on a machine needs only an `--address` of its own. A
 * single machine that is started that way therefore moves its other ports if they are taken, and keeps the new ones.
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, createServer, isIPv6 } from "node:net";
import { setTimeout } from "node:timers/promises";
import { addressOf, noop, QuorumError } from "@quorumfs/core";
import { doubledFile, isNodeError } from "@quorumfs/platform";
import { portOffsets, type ServerConfig } from "../config.js";
import { firstPortDefault } from "../flags.js";
import type { DataDirectory } from "./data-directory.js";

/** Above the ports that people give to S3 and consoles, and below those of outgoing connections. */
const otherFirstPorts = Array.from({ length: 75 }, (_, index) => 17_000 + 200 * index);
/** The processes of a server that was killed keep their ports for as long as they take to stop. */
const lingerMs = 15_000;
const retryMs = 250;

/** For `--address :0`. */
export async function anyFreePort(): Promise<number> {
  await using server = createServer().listen(0);
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

/** @throws QuorumError `unavailable` if the S3 port is taken, or no ports are left */
export async function onFreePorts(config: ServerConfig, directory: DataDirectory): Promise<ServerConfig> {
  const { minio, s3Port, listen } = config;
  if (!minio || !config.mayMovePorts) return config;
  const patienceMs = directory.isEmpty ? 0 : lingerMs;
  // Otherwise a server that was started twice would found a cluster, and then wait for its port.
  const failure = await failureToListen(minio.s3Host, [s3Port], patienceMs);
  if (failure) {
    const address = `${addressOf(minio.s3Host, s3Port)} ${isInUse(failure) ? "is in use" : `cannot be used (${failure.message})`}`;
    const message = `the S3 port ${address}; choose another with --address or MINIO_ADDRESS`;
    throw new QuorumError({ code: "unavailable", message, cause: failure });
  }
  const file = doubledFile(directory.path("first-port"));
  const usual = Number(await file.read()) || firstPortDefault;
  for (const port of new Set([usual, ...otherFirstPorts])) {
    const ports = portsFrom(port, config);
    // The console opens first, and would take the S3 port.
    const overlaps =
      ports.some((one) => one === s3Port || one === minio.console.port) || port + portOffsets.console === s3Port;
    if (overlaps || !(await claim(listen, port))) continue;
    if (isInUse(await failureToListen(listen, ports, port === usual ? patienceMs : 0))) continue;
    if (port !== usual) await file.write(`${port}\n`);
    const self = { ...config.self, port };
    return { ...config, self, peers: [self], superNodes: [self] };
  }
  throw new QuorumError({ code: "unavailable", message: "found no free ports; name the first one with --port" });
}

/** Without the console's, which takes the next free one. */
function portsFrom(first: number, { disks }: ServerConfig): readonly number[] {
  const { supernode, datanode, server, dataNodeMetrics, s3Metrics } = portOffsets;
  const ofDataNodes = Array.from({ length: disks.length || 1 }, (_, at) => [datanode + at, dataNodeMetrics + at]);
  return [supernode, server, s3Metrics, ...ofDataNodes.flat()].map((offset) => first + offset);
}

/**
 * Servers that start at the same moment would find the same ports free. So each holds the UDP port with the number of its
 * first one: a lock that is seen by exactly those that share its ports, and that ends with its process.
 */
async function claim(host: string, port: number): Promise<boolean> {
  const socket = createSocket(isIPv6(host) ? "udp6" : "udp4").unref();
  const failure = await once(socket.bind(port, host), "listening").then(noop, (error: Error) => error);
  if (failure) socket.close();
  return !isInUse(failure);
}

async function failureToListen(host: string, ports: readonly number[], patienceMs: number): Promise<Error | undefined> {
  for (let waitedMs = 0; ; waitedMs += retryMs) {
    const failure = await tryPorts(host, ports).then(
      () => undefined,
      (error: Error) => error,
    );
    if (!isInUse(failure) || waitedMs >= patienceMs) return failure;
    await setTimeout(retryMs);
  }
}

async function tryPorts(host: string, ports: readonly number[]): Promise<void> {
  for (const port of ports) {
    const server = createServer((socket) => socket.destroy());
    await once(server.listen({ host, port }), "listening");
    await server[Symbol.asyncDispose]();
  }
}

function isInUse(failure: unknown): boolean {
  return isNodeError(failure) && failure.code === "EADDRINUSE";
}
