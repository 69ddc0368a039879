/** Visitors who do not come straight from the console's own user: through nginx, from another site, as another user. */
import { spawn } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { buildOnce, localPorts, waitUntil } from "@quorumfs/test-support";
import { describeWith } from "@quorumfs/test-support/needs";
import { connectAsOtherUser, describeWithOtherUser } from "@quorumfs/test-support/other-user";
import { consoleFor, noCluster } from "../support/own-console.js";
import { chromiumTimeoutMs, launchChromium } from "./chromium.js";

const token = "correct-horse-battery";
let browser;

beforeAll(async () => {
  buildOnce();
  browser = await launchChromium();
}, chromiumTimeoutMs);

afterAll(() => browser?.close());

describeWith("nginx")("behind nginx", () => {
  const stack = new AsyncDisposableStack();
  let port;

  beforeAll(async () => {
    const { url } = stack.use(await consoleFor(noCluster, { config: { port: 0, token, names: ["console.test"] } }));
    const directory = stack.adopt(await temporaryDirectory("quorumfs-nginx-"), (one) => one.remove());
    const file = join(directory.path, "nginx.conf");
    port = await localPorts(3);
    const sites = [
      `proxy_pass ${url};`,
      `proxy_pass ${url}; proxy_set_header Host $host;`,
      "default_type text/html; return 200 other;",
    ].map((site, index) => `server { listen 127.0.0.1:${port + index}; location / { ${site} } }`);
    const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`);
    const http = `http { access_log off; ${[...paths, ...sites].join("\n")} }`;
    await writeFile(file, `daemon off; master_process off; pid nginx.pid; events {} ${http}`);
    const nginx = spawn("nginx", ["-e", "stderr", "-p", directory.path, "-c", file], { stdio: "ignore" });
    stack.defer(() => void nginx.kill());
    await waitUntil("nginx answers", () => fetch(`http://127.0.0.1:${port}/healthz`).then(Boolean, () => false));
  });

  afterAll(() => stack.disposeAsync());

  // Over plain HTTP, a browser sends Sec-Fetch-Site only to localhost.
  test.each([
    ["its default Host", "console.test", 0],
    ["its default Host", "localhost", 0],
    ["Host $host", "console.test", 1],
    ["Host $host", "localhost", 1],
  ])("with %s, the page at %s logs in, and one on another port changes nothing", async (_, name, offset) => {
    await using page = await browser.newPage();
    const url = `http://${name}:${port + offset}`;
    await page.goto(url);
    await page.getByLabel("Token").fill(token);
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "Log out" }).waitFor();

    await page.goto(`http://${name}:${port + 2}`);
    const logOut = (options) =>
      page.evaluate(
        ([target, init]) => fetch(target, init).then(Boolean, () => false),
        [`${url}/api/logout`, { method: "POST", credentials: "include", ...options }],
      );
    expect(await logOut({ headers: { "X-QuorumFS-Console": "1" } })).toBe(false);
    await logOut({ mode: "no-cors" });
    await page.goto(url);
    await page.getByRole("button", { name: "Log out" }).waitFor();
  });
});

describeWithOtherUser("a console without a login", () => {
  test("tells another user whom it serves, and what lets others in", async () => {
    await using own = await consoleFor(noCluster);
    using other = await connectAsOtherUser(own.address);
    await using page = await browser.newPage();
    await page.goto(`http://${other.address}`);
    expect(await page.getByRole("alert").textContent()).toMatch(/only the user who has started it.*CONSOLE_TOKEN/);
  });
});
