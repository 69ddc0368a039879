/**
 * Lets a client reach a server through another's port. The client names the server in its TLS handshake, and the relay
 * passes the bytes on, so TLS runs from end to end.
 *
 * Policies and the audit log need the client's address, so the relay first sends an _introduction_. Its signature
 * covers the client's first TLS record, which makes it useless for any other connection.
 */
import { createHash, sign, verify, X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { type ConnectOptions, type ListenOptions, noop, type OwnCertificate, type TlsSource } from "@quorumfs/core";
import { checkCaller, onFirstByte, systemClock } from "@quorumfs/platform";
import { connectPlainly } from "./host-lookup.js";
import { keepAliveMs } from "./limits.js";

/** An introduction is framed like a TLS record: its kind, two unused bytes, and the length of the rest. */
const recordKinds = { handshake: 0x16, introduction: 0xf1 };
const headerBytes = 5;
const lengthOffset = 3;
const recordTimeoutMs = 15_000;

/** The server name for a client's handshake; undefined if the connection is direct. */
export function relayedNameOf({ server, isRelayed }: Pick<ConnectOptions, "server" | "isRelayed">): string | undefined {
  return isRelayed && server?.id !== undefined ? nameOf(server.id) : undefined;
}

/** Hashed, because an id need not be a valid host name. */
function nameOf(certificateId: string): string {
  return `${createHash("sha256").update(certificateId).digest("hex").slice(0, 32)}.relay.quorumfs`;
}

interface ArrivalOptions extends Pick<ListenOptions, "relaysTo"> {
  readonly tls: TlsSource;
  /** @param client the address of a client that a relay has introduced */
  readonly serve: (client?: string) => void;
}

/** Passes a new connection on if it is for another server, and otherwise has it served here. */
export function relayOrServe(socket: Socket, { tls, relaysTo, serve }: ArrivalOptions): void {
  onFirstByte(socket, (kind) => {
    if (kind === recordKinds.introduction) {
      return readRecord(socket, (introduction) =>
        readRecord(socket, (hello) => {
          const client = introducedClient(introduction, { hello, authority: tls.authority });
          if (client === undefined) return void socket.destroy();
          socket.unshift(hello);
          serve(client);
        }),
      );
    }
    const servers = kind === recordKinds.handshake ? (relaysTo?.() ?? []) : [];
    if (servers.length === 0) return serve();
    readRecord(socket, (hello) => {
      socket.unshift(hello);
      const server = servers.find(({ certificateId }) => hello.includes(nameOf(certificateId)));
      if (!server || !tls.own) return serve();
      passOn(socket, server.address, introduce(socket.remoteAddress ?? "", { hello, own: tls.own }));
    });
  });
}

function passOn(client: Socket, address: string, introduction: Buffer): void {
  const server = connectPlainly(address, systemClock());
  server.on("error", noop).once("close", () => client.destroySoon());
  client.setKeepAlive(true, keepAliveMs).once("close", () => server.destroy());
  server.write(introduction);
  client.pipe(server).pipe(client);
}

function introduce(client: string, { hello, own }: { hello: Buffer; own: OwnCertificate }): Buffer {
  const signature = sign(null, signedBytes(client, hello), own.privateKey).toString("base64");
  const body = Buffer.from([client, signature, own.chain].join("\0"));
  const header = Buffer.of(recordKinds.introduction, 0, 0, 0, 0);
  header.writeUInt16BE(body.length, lengthOffset);
  return Buffer.concat([header, body]);
}

/** @returns undefined unless a SuperNode of this cluster has signed the introduction */
function introducedClient(record: Buffer, { hello, authority }: { hello: Buffer; authority: string }) {
  const [client = "", signature = "", chain = ""] = record.toString("utf8", headerBytes).split("\0");
  try {
    const certificate = new X509Certificate(chain);
    if (checkCaller(certificate, authority).name?.role !== "supernode") return undefined;
    const isSigned = verify(null, signedBytes(client, hello), certificate.publicKey, Buffer.from(signature, "base64"));
    return isSigned ? client : undefined;
  } catch {
    // It is no certificate.
    return undefined;
  }
}

function signedBytes(client: string, hello: Buffer): Buffer {
  return Buffer.concat([Buffer.from(`quorumfs relay\0${client}\0`), hello]);
}

/** Takes the next record from a paused socket, and leaves the rest unread. Closes a socket that sends none in time. */
function readRecord(socket: Socket, listener: (record: Buffer) => void): void {
  const timer = setTimeout(() => socket.destroy(), recordTimeoutMs);
  const stopTimer = () => clearTimeout(timer);
  let received = Buffer.alloc(0);
  const onData = (bytes: Buffer): void => {
    received = Buffer.concat([received, bytes]);
    if (received.length < headerBytes) return;
    const end = headerBytes + received.readUInt16BE(lengthOffset);
    if (received.length < end) return;
    stopTimer();
    socket.pause().off("data", onData).off("close", stopTimer);
    socket.unshift(received.subarray(end));
    listener(received.subarray(0, end));
  };
  socket.once("close", stopTimer).on("data", onData).resume();
}
