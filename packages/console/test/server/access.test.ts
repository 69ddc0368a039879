import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { type Cluster, startCluster } from "@quorumfs/test-support";
import { ask, askJson, askRaw, openSocket } from "@quorumfs/test-support/console-requests";
import { isQuorumErrorOf } from "../support/errors.js";
import type { About } from "../../src/api/index.js";
import { checkConsoleConfig, type Console } from "../../src/index.js";
import { EventStream } from "../support/event-stream.js";
import { consoleFor, noCluster } from "../support/own-console.js";

const token = "0123456789abcdef-the-token";
const bearer = { Authorization: `Bearer ${token}` };

let cluster: Cluster;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 16 } });
});

afterAll(() => cluster.close());

describe("access: on loopback, without a token", () => {
  let page: Console;
  let port: string;

  beforeAll(async () => {
    page = await consoleFor(cluster);
    port = new URL(page.url).port;
  });
  afterAll(() => page.close());

  test.each([
    ["another name, as in DNS rebinding", { Host: "evil.example" }],
    ["another name with our port", { Host: "evil.example:7080" }],
    ["a name that begins with ours", { Host: "localhost.evil.example" }],
    ["another machine's address", { Host: "10.0.0.1:7080" }],
  ])("rejects %s as Host", async (_what, headers) => {
    for (const path of ["/", "/api/about", "/metrics", "/metrics/targets", "/healthz"]) {
      expect((await askRaw(page.url, path, { headers })).status).toBe(403);
    }
  });

  test("accepts loopback host names", async () => {
    for (const host of [`localhost:${port}`, `127.0.0.1:${port}`, `[::1]:${port}`, "localhost"]) {
      expect((await askRaw(page.url, "/api/about", { headers: { Host: host } })).status).toBe(200);
    }
  });

  test.each([
    ["another site", { Origin: "https://evil.example" }],
    ["another port of this machine", { Origin: "http://127.0.0.1:1" }],
    ["a sandboxed page", { Origin: "null" }],
    ["another site, as the browser says", { "Sec-Fetch-Site": "cross-site" }],
    ["another port, as the browser says", { "Sec-Fetch-Site": "same-site" }],
  ])("rejects a request from %s", async (_what, headers) => {
    expect((await ask(page.url, "/api/workload", { headers })).status).toBe(403);
    const change = { method: "POST", body: "{}", headers: { ...headers, "Content-Type": "application/json" } };
    expect((await ask(page.url, "/api/workload", change)).status).toBe(403);
    await expect(EventStream.open(page.url, headers)).rejects.toThrow("403");
  });

  test("accepts requests from its own page", async () => {
    const headers = { Origin: page.url, "Sec-Fetch-Site": "same-origin" };
    expect((await ask(page.url, "/api/workload", { headers })).status).toBe(200);
  });

  test("rejects changes that an HTML form could send", async () => {
    for (const [path, method] of [
      ["/api/workload", "POST"],
      ["/api/workload", "DELETE"],
      ["/api/buckets", "POST"],
      ["/api/files/content?bucket=files&path=a", "PUT"],
      ["/api/login", "POST"],
    ] as const) {
      const headers = { "Content-Type": "application/x-www-form-urlencoded" };
      const body = method === "DELETE" ? "" : "a=b";
      expect((await askRaw(page.url, path, { method, headers, body })).status).toBe(403);
    }
  });

  test("sets the security headers on every response", async () => {
    for (const path of ["/", "/nothing", "/api/about", "/api/nothing", "/metrics"]) {
      const { headers } = await askRaw(page.url, path);
      expect(headers["content-security-policy"]).toMatch(/default-src 'none'.*frame-ancestors 'none'/);
      expect(headers["content-security-policy"]).not.toMatch(/unsafe|\*|https?:/);
      expect(headers["x-content-type-options"]).toBe("nosniff");
      expect(headers["access-control-allow-origin"]).toBeUndefined();
    }
  });

  test("rejects malformed and oversized HTTP requests", async () => {
    for (const text of [
      "\u0000\u0001\u0002\r\n\r\n",
      `GET / HTTP/1.1\r\nHost: localhost\r\nX: ${"x".repeat(20_000)}\r\n\r\n`,
    ]) {
      const socket = await openSocket(page.url);
      const ended = new Promise<void>((resolve) => socket.on("close", () => resolve()));
      let answer = "";
      socket.on("data", (fragment: Buffer) => (answer += fragment.toString("latin1")));
      socket.on("error", () => undefined);
      socket.write(text);
      await ended;
      expect(answer).toMatch(/^HTTP\/1.1 4\d\d /);
    }
    expect((await askRaw(page.url, `/api/files?bucket=${"x".repeat(9000)}`)).status).toBe(414);
    expect((await askRaw(page.url, "/api/about")).status).toBe(200);
  });
});

