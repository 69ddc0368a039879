import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { describe, expect, test } from "@jest/globals";
import { type Log, QuorumError } from "@quorumfs/core";
import { waitUntil } from "@quorumfs/test-support";
import { type HttpServing, serveHttp, type ServeHttpOptions } from "../../src/http/adapters/serve-http.js";
import { healthRoute, type HttpHandler, metricsRoute } from "../../src/http/routes.js";
import { Metrics } from "../../src/metrics/metrics.js";

const silent: Log = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
  child: () => silent,
};

type Status = "starting" | "serving" | "closing";

async function served(
  options: Partial<ServeHttpOptions>,
  check: (serving: HttpServing) => Promise<void>,
): Promise<void> {
  await using serving = await serveHttp({ host: "127.0.0.1", port: 0, log: silent, ...options });
  await check(serving);
}

function scraped(status: () => Status = () => "serving"): Partial<ServeHttpOptions> {
  const metrics = new Metrics();
  metrics.counter({ name: "quorumfs_test_things_total", help: "Things." }).of().add(3);
  return { routes: { "/metrics": metricsRoute(() => [metrics]), "/healthz": healthRoute(status) } };
}

/** Sends raw text, and returns everything that the server sends until it closes the connection. */
async function raw(port: number, text: string): Promise<string> {
  const socket = connect(port, "127.0.0.1");
  socket.on("error", () => undefined);
  let answer = "";
  socket.setEncoding("latin1").on("data", (part: string) => (answer += part));
  socket.write(text);
  // `once` would reject if the server resets the connection after its answer, because it has not read all the text.
  await new Promise((resolve) => socket.on("close", resolve));
  return answer;
}

/** Connects a client that sends a request but never reads the response. */
async function connectWithoutReading(port: number, text: string): Promise<Socket> {
  const socket = connect(port, "127.0.0.1");
  socket.on("error", () => undefined);
  socket.pause();
  socket.write(text);
  await once(socket, "connect");
  return socket;
}

