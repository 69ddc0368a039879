/** Bodies that do not match their headers. */
import { createHash } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { connect, type Socket } from "node:net";
import { afterAll, beforeAll, describe, expect, it } from "@jest/globals";
import { systemClock } from "@quorumfs/platform";
import { waitUntil } from "@quorumfs/test-support";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import type { Authentication } from "../../src/auth/authenticate.js";
import type { PayloadSignature } from "../../src/auth/payload-signature.js";
import { type BodyOptions, openBody, type RequestBody } from "../../src/body/request-body.js";
import { requestHeadOf } from "../../src/http/request-head.js";
import { type LocalServer, startLocalServer } from "../auth/local-server.js";
import { chunkedBody, exampleSigner } from "./chunked-body.js";

let server: LocalServer;
let next: (request: IncomingMessage) => void = () => undefined;
const sockets: Socket[] = [];

beforeAll(async () => {
  server = await startLocalServer((request, response) => {
    request.on("error", () => undefined);
    response.on("error", () => undefined);
    next(request);
  });
});
afterAll(async () => {
  for (const socket of sockets) socket.destroy();
  await server.close();
});

interface Sent {
  readonly payload?: PayloadSignature;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly options?: Partial<BodyOptions>;
}

/** Sends a raw head and body, and opens the body on the server side. */
async function send({ payload = { kind: "unsigned" }, headers = {}, body = "", options }: Sent): Promise<{
  readonly open: () => RequestBody;
  readonly request: IncomingMessage;
  readonly socket: Socket;
}> {
  const arrived = new Promise<IncomingMessage>((resolve) => (next = resolve));
  const socket = connect(server.port, "127.0.0.1").on("error", () => undefined);
  sockets.push(socket);
  const lines = Object.entries({ Host: "h", ...headers }).map(([name, value]) => `${name}: ${value}\r\n`);
  socket.write(`PUT /b/k HTTP/1.1\r\n${lines.join("")}\r\n${body}`, "latin1");
  const request = await arrived;
  const head = requestHeadOf(request);
  const identity = { name: "test", accessKey: undefined, rules: [] };
  const authentication: Authentication = { identity, isPresigned: false, payload, headers: head.headers };
  return { open: () => openBody(request, head, authentication, { clock: systemClock(), ...options }), request, socket };
}

type Way = "whole" | "fragments";

async function read(body: RequestBody, way: Way, sha256?: string): Promise<string> {
  const fragments: Uint8Array[] = [];
  if (way === "whole") fragments.push(await body.readAll(1 << 20));
  else await body.writeTo(async (fragment) => void fragments.push(fragment));
  body.check(sha256);
  return Buffer.concat(fragments).toString();
}

async function outcome(sent: Sent, way: Way = "whole", sha256?: string): Promise<string> {
  try {
    return await read((await send(sent)).open(), way, sha256);
  } catch (thrown) {
    return (thrown as { readonly code?: string }).code ?? String(thrown);
  }
}

const hello = { body: "hello", headers: { "Content-Length": "5" } };
const sha256 = createHash("sha256").update("hello").digest("hex");

function withHeaders(headers: Readonly<Record<string, string>>, more: Partial<Sent> = {}): Sent {
  return { ...hello, ...more, headers: { ...hello.headers, ...headers } };
}

function framed(
  body: string,
  headers: Readonly<Record<string, string>> = {},
  payload: Partial<PayloadSignature> = {},
): Sent {
  return {
    body,
    headers: { "Content-Length": String(body.length), "x-amz-decoded-content-length": "5", ...headers },
    payload: { kind: "chunked", hasTrailer: true, signer: undefined, ...payload } as PayloadSignature,
  };
}

const crc32 = { "x-amz-trailer": "x-amz-checksum-crc32" };
const trailer = ["x-amz-checksum-crc32:NhCmhg=="];

