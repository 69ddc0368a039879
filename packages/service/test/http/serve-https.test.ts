import { once } from "node:events";
import { request, type RequestOptions } from "node:https";
import { connect } from "node:net";
import { connect as connectTls, TLSSocket } from "node:tls";
import { beforeAll, describe, expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { TestAuthority, type TestTlsSource } from "@quorumfs/test-support/certificates";
import { type HttpServing, serveHttp, type ServeHttpOptions } from "../../src/http/adapters/serve-http.js";
import { isEncrypted, allowsPlaintextDefault, refusePlaintext } from "../../src/http/plaintext.js";

let authority: TestAuthority;
beforeAll(async () => void (authority = await TestAuthority.create()));

async function served(
  options: Partial<ServeHttpOptions>,
  check: (serving: HttpServing, source: TestTlsSource) => Promise<void>,
): Promise<void> {
  const source = authority.source(await authority.issue({ role: "datanode", id: "first" }));
  await using serving = await serveHttp({
    host: "127.0.0.1",
    port: 0,
    tls: source,
    handler: (asked, response) => void response.end(isEncrypted(asked) ? "encrypted" : "plain"),
    log: silentLog,
    ...options,
  });
  await check(serving, source);
}

interface Answer {
  readonly text: string;
  /** The subject of the server's certificate. */
  readonly subject: string;
}

function askTls({ port }: HttpServing, options: RequestOptions = {}): Promise<Answer> {
  const { authority: ca } = authority.source();
  return new Promise((resolve, reject) => {
    const asked = request({ host: "127.0.0.1", port, agent: false, ca, ...options }, (response) => {
      const subject =
        response.socket instanceof TLSSocket ? String(response.socket.getPeerCertificate().subject.CN) : "";
      let text = "";
      response.setEncoding("utf8").on("data", (fragment: string) => (text += fragment));
      response.on("end", () => resolve({ text, subject }));
    });
    asked.on("error", reject);
    asked.end();
  });
}

describe("serve https", () => {
  test("one port serves TLS and, on this machine, plaintext", () =>
    served({}, async (serving) => {
      expect(await askTls(serving)).toEqual({ text: "encrypted", subject: "datanode first" });
      expect(await (await fetch(serving.url)).text()).toBe("plain");
    }));

  test("a renewed certificate is served at once, on the same port", () =>
    served({}, async (serving, source) => {
      source.renew(await authority.issue({ role: "datanode", id: "second" }));
      expect(await askTls(serving)).toMatchObject({ subject: "datanode second" });
    }));

  test("browsers are not asked for a certificate, and may use TLS 1.2", () =>
    served({}, async ({ port }) => {
      const { authority: ca } = authority.source();
      const socket = connectTls({
        port,
        host: "127.0.0.1",
        ca,
        maxVersion: "TLSv1.2",
        ALPNProtocols: ["h2", "http/1.1"],
      });
      await once(socket, "secureConnect");
      expect([socket.getProtocol(), socket.alpnProtocol]).toEqual(["TLSv1.2", "http/1.1"]);
      socket.destroy();
    }));

  test("where plaintext is not allowed, GET is redirected to https and POST is rejected", () =>
    served({ allowsPlaintext: ({ path }) => path === "/metrics" }, async (serving) => {
      const page = await fetch(`${serving.url}/a?b=c`, { redirect: "manual" });
      expect([page.status, page.headers.get("location")]).toEqual([308, `https://127.0.0.1:${serving.port}/a?b=c`]);
      expect(await page.json()).toMatchObject({ message: expect.stringContaining("requires TLS") });
      expect(page.headers.get("strict-transport-security")).toBeNull();
      const change = await fetch(`${serving.url}/a`, { method: "POST", body: "x" });
      expect([change.status, change.headers.get("location")]).toEqual([403, null]);
      expect(await (await fetch(`${serving.url}/metrics`)).text()).toBe("plain");
      expect(await askTls(serving)).toMatchObject({ text: "encrypted" });
    }));

  test("close does not wait for silent connections or unfinished TLS handshakes", async () => {
    const source = authority.source(await authority.issue({ role: "datanode", id: "first" }));
    const serving = await serveHttp({ host: "127.0.0.1", port: 0, tls: source, log: silentLog });
    const silentOne = connect(serving.port, "127.0.0.1");
    const begun = connect(serving.port, "127.0.0.1");
    const gone = [silentOne, begun].map((socket) => once(socket.resume(), "close"));
    await Promise.all([once(silentOne, "connect"), once(begun, "connect")]);
    begun.write("\x16\x03\x01");
    await askTls(serving);
    await serving.close();
    await Promise.all(gone);
  }, 10_000);

  test("a client that breaks off the handshake does not affect others", () =>
    served({}, async (serving) => {
      const socket = connect(serving.port, "127.0.0.1");
      await once(socket, "connect");
      socket.write("\x16 is how TLS begins, but not how it goes on");
      socket.on("error", () => undefined);
      await once(socket.resume(), "close");
      const reset = connect(serving.port, "127.0.0.1");
      await once(reset, "connect");
      reset.resetAndDestroy();
      expect(await askTls(serving)).toMatchObject({ text: "encrypted" });
    }));
});

describe("plaintext", () => {
  test.each([
    ["127.0.0.1", true],
    ["::ffff:127.0.0.1", true],
    ["::1", true],
    ["10.0.0.7", false],
    ["::ffff:10.0.0.7", false],
    ["", false],
  ])("from %j is allowed by default: %j", (peer, expected) => {
    expect(allowsPlaintextDefault({ peer, path: "/" })).toBe(expected);
  });

  test("is allowed for health checks from other machines", () => {
    expect(allowsPlaintextDefault({ peer: "10.0.0.7", path: "/healthz" })).toBe(true);
  });

  test("is redirected only to the requested host", () => {
    const { location = "" } = refusePlaintext({ method: "GET", host: "node-1:7080", target: "//evil.example/" });
    expect(new URL(location).host).toBe("node-1:7080");
  });
});
