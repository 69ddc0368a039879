/**
 * Asks the operating system which user has opened a TCP connection. A server without TLS has no other way to tell its
 * own user from the others on the machine, and this way asks nothing of clients, so that any gRPC client still works.
 */
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { type Socket, SocketAddress } from "node:net";
import { endianness } from "node:os";
import { addressOf, noop } from "@quorumfs/core";
import { isMissing, localError } from "./local-error.js";

/** A connection as the server sees it. */
export type ConnectionEnds = Pick<Socket, "localAddress" | "localPort" | "remoteAddress" | "remotePort">;

/** The kernel's list is no snapshot: a reader can miss a row while others come and go. */
const readingsMax = 3;
const lsofTimeoutMs = 10_000;

/**
 * Whether the other end is held by a process on this machine, of this process's user or of root.
 *
 * @throws if the system cannot be asked
 */
export function isFromOwner(ends: ConnectionEnds): Promise<boolean> {
  return process.platform === "linux" ? isOwnedByProc(ends) : isOwnedByLsof(ends);
}

const ipv4Sockets = sharedReading("/proc/self/net/tcp");
/** An IPv6 socket can also connect to an IPv4 address, as those of Java and of gRPC's C core do. */
const ipv6Sockets = sharedReading("/proc/self/net/tcp6");

async function isOwnedByProc({ localAddress, localPort, remoteAddress, remotePort }: ConnectionEnds): Promise<boolean> {
  if (!localAddress || !localPort || !remoteAddress || !remotePort) return false;
  // The client's row: its address, ours, four other fields, its user, one other field, and its inode.
  const pattern = `: (\\w+):${hexOf(remotePort)} (\\w+):${hexOf(localPort)}(?: +\\S+){4} +(\\d+) +\\S+ +(\\d+)`;
  for (let reading = 0; reading < readingsMax; reading += 1) {
    for (const sockets of [ipv4Sockets, ipv6Sockets]) {
      for (const [, client = "", server = "", user, inode] of (await sockets()).matchAll(new RegExp(pattern, "g"))) {
        if (addressIn(client) !== unmapped(remoteAddress) || addressIn(server) !== unmapped(localAddress)) continue;
        // A socket that its process has closed has no inode, and is listed as root's, whoever has opened it.
        return inode !== "0" && [0, process.geteuid?.()].includes(Number(user));
      }
    }
  }
  return false;
}

/** For systems without /proc, such as macOS. Unless this process is root's, lsof shows it no connection of root. */
export function isOwnedByLsof(ends: ConnectionEnds): Promise<boolean> {
  const { localAddress = "", localPort = 0, remoteAddress = "", remotePort = 0 } = ends;
  const name = `n${addressOf(unmapped(remoteAddress), remotePort)}->${addressOf(unmapped(localAddress), localPort)}`;
  const flags = ["-nP", "-Fn", "-a", `-u0,${process.geteuid?.()}`, `-iTCP:${remotePort}`];
  return new Promise((resolve, reject) =>
    execFile("lsof", flags, { timeout: lsofTimeoutMs }, (error, stdout) => {
      // It exits with 1 if it finds nothing.
      if (error && error.code !== 1) reject(localError("cannot run lsof", error));
      else resolve(stdout.split("\n").includes(name));
    }),
  );
}

/**
 * A reading walks all of the kernel's sockets, so connections that arrive together share one. Each gets a reading that
 * begins after its call, which is sure to list it.
 */
function sharedReading(path: string): () => Promise<string> {
  let running: Promise<unknown> = Promise.resolve();
  let next: Promise<string> | undefined;
  const read = (): Promise<string> => {
    next = undefined;
    const text = readFile(path, "latin1").catch((error: unknown) => {
      // A kernel without IPv6 has no list for it.
      if (isMissing(error)) return "";
      throw error;
    });
    running = text.catch(noop);
    return text;
  };
  return () => (next ??= running.then(read));
}

function hexOf(port: number): string {
  return port.toString(16).toUpperCase().padStart(4, "0");
}

/** The kernel prints an address as words of 32 bits, in the machine's byte order. */
function addressIn(hex: string): string {
  const bytes = Buffer.from(hex, "hex");
  if (endianness() === "LE") bytes.swap32();
  if (bytes.length === 4) return bytes.join(".");
  const address = bytes.toString("hex").replace(/.{4}(?!$)/g, "$&:");
  return unmapped(new SocketAddress({ family: "ipv6", address }).address);
}

function unmapped(address: string): string {
  return address.replace(/^::ffff:/, "");
}
