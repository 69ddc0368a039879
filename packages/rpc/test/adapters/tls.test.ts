import { afterEach, beforeAll, describe, expect, test } from "@jest/globals";
import {
  type CallContext,
  type Channel,
  type ConnectOptions,
  type Duplex,
  duplexRoute,
  type Listener,
  type OwnCertificate,
  QuorumError,
  serverStreamRoute,
  silentLog,
  type TlsSource,
  unaryRoute,
} from "@quorumfs/core";
import { clusterId, TestAuthority } from "@quorumfs/test-support/certificates";
import { turnUntil } from "@quorumfs/test-support/fakes";
import { grpcNetwork } from "../../src/index.js";
import { count, echo, exchange, type Text } from "../support/echo.js";

const timeoutMs = 5_000;
const opened: (Listener | Channel)[] = [];
let authority: TestAuthority;
let serverCertificate: OwnCertificate;
let clientCertificate: OwnCertificate;

beforeAll(async () => {
  authority = await TestAuthority.create();
  serverCertificate = await authority.issue({ role: "datanode", id: "n1" });
  clientCertificate = await authority.issue({ role: "client", id: "ci" });
});

afterEach(async () => {
  for (const thing of opened.splice(0).reverse()) await thing.close(0);
});

/** The caller as the server sees it: `client ci`, `tls`, or `plaintext`. */
function callerIn({ proved }: CallContext): string {
  if (!proved) return "plaintext";
  if (proved.fault !== undefined) return proved.fault;
  return proved.name ? `${proved.name.role} ${proved.name.id}` : "tls";
}

async function listen(tls: TlsSource): Promise<string> {
  const listener = await grpcNetwork({ log: silentLog, tls }).listen({
    host: "127.0.0.1",
    port: 0,
    routes: [
      unaryRoute(echo, async (_request, context) => ({ text: callerIn(context) })),
      serverStreamRoute(count, async function* ({ upTo }, context) {
        for (let n = 1; n <= upTo; n += 1) yield { n: context.proved ? n : -n };
      }),
      duplexRoute(exchange, (stream, context) => {
        stream.onMessage(({ text }) => stream.write({ text: `${text} ${callerIn(context)}` }));
        stream.onEnd(() => undefined);
      }),
    ],
  });
  opened.push(listener);
  return listener.address;
}

const anyDataNode = { role: "datanode" } as const;

function connect(address: string, tls: TlsSource | undefined, more: Partial<ConnectOptions> = {}): Channel {
  const server = tls && anyDataNode;
  const channel = grpcNetwork({ log: silentLog, tls }).connect({
    address,
    purpose: "control",
    identity: new Map(),
    server,
    ...more,
  });
  opened.push(channel);
  return channel;
}

const ask = async (channel: Channel): Promise<string> => (await channel.unary(echo, { text: "" }, { timeoutMs })).text;

function next(stream: Duplex<Text, Text>): Promise<string> {
  return new Promise((resolve, reject) => {
    stream.onMessage(({ text }) => resolve(text));
    stream.onEnd((error) => reject(error ?? new Error("the stream ended")));
  });
}

async function errorOf(work: Promise<unknown>): Promise<QuorumError> {
  const thrown: unknown = await work.then(
    () => undefined,
    (error: unknown) => error,
  );
  if (thrown instanceof QuorumError) return thrown;
  throw new Error(`expected a QuorumError, got ${String(thrown)}`);
}

describe("TLS and plaintext on one port", () => {
  test.each([
    ["a certificate", () => authority.source(clientCertificate), "client ci"],
    ["TLS without a certificate", () => authority.source(), "tls"],
    ["plaintext", () => undefined, "plaintext"],
  ])("serves callers with %s, and tells them apart", async (_what, sourceOf, expected) => {
    const address = await listen(authority.source(serverCertificate));
    const channel = connect(address, sourceOf());
    expect(await ask(channel)).toBe(expected);
    const numbers: number[] = [];
    for await (const { n } of channel.serverStream(count, { upTo: 3 }, { timeoutMs })) numbers.push(n);
    expect(numbers).toEqual(expected === "plaintext" ? [-1, -2, -3] : [1, 2, 3]);
    const stream = channel.duplex(exchange, {});
    const answer = next(stream);
    stream.write({ text: "I am" });
    expect(await answer).toBe(`I am ${expected}`);
    stream.cancel();
  });
});

describe("server verification", () => {
  test.each([
    ["of another authority", async () => (await TestAuthority.create()).source(), anyDataNode],
    ["of another cluster", async () => authority.source(), { ...anyDataNode, clusterId: "c2" }],
    ["with another id", async () => authority.source(), { ...anyDataNode, id: "n2" }],
    ["with another role", async () => authority.source(), { role: "supernode" as const }],
  ])("a call to a server %s fails with unavailable, and nothing is sent", async (_what, sourceOf, server) => {
    const address = await listen(authority.source(serverCertificate));
    const channel = connect(address, await sourceOf(), { server });
    const unary = await errorOf(ask(channel));
    expect(unary).toMatchObject({ code: "unavailable", details: { mayHaveRun: false } });
    const stream = await errorOf(next(channel.duplex(exchange, {})));
    expect(stream).toMatchObject({ code: "unavailable", details: { mayHaveRun: false } });
  });

  test("accepts the expected server", async () => {
    const address = await listen(authority.source(serverCertificate));
    const server = { role: "datanode", clusterId, id: "n1" } as const;
    expect(await ask(connect(address, authority.source(), { server }))).toBe("tls");
  });

  test("rejects a server whose certificate has expired", async () => {
    const wallMs = Date.now() - 40 * 24 * 3_600_000;
    const address = await listen(authority.source(await authority.issue({ role: "datanode", id: "n1" }, { wallMs })));
    expect((await errorOf(ask(connect(address, authority.source())))).code).toBe("unavailable");
  });
});

