/** The console as a company runs it: three machines, HTTPS, single sign-on, and a bucket under a named key. */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, jest, test } from "@jest/globals";
import { connect, logIn, type QuorumFs } from "@quorumfs/client";
import type { KeyPair } from "@quorumfs/core";
import { temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import { adminKeyIn, binary, buildOnce, buildTimeoutMs, localPorts, Program, waitUntil } from "@quorumfs/test-support";
import { askRaw } from "@quorumfs/test-support/console-requests";
import { client, startProvider } from "@quorumfs/test-support/identity-provider";
import { testWith } from "@quorumfs/test-support/needs";
import type { Browser, Page } from "playwright-core";
import { saveScreenshot } from "./accessibility.js";
import { chromiumTimeoutMs, launchChromium } from "./chromium.js";
import { openPage } from "./watched-page.js";

jest.setTimeout(300_000);

let root: KeyPair;
let home: TemporaryDirectory;
let machines: { readonly port: number; readonly program: Program }[] = [];
let leading: (typeof machines)[number];
let provider: Awaited<ReturnType<typeof startProvider>>;
let admin: QuorumFs;
let browser: Browser;
/** Each test continues where the last one ended. */
let page: Page;
let url: string;
let ca: string;

const consoleAt = (port: number) => `https://127.0.0.1:${port + 80}`;
const press = (name: string) => page.getByRole("button", { name, exact: true }).last().click();
const see = (text: string | RegExp) => page.getByText(text).first().waitFor();

async function upload(name: string, text: string): Promise<void> {
  await page.goto(`${url}/#/files/vault/`);
  await page
    .locator("input[type=file]")
    .first()
    .setInputFiles({ name, mimeType: "text/plain", buffer: Buffer.from(text) });
  await page.locator("table.files").getByRole("link", { name }).click();
  await page.locator(".preview").getByText(text).waitFor();
}

async function download(linkName: string): Promise<string> {
  const [file] = await Promise.all([page.waitForEvent("download"), page.getByRole("link", { name: linkName }).click()]);
  await file.saveAs(join(home.path, file.suggestedFilename()));
  return readFile(await file.path(), "utf8");
}

beforeAll(async () => {
  buildOnce();
  home = await temporaryDirectory("quorumfs-machines-");
  const secretFile = join(home.path, "secret");
  await writeFile(secretFile, randomBytes(32).toString("hex"), { mode: 0o600 });
  root = await adminKeyIn(secretFile);
  const ports = [await localPorts(182), await localPorts(182), await localPorts(182)];
  const environment = {
    QUORUMFS_KMS_SECRET_KEY: `main:${randomBytes(32).toString("base64")}`,
    QUORUMFS_SECRET_FILE: secretFile,
    QUORUMFS_PEERS: ports.map((port) => `127.0.0.1:${port}`).join(),
  };
  machines = ports.map((port) => {
    const own = [`--port=${port}`, `--s3-port=${port + 181}`, `--machine=m${port}`, `--data-dir=${home.path}/${port}`];
    return { port, program: new Program(binary("server"), own, environment) };
  });
  [provider, browser] = await Promise.all([
    startProvider(ports.map((port) => `${consoleAt(port)}/login/callback`)),
    launchChromium(),
    ...machines.map(({ program }) => program.said(/^ready /m)),
  ]);
  const login = await logIn(`127.0.0.1:${ports[0]}`, root);
  ca = login.authority;
  admin = await connect({ endpoints: login.endpoints, login });
  await admin.buckets.create("vault", { audit: "writes" });
  // Without this policy, a link to a gateway on loopback would use plain HTTP.
  const Condition = { Bool: { "aws:SecureTransport": "false" } };
  const Statement = { Effect: "Deny", Principal: "*", Action: "s3:*", Resource: "arn:aws:s3:::vault/*", Condition };
  await admin.buckets.setSettings("vault", { encryption: "aws:kms:main", policy: JSON.stringify({ Statement }) });
  await admin.access.setGroup("admins", { allow: ["all,observe,operate:*"] });
  await admin.keys.create("company", {
    trust: { issuer: provider.issuer, ...client, login: true, groupByClaim: { "/it": "admins" } },
  });
  const { address } = (await admin.superNodes.list()).find(({ leader }) => leader);
  leading = machines.find(({ port }) => address.endsWith(`:${port}`));
  url = consoleAt(ports.find((port) => port !== leading.port));
  // The browser does not trust the cluster's CA.
  ({ page } = await openPage(browser, { ignoreHTTPSErrors: true }));
  page.setDefaultTimeout(120_000);
}, buildTimeoutMs + chromiumTimeoutMs);

afterAll(async () => {
  await browser?.close();
  await admin?.close();
  await provider?.[Symbol.asyncDispose]();
  await Promise.all(machines.map(({ program }) => program[Symbol.asyncDispose]()));
  await home?.remove();
});

test("a person logs in at the provider, and uploads, previews and downloads a file under the named key", async () => {
  provider.people.set("u1", { email: "u1@example.com", groups: ["/it"] });
  await page.goto(url);
  await press("Continue with company");
  await page.locator("[name=login]").fill("u1");
  await page.locator("[name=password]").fill("any");
  await press("Sign-in");
  await press("Continue");
  await see("Logged in as u1@example.com");
  await upload("plan.txt", "the hidden plan");
  await see("Etag of its ciphertext");
  expect(await download("Download")).toBe("the hidden plan");
});

test("the audit log finds the person and the path as it shows them", async () => {
  await admin.put("vault/other.txt", "x");
  await page.goto(`${url}/#/audit`);
  const shown = () => page.locator("tbody tr:has(.state) .subject").allTextContents();
  for (const [label, text, path] of [
    ["Key or person", "u1@example.com", "plan.txt"],
    ["Key or person", "admin", "other.txt"],
    ["Path begins with", "vault/plan.txt ", "plan.txt"],
  ]) {
    await page.getByLabel("Key or person").fill("");
    await page.getByLabel(label).fill(text);
    await waitUntil(`${text} finds only ${path}`, async () => {
      await press("Refresh");
      const subjects = await shown();
      return subjects.length > 0 && subjects.every((subject) => subject.includes(path));
    });
  }
  await saveScreenshot(page, "audit-search");
});

testWith("rclone")("the commands to connect work with the certificate that the page offers", async () => {
  await page.goto(`${url}/#/overview`);
  await press("Connect a client");
  await page.getByRole("radio", { name: "rclone" }).press("Space");
  expect(await download("Download the cluster's certificate")).toBe(ca);
  const script = (await page.getByRole("dialog").locator("pre").innerText())
    .replace("=ACCESS_KEY", `=${root.accessKey}`)
    .replace("=SECRET_KEY", `='${root.secretKey}'`);
  expect(script).toContain("endpoint=https://");
  const options = { cwd: home.path, env: { PATH: process.env["PATH"], HOME: home.path } };
  expect((await promisify(execFile)("bash", ["-ec", script], options)).stdout).toContain("vault");
});

test("with the leader's machine down, the page says so, and files, links and keys still work", async () => {
  leading.program.signal("SIGKILL");
  await page.goto(`${url}/#/nodes`);
  await page
    .locator(".health.tone-warning")
    .getByText(/is down/)
    .waitFor();
  await saveScreenshot(page, "machine-down");

  await upload("later.txt", "written meanwhile");
  await press("Share");
  await page.getByLabel("The link ends after").fill("10");
  await page.getByLabel("Unit").selectOption("minutes");
  await press("Create link");
  const link = new URL(await page.getByRole("group", { name: "Link" }).locator("pre").innerText());
  expect(link.protocol).toBe("https:");
  expect((await askRaw(link.origin, link.pathname + link.search, { ca })).text).toBe("written meanwhile");

  await page.goto(`${url}/#/keys/groups`);
  await press("Edit admins");
  await page.getByLabel("readonly").check();
  await press("Save");
  await see("Saved admins");
  await page.goto(`${url}/#/audit`);
  await see("Entries of some DataNodes are missing");
  await see("vault/later.txt");
});