describe.each(["whole", "fragments"] as const)("a body, read as %s", (way) => {
  it.each<[string, Sent, string]>([
    ["a valid body", hello, "hello"],
    ["no body", {}, ""],
    ["of unknown length", { headers: { "Transfer-Encoding": "chunked" }, body: "5\r\nhello\r\n0\r\n\r\n" }, "hello"],
    ["its MD5", withHeaders({ "Content-MD5": "XUFAKrxLKna5cZ2REBfFkg==" }), "hello"],
    ["another MD5", withHeaders({ "Content-MD5": "rL0Y20xC+Fzt72VPzMSk2A==" }), "BadDigest"],
    ["a short MD5", withHeaders({ "Content-MD5": "YWJyYWNhZGFicmE=" }), "InvalidDigest"],
    ["an empty MD5", withHeaders({ "Content-MD5": "" }), "InvalidDigest"],
    ["no MD5", withHeaders({ "Content-MD5": "AWS HAHAHA" }), "InvalidDigest"],
    ["its CRC32", withHeaders({ "x-amz-checksum-crc32": "NhCmhg==" }), "hello"],
    ["another CRC32", withHeaders({ "x-amz-checksum-crc32": "AAAAAA==" }), "BadDigest"],
    ["no SHA-256", withHeaders({ "x-amz-checksum-sha256": "bad" }), "BadDigest"],
    [
      "two checksums",
      withHeaders({ "x-amz-checksum-crc32": "NhCmhg==", "x-amz-checksum-sha1": "x" }),
      "InvalidRequest",
    ],
    [
      "a checksum in both header and trailer",
      withHeaders({ "x-amz-checksum-crc32": "NhCmhg==", ...crc32 }),
      "InvalidRequest",
    ],
    ["an unknown checksum", withHeaders({ "x-amz-checksum-md4": "x" }), "InvalidRequest"],
    ["an unknown algorithm", withHeaders({ "x-amz-sdk-checksum-algorithm": "MD4" }), "InvalidRequest"],
    [
      "checksum settings do not count as checksums",
      withHeaders({ "x-amz-checksum-mode": "ENABLED", "x-amz-checksum-type": "x" }),
      "hello",
    ],
    ["a correct signed SHA-256", { ...hello, payload: { kind: "sha256", sha256 } }, "hello"],
    [
      "a wrong signed SHA-256",
      { ...hello, payload: { kind: "sha256", sha256: "0".repeat(64) } },
      "XAmzContentSHA256Mismatch",
    ],
    ["a checksum in the trailer", framed(chunkedBody(["hello"], { trailer }), crc32), "hello"],
    ["a wrong checksum in the trailer", framed(chunkedBody(["hallo"], { trailer }), crc32), "BadDigest"],
    ["no checksum in the trailer", framed(chunkedBody(["hello"]), crc32), "InvalidRequest"],
    ["chunks with more bytes than declared", framed(chunkedBody(["hello", "!"])), "IncompleteBody"],
    ["chunks with fewer bytes than declared", framed(chunkedBody(["hell"])), "IncompleteBody"],
    [
      "chunks of unknown length",
      framed(chunkedBody(["hello"]), { "x-amz-decoded-content-length": "" }),
      "MissingContentLength",
    ],
    ["no chunks", framed(""), "IncompleteBody"],
    [
      "signed chunks",
      framed(
        chunkedBody(["hel", "lo"], { signer: exampleSigner() }),
        {},
        { hasTrailer: false, signer: exampleSigner() },
      ),
      "hello",
    ],
    [
      "unsigned chunks where they must be signed",
      framed(chunkedBody(["hello"]), {}, { hasTrailer: false, signer: exampleSigner() }),
      "SignatureDoesNotMatch",
    ],
  ])("yields its content or S3's error code: %s", async (_, sent, expected) => {
    expect(await outcome(sent, way)).toBe(expected);
  });

  it("accepts a SHA-256 computed by the caller", async () => {
    const sent: Sent = { ...hello, payload: { kind: "sha256", sha256 }, options: { isSha256Given: true } };
    expect(await outcome(sent, way, sha256)).toBe("hello");
    expect(await outcome(sent, way, "0".repeat(64))).toBe("XAmzContentSHA256Mismatch");
    const body = (await send({ ...hello, options: { isSha256Given: true, checksum: "SHA256" } })).open();
    await read(body, way, sha256);
    expect(body.check().checksum).toEqual({
      algorithm: "SHA256",
      value: "LPJNul+wow4m6DsqxbninhsWHlwfp0JecwQzYpOLmCQ=",
    });
  });

  it("fails if the client disconnects", async () => {
    const { open, socket } = await send({ ...hello, body: "hel" });
    const reading = read(open(), way);
    socket.destroy();
    await expect(reading).rejects.toMatchObject({ code: "IncompleteBody" });
  });

  it("fails if the client disconnected before the first read", async () => {
    const { open, request, socket } = await send({ ...hello, body: "hel" });
    const body = open();
    const closed = new Promise<void>((resolve) => request.once("close", resolve));
    socket.destroy();
    await closed;
    await expect(read(body, way)).rejects.toMatchObject({ code: "IncompleteBody" });
  });

  it("times out if the client stalls for a minute", async () => {
    const clock = new VirtualClock();
    const { open, request, socket } = await send({ ...hello, body: "hel", options: { clock } });
    let ended: unknown = "not yet";
    const reading = read(open(), way).catch((thrown: unknown) => (ended = thrown));
    await waitUntil("it waits for the client", () => clock.timers === 1);
    clock.advanceSync(59_000);
    const before = request.socket.bytesRead;
    socket.write("l");
    await waitUntil("another byte has come", () => request.socket.bytesRead > before);
    clock.advanceSync(59_999);
    await waitUntil("it waits for the rest", () => clock.timers === 1);
    expect(ended).toBe("not yet");
    clock.advanceSync(1);
    await reading;
    expect(ended).toMatchObject({ code: "RequestTimeout" });
  });
});