describe("untrusted callers", () => {
  test.each([
    [
      "another authority",
      async () => (await TestAuthority.create()).issue({ role: "client", id: "ci" }),
      "its certificate was not issued by this cluster",
    ],
    [
      "long ago",
      async () => authority.issue({ role: "client", id: "ci" }, { wallMs: Date.now() - 40 * 24 * 3_600_000 }),
      "its certificate has expired",
    ],
    [
      "tomorrow",
      async () => authority.issue({ role: "client", id: "ci" }, { wallMs: Date.now() + 24 * 3_600_000 }),
      "its certificate is not valid yet",
    ],
  ])("the handler is told why a certificate from %s is invalid", async (_what, certificateOf, fault) => {
    const address = await listen(authority.source(serverCertificate));
    const channel = connect(address, authority.source(await certificateOf()));
    expect(await ask(channel)).toContain(fault);
    const stream = channel.duplex(exchange, {});
    const answer = next(stream);
    stream.write({ text: "" });
    expect(await answer).toContain(fault);
  });
});

test("a renewed certificate is used from the next connection on, and open streams continue", async () => {
  const source = authority.source(serverCertificate);
  const clientSource = authority.source(clientCertificate);
  const address = await listen(source);
  const channel = connect(address, clientSource);
  expect(await ask(channel)).toBe("client ci");
  const stream = channel.duplex(exchange, {});
  source.renew(await authority.issue({ role: "datanode", id: "n2" }));
  clientSource.renew(await authority.issue({ role: "client", id: "ci-2" }));
  const answer = next(stream);
  stream.write({ text: "still" });
  expect(await answer).toBe("still client ci");
  expect(await ask(channel)).toBe("client ci-2");
  const server = { role: "datanode", id: "n2" } as const;
  expect(await ask(connect(address, authority.source(), { server }))).toBe("tls");
});

test("certificate renewals under load do not fail calls or cut streams", async () => {
  const source = authority.source(serverCertificate);
  const clientSource = authority.source(clientCertificate);
  const address = await listen(source);
  const channel = connect(address, clientSource);
  const renewals = 20;
  const next = await Promise.all(
    Array.from({ length: renewals }, (_, index) => authority.issue({ role: "client", id: `ci-${index}` })),
  );
  let isOver = false;
  let calls = 0;
  const seen = new Set<string>();
  const work = async (): Promise<void> => {
    while (!isOver) {
      seen.add(await ask(channel));
      for await (const { n } of channel.serverStream(count, { upTo: 3 }, { timeoutMs })) expect(n).toBeGreaterThan(0);
      calls += 1;
    }
  };
  const workers = Array.from({ length: 8 }, work);
  for (const certificate of next) {
    source.renew(await authority.issue({ role: "datanode", id: "n1" }));
    clientSource.renew(certificate);
    const before = calls;
    await turnUntil(() => calls >= before + 8);
  }
  isOver = true;
  await Promise.all(workers);
  expect(seen.size).toBeGreaterThan(renewals / 2);
});

test("credentials are recreated for each call", async () => {
  let calls = 0;
  const listener = await grpcNetwork({ log: silentLog, tls: authority.source(serverCertificate) }).listen({
    host: "127.0.0.1",
    port: 0,
    routes: [
      unaryRoute(echo, async (_request, { identity }) => ({ text: identity.get("quorumfs-access") ?? "" })),
      duplexRoute(exchange, (stream, { identity }) => {
        stream.onEnd(() => undefined);
        stream.write({ text: identity.get("quorumfs-access") ?? "" });
      }),
    ],
  });
  opened.push(listener);
  const credentials = () => new Map([["quorumfs-access", String((calls += 1))]]);
  const channel = connect(listener.address, authority.source(), { credentials });
  expect([await ask(channel), await ask(channel)]).toEqual(["1", "2"]);
  expect(await next(channel.duplex(exchange, {}))).toBe("3");
});

describe("a relay", () => {
  async function relayAs(role: "supernode" | "client", issuer = authority): Promise<string> {
    const address = await listen(authority.source(serverCertificate));
    const tls = issuer.source(await issuer.issue({ role, id: "relay" }));
    const relaysTo = () => ["n1", "n2"].map((certificateId) => ({ certificateId, address }));
    const relay = await grpcNetwork({ log: silentLog, tls }).listen({
      host: "127.0.0.1",
      port: 0,
      routes: [],
      relaysTo,
    });
    opened.push(relay);
    return relay.address;
  }
  const askThrough = (relay: string, id: string) =>
    ask(connect(relay, authority.source(clientCertificate), { server: { role: "datanode", id }, isRelayed: true }));

  test("lets client and server verify each other", async () => {
    const relay = await relayAs("supernode");
    expect(await askThrough(relay, "n1")).toBe("client ci");
    await expect(askThrough(relay, "n2")).rejects.toThrow("not the datanode n2");
    await expect(askThrough(relay, "n3")).rejects.toThrow("names the supernode");
  });

  test("must be a SuperNode of the server's cluster", async () => {
    for (const relay of [await relayAs("client"), await relayAs("supernode", await TestAuthority.create())])
      await expect(askThrough(relay, "n1")).rejects.toMatchObject({ code: "unavailable" });
  });
});
