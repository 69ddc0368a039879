/**
 * Unix sockets between the processes of one machine, which need no encryption.
 *
 * The directory takes the place of the TLS handshake. Only its owner can enter it, and that user can read the private
 * keys of both processes anyway. So a socket named after a certificate belongs to that DataNode, and a caller only
 * shows its certificate, without proof. The certificate is checked as under TLS, and gives the same rights.
 *
 * A connection begins with the length of the caller's certificate (u16, big-endian), and the certificate in DER. A
 * caller that was invited over TLS sends the length 0 and a secret instead; see `socket-invitations.ts`.
 */
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, rmSync, statSync } from "node:fs";
import { connect, createServer, type Server, type Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { type ExpectedServer, localPeer, type Log, noop, QuorumError, type TlsSource } from "@quorumfs/core";
import { Invitations, secretBytes } from "./socket-invitations.js";
import { socketPathIn } from "./socket-path.js";
import { checkCaller, provedBy } from "./tls-contexts.js";
import { callerOf, setProved } from "./tls-port.js";

const lengthBytes = 2;
const othersMode = 0o077;

/** Gets the connection once `provedOf` knows its caller; it is paused. `peer` is that of the caller's calls. */
type OnCaller = (socket: Socket, peer: string) => void;

export interface LocalSocketsOptions {
  readonly directory: string;
  readonly source: TlsSource;
  readonly log: Log;
}

export class LocalSockets {
  readonly #options: LocalSocketsOptions;
  readonly #invitations = new Invitations();

  constructor(options: LocalSocketsOptions) {
    this.#options = options;
  }

  /** Listens under the name of this process's certificate. If that fails, it logs the reason, and callers use TLS. */
  async listen(onCaller: OnCaller): Promise<Server | undefined> {
    const { directory, source, log } = this.#options;
    if (!source.own) return undefined;
    try {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      const path = this.#pathOf(provedBy(new X509Certificate(source.own.chain)).name?.id);
      // A process that was killed leaves its socket behind.
      rmSync(path, { force: true });
      const server = createServer((socket) => this.#identify(socket, onCaller));
      await once(server.listen(path), "listening");
      return server.on("error", noop);
    } catch (thrown) {
      log.warn("socket.unused", { directory, reason: QuorumError.from(thrown).message });
      return undefined;
    }
  }

  /** Lets the caller of this connection use the socket too, if it is on this machine. */
  invite(tls: TLSSocket): void {
    this.#invitations.invite(tls, this.#options.directory);
  }

  /** Whether this server listens in the directory. */
  async reaches(server: ExpectedServer): Promise<boolean> {
    const socket = this.connect(server);
    if (!socket) return false;
    const isListening = await once(socket, "connect").then(
      () => true,
      () => false,
    );
    socket.on("error", noop).destroy();
    return isListening;
  }

  /** @returns undefined if this process has no certificate, or the directory is not safe to use */
  connect(server: ExpectedServer): Socket | undefined {
    const { own } = this.#options.source;
    if (!own) return undefined;
    try {
      const { raw } = new X509Certificate(own.chain);
      const length = Buffer.alloc(lengthBytes);
      length.writeUInt16BE(raw.length);
      const socket = connect(this.#pathOf(server.id));
      socket.write(Buffer.concat([length, raw]));
      return socket;
    } catch {
      // The DataNode logs what is wrong with the directory.
      return undefined;
    }
  }

  /** @throws unless the path is usable, and no other user can reach it */
  #pathOf(certificateId: string | undefined): string {
    const { directory } = this.#options;
    const { uid, mode } = statSync(directory);
    if (uid !== process.getuid?.() || (mode & othersMode) !== 0) {
      throw new Error("the directory must belong to this user, with mode 0700");
    }
    return socketPathIn(directory, certificateId);
  }

  #identify(socket: Socket, onCaller: OnCaller): void {
    let received = Buffer.alloc(0);
    const onData = (bytes: Buffer): void => {
      received = Buffer.concat([received, bytes]);
      if (received.length < lengthBytes) return;
      const certificateBytes = received.readUInt16BE();
      const end = lengthBytes + (certificateBytes === 0 ? secretBytes : certificateBytes);
      if (received.length < end) return;
      socket.pause().off("data", onData);
      socket.unshift(received.subarray(end));
      const shown = received.subarray(lengthBytes, end);
      const peer = certificateBytes === 0 ? this.#admitInvited(socket, shown) : this.#admitByCertificate(socket, shown);
      if (peer === undefined) socket.destroy();
      else onCaller(socket, peer);
    };
    socket.on("error", noop).on("data", onData);
  }

  /** @returns the caller's `peer`; undefined if it is refused */
  #admitByCertificate(socket: Socket, der: Buffer): string | undefined {
    try {
      setProved(socket, checkCaller(new X509Certificate(der), this.#options.source.authority));
      return localPeer;
    } catch {
      return undefined;
    }
  }

  /** @returns the caller's `peer`; undefined if it is refused */
  #admitInvited(socket: Socket, secret: Buffer): string | undefined {
    const invited = this.#invitations.find(secret);
    if (!invited || invited.tls.destroyed) return undefined;
    const { tls, answer } = invited;
    // As in a new handshake, which would notice that the certificate has expired meanwhile.
    setProved(socket, callerOf(tls, this.#options.source.authority));
    socket.write(answer);
    return `${tls.remoteAddress}:${tls.remotePort}`;
  }
}
