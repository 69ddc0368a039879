/**
 * etcd with its default settings: writes are fsynced on a majority, and reads are linearizable.
 *
 * The two gRPC calls are hand-coded, because a Node.js client library would take CPU time away from the servers.
 */
import { type ClientHttp2Session, connect } from "node:http2";
import { type Member, type Peer, roundRobin } from "./peer-servers.js";

const frameHeaderBytes = 5;
/** The default of 2 GiB would end a long run. */
const quotaBytes = 8 * 2 ** 30;

export const etcd: Peer = {
  program: "etcd",
  argsOf,
  async connect(ports, retry) {
    const next = roundRobin(await Promise.all(ports.map((port) => retry(() => openSession(port)))));
    return {
      put: (key, value) => call(next(), "Put", [Buffer.from(key), value]),
      get: (key) => call(next(), "Range", [Buffer.from(key)]),
    };
  },
};

function argsOf({ name, directory, clientPort, peerPort }: Member, all: readonly Member[]): readonly string[] {
  return [
    `--name=${name}`,
    `--data-dir=${directory}`,
    `--listen-client-urls=${urlOf(clientPort)}`,
    `--advertise-client-urls=${urlOf(clientPort)}`,
    `--listen-peer-urls=${urlOf(peerPort)}`,
    `--initial-advertise-peer-urls=${urlOf(peerPort)}`,
    `--initial-cluster=${all.map((member) => `${member.name}=${urlOf(member.peerPort)}`).join(",")}`,
    `--quota-backend-bytes=${quotaBytes}`,
    "--logger=zap",
    "--log-level=warn",
  ];
}

function urlOf(port: number): string {
  return `http://127.0.0.1:${port}`;
}

/** Resolves once a write has succeeded on the new session. */
async function openSession(port: number): Promise<ClientHttp2Session> {
  // A session's errors reach its calls, too.
  const session = connect(urlOf(port)).on("error", () => undefined);
  try {
    await call(session, "Put", [Buffer.from("ready"), Buffer.from("yes")]);
    return session;
  } catch (error) {
    session.destroy();
    throw error;
  }
}

/** @param fields the request's fields 1, 2, ..., all of type bytes */
function call(session: ClientHttp2Session, method: string, fields: readonly Uint8Array[]): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const stream = session.request({
      ":method": "POST",
      ":path": `/etcdserverpb.KV/${method}`,
      "content-type": "application/grpc",
      te: "trailers",
    });
    const fragments: Buffer[] = [];
    let isOk = false;
    stream.on("data", (fragment: Buffer) => fragments.push(fragment));
    stream.on("trailers", (trailers: Record<string, string>) => (isOk = trailers["grpc-status"] === "0"));
    stream.on("error", reject);
    stream.on("close", () =>
      isOk ? resolve(Buffer.concat(fragments)) : reject(new Error(`${method} failed in etcd`)),
    );
    stream.end(frameOf(fields));
  });
}

/** Each field must be shorter than 16 KiB, so that two bytes hold its length. */
function frameOf(fields: readonly Uint8Array[]): Buffer {
  const length = fields.reduce((sum, field) => sum + 3 + field.length, 0);
  const frame = Buffer.allocUnsafe(frameHeaderBytes + length);
  let offset = frame.writeUInt32BE(length, frame.writeUInt8(0));
  for (const [index, field] of fields.entries()) {
    frame.set([((index + 1) << 3) | 2, (field.length & 0x7f) | 0x80, field.length >> 7], offset);
    frame.set(field, offset + 3);
    offset += 3 + field.length;
  }
  return frame;
}
