/**
 * Unix sockets between the processes of one machine, which need no encryption.
 *
 * The directory takes the place of the TLS handshake. Only its owner can enter it, and that user can read the private
 * keys of both processes anyway. So a socket named after a certificate belongs to that DataNode, and a caller only
 * shows its certificate, without proof. The certificate is checked as under TLS, and gives the same rights.
 *
 * A connection begins with the length of the caller's certificate (u16, big-endian), and the certificate in DER.
 */
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, rmSync, statSync } from "node:fs";
import { connect, createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { type ExpectedServer, type Log, noop, QuorumError, type TlsSource } from "@quorumfs/core";
import { checkCaller, provedBy } from "./tls-contexts.js";
import { setProved } from "./tls-port.js";

/** The limit of macOS; Linux allows four more. Node.js would cut a longer path short. */
const pathBytesMax = 103;
const lengthBytes = 2;
const othersMode = 0o077;

export interface LocalSocketsOptions {
  readonly directory: string;
  readonly source: TlsSource;
  readonly log: Log;
}

export class LocalSockets {
  readonly #options: LocalSocketsOptions;

  constructor(options: LocalSocketsOptions) {
    this.#options = options;
  }

  /**
   * Listens under the name of this process's certificate. If that fails, it logs the reason, and callers use TLS.
   *
   * @param onCaller gets the connection once `provedOf` knows its caller; it is paused
   */
  async listen(onCaller: (socket: Socket) => void): Promise<Server | undefined> {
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
    if (certificateId === undefined || !/^[\w-]+$/.test(certificateId)) throw new Error("the certificate has no id");
    const { uid, mode } = statSync(directory);
    if (uid !== process.getuid?.() || (mode & othersMode) !== 0) {
      throw new Error("the directory must belong to this user, with mode 0700");
    }
    const path = join(directory, certificateId);
    if (Buffer.byteLength(path) > pathBytesMax) throw new Error("the path is too long for a socket");
    return path;
  }

  #identify(socket: Socket, onCaller: (socket: Socket) => void): void {
    let received = Buffer.alloc(0);
    const onData = (bytes: Buffer): void => {
      received = Buffer.concat([received, bytes]);
      const end = received.length < lengthBytes ? Infinity : lengthBytes + received.readUInt16BE();
      if (received.length < end) return;
      socket.pause().off("data", onData);
      socket.unshift(received.subarray(end));
      try {
        const certificate = new X509Certificate(received.subarray(lengthBytes, end));
        setProved(socket, checkCaller(certificate, this.#options.source.authority));
      } catch {
        return void socket.destroy();
      }
      onCaller(socket);
    };
    socket.on("error", noop).on("data", onData);
  }
}