describe("serve http", () => {
  test("serves metrics in Prometheus' text format", () =>
    served(scraped(), async ({ url }) => {
      const response = await fetch(`${url}/metrics?x=1`);
      expect(response.status).toBe(200);
      expect(response.headers.get("content-type")).toBe("text/plain; version=0.0.4; charset=utf-8");
      expect(response.headers.get("cache-control")).toBe("no-store");
      expect(await response.text()).toContain("quorumfs_test_things_total 3\n");
    }));

  test("serves a hundred concurrent scrapes", () =>
    served({ ...scraped(), limits: { connectionsMax: 1000 } }, async ({ url }) => {
      const statuses = await Promise.all(
        Array.from({ length: 100 }, async () => {
          const response = await fetch(`${url}/metrics`);
          await response.text();
          return response.status;
        }),
      );
      expect(new Set(statuses)).toEqual(new Set([200]));
    }));

  test("the health check returns 503 while starting and while closing", async () => {
    let status: Status = "starting";
    await served(
      scraped(() => status),
      async ({ url }) => {
        const answers: unknown[] = [];
        for (status of ["starting", "serving", "closing"] as const) {
          const response = await fetch(`${url}/healthz`);
          answers.push([response.status, await response.json()]);
        }
        expect(answers).toEqual([
          [503, { status: "starting" }],
          [200, { status: "serving" }],
          [503, { status: "closing" }],
        ]);
      },
    );
  });

  test("answers HEAD without a body, and rejects other methods and unknown paths", () =>
    served(scraped(), async ({ url }) => {
      const head = await fetch(`${url}/metrics`, { method: "HEAD" });
      expect([head.status, await head.text()]).toEqual([200, ""]);
      const post = await fetch(`${url}/metrics`, { method: "POST", body: "x".repeat(100_000) });
      expect([post.status, post.headers.get("allow")]).toEqual([405, "GET, HEAD"]);
      expect(await post.json()).toMatchObject({ code: "invalid_argument" });
      for (const path of ["/", "/metrics/", "/../metrics2", "/__proto__", "/constructor", "/%00"]) {
        const response = await fetch(url + path);
        expect([path, response.status]).toEqual([path, 404]);
        await response.text();
      }
    }));

  test.each([
    ["a foreign Host", "GET /metrics HTTP/1.1\r\nHost: evil.example\r\n\r\n", " 403 "],
    ["a foreign Origin", "GET /metrics HTTP/1.1\r\nHost: 127.0.0.1\r\nOrigin: http://evil.example\r\n\r\n", " 403 "],
    ["no Host", "GET /metrics HTTP/1.1\r\nConnection: close\r\n\r\n", " 400 "],
    ["no Host in HTTP/1.0", "GET /metrics HTTP/1.0\r\n\r\n", " 403 "],
    ["a huge URL", `GET /${"a".repeat(10_000)} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n`, " 414 "],
    [
      "a URL larger than all headers may be",
      `GET /${"a".repeat(100_000)} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n`,
      " 431 ",
    ],
    ["a huge header", `GET / HTTP/1.1\r\nHost: 127.0.0.1\r\nX: ${"a".repeat(100_000)}\r\n\r\n`, " 431 "],
    ["no HTTP", "\x16\x03\x01 hello\r\n\r\n", " 400 "],
    ["a URL of another site", "GET http://evil.example/metrics HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n", " 400 "],
    ["an asterisk", "OPTIONS * HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n", " 400 "],
    ["a tunnel", "CONNECT 127.0.0.1:22 HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n", ""],
  ])("rejects a request with %s and keeps serving", (_what, text, status) =>
    served(scraped(), async ({ url, port }) => {
      const answer = await raw(port, text);
      if (status === "") expect(answer).toBe("");
      else expect(answer.split("\r\n")[0]).toContain(status);
      expect((await fetch(`${url}/healthz`)).status).toBe(200);
    }),
  );

  test("times out a request whose headers never end", () =>
    served({ ...scraped(), limits: { headersTimeoutMs: 100 } }, async ({ port }) => {
      expect(await raw(port, "GET /metrics HTTP/1.1\r\nHost: 127.0.0.1\r\n")).toMatch(/^HTTP\/1.1 408 /);
    }));

  test("disconnects a scraper that never reads, and keeps serving others", () => {
    const { promise: cutOff, resolve: onCutOff } = Promise.withResolvers<void>();
    const page = "x".repeat(64 * 1024 * 1024);
    const handler: HttpHandler = (_request, response) => {
      response.on("close", onCutOff);
      response.end(page);
    };
    return served({ ...scraped(), handler, limits: { idleTimeoutMs: 200 } }, async ({ url, port }) => {
      const socket = await connectWithoutReading(port, "GET /page HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
      const gone = once(socket, "close");
      await cutOff;
      // Drain what the client's kernel has buffered.
      socket.resume();
      await gone;
      expect(socket.bytesRead).toBeLessThan(page.length);
      // On a busy machine, such a short timeout can also hit clients that do read, so retry.
      await waitUntil("the page is served again", async () => (await fetch(`${url}/metrics`)).ok);
    });
  });

  test("closes connections beyond the limit, and keeps the existing ones", () =>
    served({ ...scraped(), limits: { connectionsMax: 2 } }, async ({ port }) => {
      const first = [await connectWithoutReading(port, "GET"), await connectWithoutReading(port, "GET")];
      expect(await raw(port, "GET /metrics HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")).toBe("");
      expect(first.every((socket) => !socket.destroyed)).toBe(true);
      first.forEach((socket) => socket.destroy());
    }));

  test("sends a handler's error as JSON with its status, and logs only internal errors", async () => {
    const logged: string[] = [];
    const log: Log = { ...silent, error: (event) => void logged.push(event) };
    const throwing = (error: Error) => () => Promise.reject(error);
    const busy = { code: "resource_exhausted", message: "wait", details: { retryAfterMs: 1500 } } as const;
    const routes = { "/busy": throwing(new QuorumError(busy)), "/bug": throwing(new Error("bug")) };
    await served({ routes, log }, async ({ url }) => {
      const response = await fetch(`${url}/busy`);
      expect([response.status, response.headers.get("retry-after"), await response.json()]).toEqual([429, "2", busy]);
      expect((await fetch(`${url}/bug`)).status).toBe(500);
    });
    expect(logged).toEqual(["http.handler-failed"]);
  });

  test("if the port is in use, fails or takes another port, as configured", () =>
    served({}, async ({ port }) => {
      await expect(serveHttp({ host: "127.0.0.1", port, log: silent })).rejects.toMatchObject({ code: "unavailable" });
      await served({ port, whenTaken: "next" }, async (next) => expect(next.port).toBeGreaterThan(port));
      await served({ port, whenTaken: "any" }, async (other) => expect(other.port).not.toBe(port));
    }));

  test("close lets a running scrape finish, cuts off a hanging one, and is idempotent", async () => {
    let finish: () => void = () => undefined;
    const { promise: begun, resolve: onBegun } = Promise.withResolvers<void>();
    const serving = await serveHttp({
      host: "127.0.0.1",
      port: 0,
      log: silent,
      routes: {
        "/slow": async (_request, response) => {
          onBegun();
          await new Promise<void>((resolve) => (finish = resolve));
          response.end("done");
        },
        "/never": () => new Promise<void>(() => undefined),
      },
    });
    const slow = fetch(`${serving.url}/slow`).then((response) => response.text());
    const never = expect(fetch(`${serving.url}/never`)).rejects.toThrow();
    await begun;
    const closed = serving.close();
    finish();
    expect(await slow).toBe("done");
    await never;
    await closed;
    await serving.close();
    await expect(fetch(`${serving.url}/slow`)).rejects.toThrow();
  });
});
