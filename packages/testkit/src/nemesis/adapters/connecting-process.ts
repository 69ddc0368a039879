/**
 * Finds the process at the other end of a loopback connection, using Linux's /proc. Many connections arrive at once
 * when a server restarts, so lookups in the same event loop turn share one scan. The scan is synchronous: it reads
 * hundreds of symlinks in microseconds each, which would take a hundred times as long through the thread pool.
 */
import { existsSync, readdirSync, readFileSync, readlinkSync } from "node:fs";

const procDefault = "/proc";

export function canFindProcesses(): boolean {
  return existsSync(`${procDefault}/net/tcp`) && existsSync(`${procDefault}/self/fd`);
}

export interface Connection {
  /** The port of the connecting process. */
  readonly remotePort: number;
  /** The port of the accepting process. */
  readonly localPort: number;
}

interface PendingLookup extends Connection {
  readonly resolve: (pid: number | undefined) => void;
}

export class ConnectingProcesses {
  readonly #candidates: () => readonly number[];
  readonly #proc: string;
  #pendingLookups: PendingLookup[] = [];

  /**
   * @param candidates ids of the processes to search
   * @param proc a directory with the layout of Linux's /proc
   */
  constructor(candidates: () => readonly number[], proc = procDefault) {
    this.#candidates = candidates;
    this.#proc = proc;
  }

  /** @returns undefined if no candidate still has this connection */
  find(connection: Connection): Promise<number | undefined> {
    if (this.#pendingLookups.length === 0) setImmediate(() => this.#scan());
    return new Promise((resolve) => {
      this.#pendingLookups.push({ ...connection, resolve });
    });
  }

  #scan(): void {
    const lookups = this.#pendingLookups;
    this.#pendingLookups = [];
    const inodes = socketInodes(this.#proc);
    const owners = socketOwners(this.#candidates(), this.#proc);
    for (const { remotePort, localPort, resolve } of lookups) {
      const inode = inodes.get(`${portAsHex(remotePort)} ${portAsHex(localPort)}`);
      resolve(inode === undefined ? undefined : owners.get(`socket:[${inode}]`));
    }
  }
}

function portAsHex(port: number): string {
  return port.toString(16).toUpperCase().padStart(4, "0");
}

/**
 * The inodes of all TCP sockets, keyed by the ports of both ends. The columns of net/tcp are: number, local address,
 * remote address, state, ..., inode (tenth).
 */
function socketInodes(proc: string): ReadonlyMap<string, string> {
  const inodes = new Map<string, string>();
  for (const line of readFileSync(`${proc}/net/tcp`, "latin1").split("\n")) {
    const columns = line.trim().split(/\s+/);
    const [from, to, inode] = [columns[1]?.slice(-4), columns[2]?.slice(-4), columns[9]];
    if (from !== undefined && to !== undefined && inode !== undefined && inode !== "0")
      inodes.set(`${from} ${to}`, inode);
  }
  return inodes;
}

function socketOwners(candidates: readonly number[], proc: string): ReadonlyMap<string, number> {
  const owners = new Map<string, number>();
  for (const pid of candidates) {
    const directory = `${proc}/${pid}/fd`;
    try {
      for (const fd of readdirSync(directory)) owners.set(readFdLink(directory, fd), pid);
    } catch {
      // The process has exited in the meantime.
    }
  }
  return owners;
}

function readFdLink(directory: string, fd: string): string {
  try {
    return readlinkSync(`${directory}/${fd}`);
  } catch {
    // The descriptor was closed in the meantime.
    return "";
  }
}
