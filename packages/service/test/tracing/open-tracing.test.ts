import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, test } from "@jest/globals";
import { waitUntil } from "@quorumfs/test-support";
import { TestAuthority } from "@quorumfs/test-support/certificates";
import { startForwardProxy } from "@quorumfs/test-support/s3";
import { openTracing, packages } from "../../src/tracing/adapters/open-tracing.js";

const servers: Server[] = [];
afterEach(async () => {
  for (const server of servers.splice(0)) {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  }
});

/** Starts a server on a free port and returns its URL. */
async function listen(server: Server): Promise<string> {
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const options = (endpoint: string) => ({
  environment: { OTEL_EXPORTER_OTLP_ENDPOINT: endpoint },
  serviceName: "test",
  version: "1",
});

describe("tracing", () => {
  test("the suggested install command matches the peer dependencies in package.json", () => {
    const manifest = readFileSync(new URL("../../package.json", import.meta.url), "utf8");
    const { peerDependencies } = JSON.parse(manifest) as { peerDependencies: Record<string, string> };
    const asked = Object.entries(peerDependencies).map(([name, range]) => `${name}@${range.slice(1)}`);
    expect(asked).toHaveLength(packages.length);
    packages.forEach((name, index) => expect(asked[index]).toMatch(new RegExp(`^${name}\\.`)));
  });

  test("without a collector, spans are no-ops", async () => {
    const { tracer, close } = await openTracing({ environment: {}, serviceName: "test", version: "1" });
    expect(tracer.enabled).toBe(false);
    const span = tracer.start("nothing");
    expect(span.traceparent).toBe("");
    expect(span.child("still nothing")).toBe(span);
    span.end();
    await close();
  });

  test("spans go through the environment's proxy", async () => {
    const url = await listen(createServer((_, response) => response.end("{}")));
    const endpoint = url.replace("127.0.0.1", "collector.test");
    await using proxy = await startForwardProxy();
    const environment = { OTEL_EXPORTER_OTLP_ENDPOINT: endpoint, HTTP_PROXY: proxy.url };
    const { tracer, close } = await openTracing({ environment, serviceName: "test", version: "1" });
    tracer.start("whole").end();
    await waitUntil("the proxy is asked", () => proxy.asked.has(endpoint));
    await close();
  });

  test("a collector with a private authority gets spans, from a client with a certificate", async () => {
    const authority = await TestAuthority.create();
    const { chain: cert, privateKey: key } = await authority.issue({ role: "datanode", id: "1" });
    const ca = authority.source().authority;
    using folder = mkdtempDisposableSync(join(tmpdir(), "quorumfs-traces-"));
    for (const [name, text] of Object.entries({ ca, cert, key })) writeFileSync(join(folder.path, name), text);
    let requests = 0;
    const collector = createTlsServer({ ca, cert, key, requestCert: true }, (_, response) => {
      requests += 1;
      response.end("{}");
    });
    const environment = {
      OTEL_EXPORTER_OTLP_ENDPOINT: (await listen(collector)).replace("http:", "https:"),
      OTEL_EXPORTER_OTLP_CERTIFICATE: join(folder.path, "ca"),
      OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE: join(folder.path, "cert"),
      OTEL_EXPORTER_OTLP_CLIENT_KEY: join(folder.path, "missing"),
      OTEL_EXPORTER_OTLP_TRACES_CLIENT_KEY: join(folder.path, "key"),
    };
    const open = (change = {}) => openTracing({ ...options(""), environment: { ...environment, ...change } });
    const { tracer, close } = await open();
    tracer.start("whole").end();
    await waitUntil("the collector is asked", () => requests > 0);
    await close();

    await expect(open({ OTEL_EXPORTER_OTLP_TRACES_CLIENT_KEY: "" })).rejects.toThrow(
      /CLIENT_KEY.*missing: no such file/,
    );
    await expect(open({ OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE: "" })).rejects.toThrow("set both");
    await expect(open({ OTEL_EXPORTER_OTLP_TRACES_CLIENT_KEY: join(folder.path, "ca") })).rejects.toThrow("the key of");
  });

  test("queued spans are sent on close", async () => {
    const bodies: string[] = [];
    const endpoint = await listen(
      createServer((request, response) => {
        const parts: Buffer[] = [];
        request.on("data", (part: Buffer) => parts.push(part));
        request.on("end", () => {
          bodies.push(Buffer.concat(parts).toString());
          response.end("{}");
        });
      }),
    );
    const { tracer, close } = await openTracing(options(endpoint));
    const span = tracer.start("whole", { attributes: { "quorumfs.bucket": "files" } });
    span.child("part").end({ code: "unavailable", message: "nobody is there" });
    span.end();
    await close();
    const sent = bodies.join("\n");
    for (const text of ["whole", "part", "quorumfs.bucket", "nobody is there", "unavailable"])
      expect(sent).toContain(text);
  });

  test("a collector that never answers does not block close", async () => {
    const endpoint = await listen(createServer(() => undefined));
    const { tracer, close } = await openTracing(options(endpoint));
    tracer.start("lost").end();
    await close();
  });

  test("an unreachable collector causes no errors, however many spans there are", async () => {
    const { tracer, close } = await openTracing(options("http://127.0.0.1:1"));
    for (let index = 0; index < 10_000; index += 1) tracer.start("lost").end();
    await close();
    await close();
  });

  test("a caller's decision not to sample is honoured and propagated", async () => {
    const { tracer, close } = await openTracing(options("http://127.0.0.1:1"));
    const parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00";
    const span = tracer.start("unsampled", { parent });
    expect(span.traceparent).toMatch(/^00-0af7651916cd43dd8448eb211c80319c-[0-9a-f]{16}-00$/);
    expect(span.child("part").traceparent).toBe(span.traceparent);
    span.end();
    await close();
  });
});