describe("access: with a token", () => {
  let page: Console;
  let url: string;

  beforeAll(async () => {
    page = await consoleFor(cluster, { config: { host: "0.0.0.0", port: 0, token } });
    url = page.url;
  });
  afterAll(() => page.close());

  const protectedPaths = [
    "/api/cluster",
    "/api/layout",
    "/api/buckets",
    "/api/files?bucket=files",
    "/api/events",
    "/api/workload",
  ];

  test("without the token, reveals only that a token is needed", async () => {
    for (const path of protectedPaths) {
      const answer = await ask(url, path);
      expect({ status: answer.status, code: answer.json }).toMatchObject({
        status: 401,
        code: { code: "permission_denied" },
      });
    }
    await expect(EventStream.open(url)).rejects.toThrow("401");
    const about = (await ask(url, "/api/about")).json as About;
    expect(about).toEqual({ version: null, clusterId: null, tokenNeeded: true, authorised: false });
    const put = await ask(url, "/api/files/content?bucket=files&path=a", { method: "PUT", body: "x" });
    expect(put.status).toBe(401);
    expect((await ask(url, "/api/nothing")).status).toBe(401);
  });

  test("rejects a wrong token", async () => {
    for (const wrong of ["x", `${token}x`, token.slice(1), "", "\u00e9"]) {
      const headers = { Authorization: `Bearer ${wrong}` };
      expect((await ask(url, "/api/cluster", { headers })).status).toBe(401);
      expect((await askJson(url, "/api/login", "POST", { token: wrong })).status).toBe(403);
    }
    expect((await ask(url, "/api/cluster", { headers: { Authorization: `Basic ${token}` } })).status).toBe(401);
    expect((await ask(url, `/api/cluster?token=${token}`)).status).toBe(401);
    expect((await ask(url, "/api/cluster", { headers: { Cookie: "quorumfs-console=" } })).status).toBe(401);
    expect((await askJson(url, "/api/login", "POST", { token: 1 })).status).toBe(400);
  });

  test("allows everything with the token as a Bearer token", async () => {
    for (const path of protectedPaths) expect((await ask(url, path, { headers: bearer })).status).toBe(200);
    const about = (await ask(url, "/api/about", { headers: bearer })).json as About;
    expect(about).toMatchObject({ version: "1.2.3", tokenNeeded: true, authorised: true });
  });

  test("sets an HttpOnly, SameSite cookie on login, and clears it on logout", async () => {
    const login = await askJson(url, "/api/login", "POST", { token });
    expect(login.status).toBe(204);
    const [cookie = ""] = login.headers["set-cookie"] ?? [];
    expect(cookie).toMatch(/; HttpOnly; SameSite=Strict; Path=\//);
    expect(cookie).not.toContain(token);
    const headers = { Cookie: `other=1; ${cookie.slice(0, cookie.indexOf(";"))}` };
    expect((await ask(url, "/api/cluster", { headers })).status).toBe(200);
    await using stream = await EventStream.open(url, headers);
    expect(stream.ended).toBe(false);
    const logout = await ask(url, "/api/logout", { method: "POST" });
    expect(logout.headers["set-cookie"]?.[0]).toMatch(/^quorumfs-console=;.*Max-Age=0/);
  });

  test("accepts the cookie after a restart with the same token, but not with another", async () => {
    const login = await askJson(url, "/api/login", "POST", { token });
    const headers = { Cookie: String(login.headers["set-cookie"]?.[0]).split(";")[0] ?? "" };
    await using again = await consoleFor(cluster, { config: { host: "0.0.0.0", port: 0, token } });
    expect((await ask(again.url, "/api/cluster", { headers })).status).toBe(200);
    await using other = await consoleFor(cluster, { config: { host: "0.0.0.0", port: 0, token: `${token}2` } });
    expect((await ask(other.url, "/api/cluster", { headers })).status).toBe(401);
  });

  test("serves metrics and health without a token", async () => {
    for (const path of ["/metrics", "/metrics/targets", "/healthz"]) expect((await askRaw(url, path)).status).toBe(200);
  });

  test("rejects another site's page even with valid credentials", async () => {
    const headers = { ...bearer, Origin: "https://evil.example" };
    expect((await ask(url, "/api/cluster", { headers })).status).toBe(403);
  });
});

describe("access: settings", () => {
  test.each([
    ["no token on an address that others reach", { host: "0.0.0.0", port: 0 }],
    ["no token on another machine's address", { host: "192.0.2.1", port: 0 }],
    ["a token that can be guessed", { port: 0, token: "short" }],
    ["a token with a space", { port: 0, token: "0123456789 0123456789" }],
    ["an invalid port", { port: 70_000 }],
  ])("rejects %s", (_what, config) => {
    expect(() => checkConsoleConfig(config)).toThrow(isQuorumErrorOf("invalid_argument"));
  });

  test("starts and answers without a cluster", async () => {
    await using page = await consoleFor(noCluster);
    expect((await askRaw(page.url, "/api/about")).status).toBe(200);
  });

  test("uses the next port if the requested one is taken", async () => {
    await using first = await consoleFor(noCluster);
    const port = Number(new URL(first.url).port);
    await using second = await consoleFor(noCluster, { config: { port } });
    expect(Number(new URL(second.url).port)).toBeGreaterThan(port);
  });
});
