import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { sleep } from "../load.js";
import type { Store, StoreClient } from "./store.js";

const names = ["a", "b", "c"];
const readyTimeoutMs = 30_000;
const retryMs = 250;

export interface Member {
  readonly name: string;
  readonly directory: string;
  readonly clientPort: number;
  readonly peerPort: number;
}

/** Repeats an attempt until the servers are ready for it. */
export type Retry = <T>(attempt: () => Promise<T>) => Promise<T>;

export interface Peer {
  readonly program: string;
  readonly argsOf: (member: Member, all: readonly Member[]) => readonly string[];
  /** Its connections end with the servers. */
  readonly connect: (ports: readonly number[], retry: Retry) => Promise<StoreClient>;
}

/** Starts three servers of another system, on free ports of loopback, with their data in a temporary directory. */
export async function startPeer({ program, argsOf, connect }: Peer): Promise<Store> {
  const directory = await mkdtemp(join(tmpdir(), "quorumfs-bench-"));
  const ports = await freePorts(2 * names.length);
  const members = names.map((name, index) => ({
    name,
    directory: join(directory, name),
    clientPort: ports[index] ?? 0,
    peerPort: ports[names.length + index] ?? 0,
  }));
  const children = members.map((each) =>
    spawn(program, argsOf(each, members), { stdio: ["ignore", "ignore", "pipe"] }),
  );
  const exits = children.map((child) => once(child, "exit"));
  let output = "";
  for (const { stderr } of children) {
    stderr.setEncoding("utf8").on("data", (text: string) => (output = (output + text).slice(-2_000)));
  }
  const kill = (): void => children.forEach((child) => child.kill("SIGKILL"));
  process.once("exit", kill);
  const stop = async (): Promise<void> => {
    process.off("exit", kill);
    kill();
    await Promise.all(exits);
    await rm(directory, { recursive: true, force: true });
  };
  try {
    const client = await connect(ports.slice(0, names.length), retry);
    return { ...client, pids: children.map(({ pid }) => pid ?? 0), [Symbol.asyncDispose]: stop };
  } catch (cause) {
    await stop();
    throw new Error(`${program} did not start:\n${output}`, { cause });
  }
}

async function retry<T>(attempt: () => Promise<T>): Promise<T> {
  for (const deadline = Date.now() + readyTimeoutMs; ; await sleep(retryMs)) {
    try {
      return await attempt();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}

/** Hands out the connections in turns, as the Go client of etcd does. */
export function roundRobin<T>(connections: readonly T[]): () => T {
  let turn = 0;
  return () => {
    const connection = connections[(turn += 1) % connections.length];
    if (connection === undefined) throw new Error("there is no connection");
    return connection;
  };
}

/** Undefined: the program is not on the PATH. */
export function versionOf(program: string): string | undefined {
  try {
    return /\d+\.\d+\.\d+/.exec(execFileSync(program, ["--version"], { encoding: "utf8" }))?.[0];
  } catch {
    return undefined;
  }
}

async function freePorts(count: number): Promise<readonly number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const ports = servers.map((server) => server.address()).map((at) => (typeof at === "object" && at ? at.port : 0));
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports;
}
