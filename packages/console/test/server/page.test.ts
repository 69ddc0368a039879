import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import { askRaw, openSocket } from "@quorumfs/test-support/console-requests";
import type { Console } from "../../src/index.js";
import { consoleFor, noCluster } from "../support/own-console.js";

let directory: TemporaryDirectory;
let page: Console;

beforeAll(async () => {
  directory = await temporaryDirectory("quorumfs-page-");
  const dist = join(directory.path, "dist");
  await mkdir(join(dist, "assets"), { recursive: true });
  await writeFile(join(dist, "index.html"), `<!doctype html>${"<p>page</p>".repeat(100)}`);
  await writeFile(join(dist, "assets", "index-DjE-C8Yt.js"), `export {};${"// script\n".repeat(100)}`);
  await writeFile(join(dist, "assets", "index-DmOs9Gsh.css"), "p { color: red }");
  await writeFile(join(dist, "favicon.svg"), "<svg/>");
  await writeFile(join(dist, "notes.secret"), "of a type that no page has");
  await writeFile(join(directory.path, "outside.txt"), "outside");
  page = await consoleFor(noCluster, { pageDirectory: dist });
});

afterAll(async () => {
  await page.close();
  await directory.remove();
});

describe("page", () => {
  test.each([
    ["/", "text/html; charset=utf-8", "no-cache"],
    ["/index.html", "text/html; charset=utf-8", "no-cache"],
    ["/assets/index-DjE-C8Yt.js", "text/javascript; charset=utf-8", "public, max-age=31536000, immutable"],
    ["/assets/index-DmOs9Gsh.css", "text/css; charset=utf-8", "public, max-age=31536000, immutable"],
    ["/favicon.svg", "image/svg+xml", "no-cache"],
  ])("serves %s with its content type and cache policy", async (path, type, caching) => {
    const { status, headers } = await askRaw(page.url, path);
    expect(status).toBe(200);
    expect(headers).toMatchObject({
      "content-type": type,
      "cache-control": caching,
      "x-content-type-options": "nosniff",
    });
  });

  test.each([
    ["br", "gzip, deflate, br", "br"],
    ["gzip", "gzip", "gzip"],
    ["nothing if the client declines compression", "gzip;q=0, br;q=0.0", undefined],
    ["nothing without Accept-Encoding", "", undefined],
  ])("compresses with %s", async (_what, wanted, encoding) => {
    const { headers, text } = await askRaw(page.url, "/", { headers: { "Accept-Encoding": wanted } });
    expect(headers["content-encoding"]).toBe(encoding);
    expect(headers.vary).toBe("Accept-Encoding");
    expect(text).toContain("<p>page</p>");
  });

  test("is not sent again to a browser that has cached it", async () => {
    const { headers } = await askRaw(page.url, "/");
    const again = await askRaw(page.url, "/", { headers: { "If-None-Match": headers.etag ?? "" } });
    expect({ status: again.status, text: again.text }).toEqual({ status: 304, text: "" });
  });

  test("sends no body for HEAD, and answers 405 to POST", async () => {
    const head = await askRaw(page.url, "/", { method: "HEAD" });
    expect({ status: head.status, text: head.text }).toEqual({ status: 200, text: "" });
    expect((await askRaw(page.url, "/", { method: "POST", body: "x" })).status).toBe(405);
  });

  test.each([
    "/../outside.txt",
    "/assets/../../outside.txt",
    "/..%2foutside.txt",
    "/%2e%2e/outside.txt",
    "/..%5coutside.txt",
    "/assets/%2e%2e%2f%2e%2e%2foutside.txt",
    "//etc/passwd",
    "/%00",
    "/%ff",
    "/notes.secret",
    "/assets",
    "/__proto__",
    "/constructor",
  ])("answers 404 for %s", async (path) => {
    // Use a raw socket, because HTTP clients would normalize the path.
    const socket = await openSocket(page.url);
    let answer = "";
    socket.on("data", (fragment: Buffer) => (answer += fragment.toString("latin1")));
    const ended = new Promise<void>((resolve) => socket.on("close", () => resolve()));
    socket.write(`GET ${path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n`);
    await ended;
    expect(answer).toMatch(/^HTTP\/1.1 404 /);
    expect(answer).not.toContain("outside\n");
  });

  test("serves build instructions until the page has been built", async () => {
    const dist = join(directory.path, "later");
    await using other = await consoleFor(noCluster, { pageDirectory: dist });
    const { status, text } = await askRaw(other.url, "/");
    expect(status).toBe(503);
    expect(text).toContain("npm run build");
    await mkdir(dist);
    await writeFile(join(dist, "index.html"), "built");
    expect(await askRaw(other.url, "/")).toMatchObject({ status: 200, text: "built" });
    await rm(dist, { recursive: true });
  });
});
