/**
 * Lets a program on a DataNode's machine continue its TLS connection on the DataNode's local socket.
 *
 * Such a program knows neither the directory nor whether to trust it. So the DataNode names the directory over TLS, and
 * both ends derive two secrets from that connection's keys. On the socket, the caller sends the first, and the DataNode
 * answers with the second. Only then does the caller send anything else. Another process that listens at that
 * path cannot answer. It cannot ask the DataNode either, unless it may enter the DataNode's directory.
 *
 * The DataNode sees the caller of the TLS connection, with its address and certificate.
 */
import { timingSafeEqual } from "node:crypto";
import { connect, type Socket } from "node:net";
import { isAbsolute } from "node:path";
import type { TLSSocket } from "node:tls";
import { noop } from "@quorumfs/core";
import { socketPathIn } from "./socket-path.js";

export const secretBytes = 32;
/** In place of the length of a certificate. */
const invitedMark = Buffer.alloc(2);

/** Stored on the socket itself, because HTTP/2 exposes its sockets only through a proxy. */
const directoryKey = Symbol("invited to");

interface InvitedSocket {
  readonly remoteAddress?: string | undefined;
  [directoryKey]?: string;
}

/** The directory that the server may name to this connection's caller. */
export function invitedTo(socket: InvitedSocket | undefined): string | undefined {
  return socket?.[directoryKey];
}

/** The server's side. An invitation lasts as long as its TLS connection. */
export class Invitations {
  /** By the caller's secret. */
  readonly #open = new Map<string, { readonly tls: TLSSocket; readonly answer: Buffer }>();

  /** Does nothing for a caller on another machine. */
  invite(tls: TLSSocket, directory: string): void {
    if (!isWithinMachine(tls)) return;
    const { ofCaller, ofServer } = secretsOf(tls);
    const key = ofCaller.toString("hex");
    this.#open.set(key, { tls, answer: ofServer });
    tls.once("close", () => this.#open.delete(key));
    (tls as InvitedSocket)[directoryKey] = directory;
  }

  find(secret: Buffer): { readonly tls: TLSSocket; readonly answer: Buffer } | undefined {
    return this.#open.get(secret.toString("hex"));
  }
}

/** The caller's side. */
export class Invitation {
  readonly #path: string;
  readonly #secrets: ReturnType<typeof secretsOf>;

  private constructor(tls: TLSSocket, path: string) {
    this.#path = path;
    this.#secrets = secretsOf(tls);
  }

  /**
   * @param tls the connection on which the server, whose certificate has this id, has named the directory
   * @returns undefined if the server is on another machine, or the path is unusable
   */
  static accept(
    tls: TLSSocket,
    server: { readonly directory: string; readonly id?: string | undefined },
  ): Invitation | undefined {
    try {
      if (!isWithinMachine(tls) || !isAbsolute(server.directory)) return undefined;
      return new Invitation(tls, socketPathIn(server.directory, server.id));
    } catch {
      return undefined;
    }
  }

  /** The socket emits `secureConnect` once the server has proven itself, and is then paused. Write nothing before. */
  connect(): Socket {
    const { ofCaller, ofServer } = this.#secrets;
    const socket = connect({ path: this.#path });
    let answer = Buffer.alloc(0);
    const onData = (bytes: Buffer): void => {
      answer = Buffer.concat([answer, bytes]);
      if (answer.length < secretBytes) return;
      socket.pause().off("data", onData);
      if (answer.length === secretBytes && timingSafeEqual(answer, ofServer)) socket.emit("secureConnect");
      else socket.destroy(new Error(`another program listens at ${this.#path}`));
    };
    socket.on("error", noop).on("data", onData);
    socket.write(Buffer.concat([invitedMark, ofCaller]));
    return socket;
  }

  /** Whether the server answers there in time. */
  reaches(timeoutMs: number): Promise<boolean> {
    const socket = this.connect();
    const timer = setTimeout(() => socket.destroy(), timeoutMs).unref();
    return new Promise<boolean>((resolve) => {
      socket.once("secureConnect", () => resolve(true)).once("close", () => resolve(false));
    }).finally(() => {
      clearTimeout(timer);
      socket.destroy();
    });
  }
}

/** A connection from a machine to itself has the same address at both ends. This only spares others the attempt. */
function isWithinMachine({ localAddress, remoteAddress }: Socket): boolean {
  return localAddress !== undefined && localAddress === remoteAddress;
}

/** RFC 8446, 7.5. */
function secretsOf(tls: TLSSocket): { readonly ofCaller: Buffer; readonly ofServer: Buffer } {
  const bytes = tls.exportKeyingMaterial(2 * secretBytes, "EXPORTER-quorumfs-local-socket", Buffer.alloc(0));
  return { ofCaller: bytes.subarray(0, secretBytes), ofServer: bytes.subarray(secretBytes) };
}