describe("a body", () => {
  it("of CompleteMultipartUpload is not checked against the checksum header, which describes the object", async () => {
    const sent = withHeaders({ "x-amz-checksum-crc32": "AAAAAA==" }, { options: { isChecksumOfObject: true } });
    expect(await outcome(sent)).toBe("hello");
  });

  it("must declare a length when it is required", async () => {
    expect(await outcome({ options: { isRequired: true } })).toBe("MissingContentLength");
    expect(await outcome({ headers: { "Content-Length": "0" }, options: { isRequired: true } })).toBe("");
  });

  it("gets a checksum of the requested algorithm, unless the client has sent its own", async () => {
    const own = (await send({ ...hello, options: { checksum: "CRC64NVME" } })).open();
    await read(own, "fragments");
    expect(own.check().checksum?.algorithm).toBe("CRC64NVME");
    const theirs = (
      await send(withHeaders({ "x-amz-checksum-crc32": "NhCmhg==" }, { options: { checksum: "CRC64NVME" } }))
    ).open();
    await read(theirs, "whole");
    expect(theirs.check().checksum).toEqual({ algorithm: "CRC32", value: "NhCmhg==" });
  });

  it("is rejected by readAll if too large, with or without a declared size", async () => {
    const sent = [hello, { headers: { "Transfer-Encoding": "chunked" }, body: "5\r\nhello\r\n0\r\n\r\n" }];
    for (const each of sent) {
      const { open } = await send(each);
      await expect(open().readAll(4)).rejects.toMatchObject({ code: "EntityTooLarge" });
    }
  });

  it("fails after its last byte if the final chunk is forged", async () => {
    const wrong = chunkedBody(["hello"], { signer: exampleSigner() }).replace(
      /signature=.(?=[0-9a-f]{63}\r\n\r\n)/,
      "signature=x",
    );
    const { open } = await send(framed(wrong, {}, { hasTrailer: false, signer: exampleSigner() }));
    await expect(open().writeTo(() => undefined)).rejects.toMatchObject({ code: "SignatureDoesNotMatch" });
  });

  it("does not block the connection when its reader stops midway", async () => {
    const bytes = 8 * 2 ** 20;
    const { open, request, socket } = await send({ headers: { "Content-Length": String(bytes) }, body: "x" });
    const ended = new Promise((resolve) => {
      request.once("end", () => resolve("received")).once("close", () => resolve("cut off"));
    });
    socket.write(Buffer.alloc(bytes - 1));
    await expect(open().writeTo(() => Promise.reject(new Error("enough")))).rejects.toThrow("enough");
    expect(await ended).toBe("received");
  });

  it("neither ends nor times out while its sink is busy with the last fragment", async () => {
    const clock = new VirtualClock();
    const { open, request } = await send({ ...hello, options: { clock } });
    let [release, outcome] = [() => {}, "not yet"];
    const reading = open().writeTo(() => new Promise((resolve) => (release = resolve)));
    void reading.then(() => (outcome = "ended"));
    await waitUntil("all of it has come", () => request.complete && request.isPaused());
    clock.advanceSync(120_000);
    await new Promise((resolve) => setImmediate(resolve));
    expect(outcome).toBe("not yet");
    release();
    await reading;
  });

  it("keeps a fragment whole while its sink is busy, and hashes the chunks that it is shown only once", async () => {
    const body = (await send(hello)).open();
    const inspect = body.inspectChunks();
    await body.writeTo(async (fragment) => {
      await new Promise((resolve) => setImmediate(resolve));
      await inspect(fragment);
    });
    expect(body.check().md5).toBe(createHash("md5").update("hello").digest("hex"));
  });

  it("cannot be checked before it has been read to the end", async () => {
    const body = (await send(hello)).open();
    expect(() => body.check()).toThrow("not been read");
  });
});
