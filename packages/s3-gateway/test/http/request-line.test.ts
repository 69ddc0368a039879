/** Request lines that Node.js would not hand over as the gateway needs them. */
import { once } from "node:events";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { connect as connectTls } from "node:tls";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { noop, silentLog as log } from "@quorumfs/core";
import { isEncrypted } from "@quorumfs/service/http";
import { TestAuthority } from "@quorumfs/test-support/certificates";
import { openS3Port } from "../../src/http/adapters/s3-port.js";
import { S3Server } from "../../src/http/adapters/s3-server.js";

const host = "127.0.0.1";
let server, listener, tls;

beforeAll(async () => {
  const authority = await TestAuthority.create();
  tls = authority.source(await authority.issue({ role: "gateway", id: "1" }));
  server = new S3Server({
    tls,
    log,
    async handle(exchange) {
      const { request, response } = exchange;
      exchange.askForBody();
      const { url, headers, socket } = request;
      const peer = `${socket.remoteAddress}${isEncrypted(request) ? " with TLS" : ""}`;
      response.end(`${JSON.stringify({ url, host: headers.host, peer, body: await text(request) })}\n`);
    },
  });
  listener = await openS3Port({ host, port: 0, log, onRefused: noop, serve: (socket) => server.serve(socket, "s3") });
});

afterAll(() => {
  listener.close();
  return server.close();
});

const get = (url, connection = "close") => `GET ${url} HTTP/1.1\r\nHost: h\r\nConnection: ${connection}\r\n\r\n`;

/** What the handler has seen of each request, once the server has closed the connection. */
async function seen(socket, sent) {
  socket.write(sent);
  return ((await text(socket)).match(/^\{.*/gm) ?? []).map((line) => JSON.parse(line));
}

const plain = () => connect(listener.port, host);

test.each([
  ["http://b.example:9000/a//b/../c?x=1", "b.example:9000", "/a//b/../c?x=1"],
  ["HTTPS://b.example?acl", "b.example", "/?acl"],
  ["http://b.example/grün", "b.example", "/gr%C3%BCn"],
  ["/b/grün%20€?prefix=ü", "h", "/b/gr%C3%BCn%20%E2%82%AC?prefix=%C3%BC"],
])("%s asks %s for %s", async (sent, name, url) => {
  expect(await seen(plain(), get(sent))).toEqual([{ url, host: name, peer: host, body: "" }]);
});

test("a request with an unescaped name keeps its body, its TLS, and its place on the connection", async () => {
  const socket = connectTls({ port: listener.port, host, ca: tls.authority });
  socket.write(get("/first", "keep-alive"));
  await once(socket, "readable");
  const body = "ü\n".repeat(500_000);
  const put = `PUT /ü HTTP/1.1\r\nHost: h\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`;
  expect(await seen(socket, put)).toMatchObject([
    { url: "/first" },
    { url: "/%C3%BC", peer: `${host} with TLS`, body },
  ]);
});

test("a body is never taken for the request with an unescaped name that follows it", async () => {
  const body = "DELETE /other";
  const put = `PUT /a HTTP/1.1\r\nHost: h\r\nContent-Length: ${body.length}\r\nExpect: 100-continue\r\n\r\n`;
  const socket = plain();
  socket.write(put);
  await once(socket, "readable");
  expect((await seen(socket, body + get("/ü"))).filter(({ url }) => url !== "/a")).toEqual([]);
});

test("a control character in a URL is still refused", async () => {
  const socket = plain();
  socket.write(get("/ü\x01"));
  expect(await text(socket)).toMatch(/^HTTP\/1.1 400/);
});
