import { once } from "node:events";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PeerProcesses, retry } from "../peer-processes.js";
import type { Store, StoreClient } from "./store.js";

const names = ["a", "b", "c"];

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
  /** The connections need no closing: they end when the servers stop. */
  readonly connect: (ports: readonly number[], retry: Retry) => Promise<StoreClient>;
}

/** Starts three servers of another system, on free ports of loopback, with their data in a temporary directory. */
export async function startPeer({ program, argsOf, connect }: Peer): Promise<Store> {
  const ports = await freePorts(2 * names.length);
  return PeerProcesses.start(program, tmpdir(), (processes) => {
    const members = names.map((name, index) => ({
      name,
      directory: join(processes.directory, name),
      clientPort: ports[index] ?? 0,
      peerPort: ports[names.length + index] ?? 0,
    }));
    for (const member of members) processes.spawn(argsOf(member, members));
    return connect(ports.slice(0, names.length), retry);
  });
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

export async function freePorts(count: number): Promise<readonly number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, "127.0.0.1"));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const ports = servers.map((server) => server.address()).map((at) => (typeof at === "object" && at ? at.port : 0));
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return ports;
}
