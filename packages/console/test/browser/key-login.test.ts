import { execFile } from "node:child_process";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { KeyPair } from "@quorumfs/core";
import { temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import {
  binary,
  buildOnce,
  buildTimeoutMs,
  clone,
  type Cluster,
  localPorts,
  Program,
  startCluster,
  waitUntil,
} from "@quorumfs/test-support";
import { describeOnLinux, testWith } from "@quorumfs/test-support/needs";
import { isSoak } from "@quorumfs/test-support/suite";
import type { Browser, Page, Route } from "playwright-core";
import { expectAccessible, expectAccessibleInSoak, expectAccessibleOnAllScreens } from "./accessibility.js";
import { chromiumTimeoutMs, launchChromium } from "./chromium.js";
import { openPage } from "./watched-page.js";

const secret = `qfs-secret-${"0123456789abcdef".repeat(4)}`;
/** The user's directory, with the file `secret`. */
let home: TemporaryDirectory;
let port: number;
let cluster: Cluster<"secure">;
let browser: Browser;
/** Each test continues where the last one ended. */
let page: Page;
let problems: string[];

beforeAll(async () => {
  buildOnce();
  home = await temporaryDirectory("quorumfs-home-");
  const secretFile = join(home.path, "secret");
  await writeFile(secretFile, `${secret}\n`, { mode: 0o600 });
  // The ports are laid out as those of quorumfs-server are.
  port = await localPorts(182);
  const flags = ["--port", `${port}`, "--console-port", `${port + 80}`, "--secret-file", secretFile];
  [cluster, browser] = await Promise.all([
    startCluster({ kind: "secure", nodes: 1, console: true, superNodeArgs: flags }),
    launchChromium(),
  ]);
  // The browser does not trust the cluster's CA.
  ({ page, problems } = await openPage(browser, { ignoreHTTPSErrors: true }));
  page.setDefaultTimeout(120_000);
}, buildTimeoutMs + chromiumTimeoutMs);

afterAll(async () => {
  await browser?.close();
  await cluster?.[Symbol.asyncDispose]();
  await home?.remove();
});

async function logIn({ accessKey, secretKey }: KeyPair): Promise<void> {
  await page.getByLabel("Access key").fill(accessKey);
  await page.getByLabel("Secret key").fill(secretKey);
  await page.getByRole("button", { name: "Log in" }).click();
}

test("over TLS, the page shows only what a key may see, explains what is hidden, and keeps no secret in the browser", async () => {
  await cluster.admin.buckets.create("builds");
  await cluster.admin.buckets.create("secrets");
  const ci = await cluster.keyFor("ci", "read,list:builds");
  await page.goto(`${cluster.consoleUrl.replace("http:", "https:")}/#/overview`);
  await logIn({ ...ci, secretKey: "another-secret" });
  await page.getByText(/secret is wrong/).waitFor();
  await expectAccessibleOnAllScreens(page, "login");
  await logIn(ci);
  await page.getByText("1 of 1").waitFor();
  await page
    .getByText(/may not see how busy the cluster is/)
    .first()
    .waitFor();
  expect(await page.getByRole("heading", { name: "Activity" }).count()).toBe(0);
  expect(await page.getByRole("link", { name: "Layout" }).count()).toBe(0);
  await page.goto(page.url().replace("overview", "layout"));
  await page.getByText(/may not see which DataNodes hold/).waitFor();
  await page.getByRole("link", { name: "Files", exact: true }).click();
  await page.getByRole("link", { name: "builds" }).waitFor();
  expect(await page.getByRole("link", { name: "secrets" }).count()).toBe(0);
  const kept = await page.evaluate<string>(
    "JSON.stringify([document.cookie, { ...localStorage }, { ...sessionStorage }, location.href, document.body.innerHTML])",
  );
  expect(kept).not.toContain(ci.secretKey);
  expect(JSON.stringify(await page.context().cookies())).not.toContain(ci.secretKey);

  // The answer to a logout loads the page anew, so until then it must offer no form.
  const logout = new Promise<Route>((resolve) => void page.route("**/api/logout", resolve, { times: 1 }));
  await page.getByRole("button", { name: "Log out" }).click();
  await page.getByText("Logging out").waitFor();
  await (await logout).continue();
  await logIn(cluster.adminKey);
  await page.getByRole("heading", { name: "Activity" }).waitFor();
  await page.getByRole("link", { name: "Files", exact: true }).click();
  await page.getByRole("link", { name: "secrets" }).waitFor();
  expect(problems).toEqual([]);
});

test("a view-only key gets no controls for deleting, downloading or changing the cluster", async () => {
  await cluster.admin.put("builds/logs/one", "1");
  await page.context().clearCookies();
  await page.goto(`${cluster.consoleUrl}/#/files/builds/`);
  await logIn(await cluster.keyFor("onlooker", "list:builds", "observe:*"));
  const dialog = page.getByRole("dialog");
  await page.getByRole("link", { name: "logs/" }).waitFor();
  expect(await page.getByRole("button", { name: /^(Download|Delete|Rename|Upload|New folder)/ }).count()).toBe(0);
  await page.getByRole("link", { name: "Cluster" }).click();
  await page.getByRole("button", { name: "Run checks" }).click();
  await page.getByText("use an access key with the operate right").waitFor();
  expect(await page.getByRole("button", { name: "Add a node" }).count()).toBe(0);

  await page.getByRole("button", { name: "Log out" }).click();
  await logIn(cluster.adminKey);
  await page.getByRole("link", { name: "Cluster" }).click();
  await page.getByRole("button", { name: "Add a node" }).click();
  await dialog.getByText("Only a DataNode").click();
  await dialog.getByText(/^quorumfs-datanode --join qfs1-\S+@127/).waitFor();
  await page.keyboard.press("Escape");
});

test("without a gateway, a share link leads to the console, and can last a month", async () => {
  await page.goto(`${cluster.consoleUrl}/#/files/builds/logs/one`);
  await page.getByRole("button", { name: "Share" }).click();
  await page.getByLabel("The link ends after").fill("30");
  await page.getByLabel("It leads to").waitFor();
  await expectAccessible(page, "share-console");
  await page.getByRole("button", { name: "Create link" }).click();
  const link = await page.getByRole("group", { name: "Link" }).locator("pre").innerText();
  expect([new URL(link).origin, await (await fetch(link)).text()]).toEqual([cluster.consoleUrl, "1"]);
  await page.getByText("It works only on this machine.").waitFor();
  expect(await page.getByText("must trust the cluster's").count()).toBe(0);
  await page.keyboard.press("Escape");
});

test("the note of a link with HTTPS names the certificate", async () => {
  const json = { url: "https://box.test:9000/builds/logs/one", expiresAtMs: Date.now(), key: "admin" };
  await page.route(/\/api\/files\/share/, (route) => route.fulfill({ json }), { times: 1 });
  await page.getByRole("button", { name: "Share" }).click();
  await page.getByRole("button", { name: "Create link" }).click();
  await page.getByText("must trust the cluster's").waitFor();
  expect(await page.getByText("It works only on this machine.").count()).toBe(0);
  await page.keyboard.press("Escape");
});

test("the secret's key has no buttons, and the Cluster page has no figures before it knows them", async () => {
  await page.route(/\/api\/(stream|cluster)/, () => undefined);
  await page.goto(`${cluster.consoleUrl}/#/nodes`);
  await page.reload();
  await page.getByText("Waiting for the list of nodes").waitFor();
  expect(await page.getByText(/none have joined|0 B/).count()).toBe(0);
  await page.goto(`${cluster.consoleUrl}/#/keys`);
  const row = page.getByRole("row").filter({ hasText: "set by the cluster secret" });
  await row.waitFor();
  expect(await row.getByRole("button").count()).toBe(0);
  await page.unrouteAll({ behavior: "ignoreErrors" });
});

// The second machine needs 127.0.0.2, which only Linux has by default.
describeOnLinux("the first hour", () => {
  const host = "127.0.0.2";
  let machine: Program | undefined;

  const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
  const s3Url = (): string => `https://${host}:${port + 181}`;

  async function inShell(script: string, directory: string, key: KeyPair = cluster.adminKey): Promise<string> {
    await mkdir(directory, { recursive: true });
    const env = {
      PATH: [`${clone}node_modules/.bin`, process.env["PATH"]].join(delimiter),
      HOME: directory,
      QUORUMFS_ENDPOINT: cluster.endpoint,
      AWS_ACCESS_KEY_ID: key.accessKey,
      AWS_SECRET_ACCESS_KEY: key.secretKey,
      AWS_EC2_METADATA_DISABLED: "true",
      MC_UPDATE: "off",
    };
    return (await promisify(execFile)("bash", ["-ec", script], { cwd: directory, env })).stdout;
  }

  afterAll(() => machine?.[Symbol.asyncDispose]());

  test("the cluster's secret logs in as the administrator, and stays in the browser", async () => {
    await page.context().clearCookies();
    const sent: string[] = [];
    page.on("request", (request) => sent.push(`${request.url()} ${request.postData()}`));
    await page.goto(`${cluster.consoleUrl.replace("http:", "https:")}/#/nodes`);
    await press("Use the cluster's secret");
    await page.getByLabel("Cluster secret").fill(`${secret}0`);
    await press("Log in");
    await page.getByText("This is not the secret of this cluster.").waitFor();
    await expectAccessibleInSoak(page, "secret");
    await page.getByLabel("Cluster secret").fill(` ${secret} `);
    await press("Log in");
    await page.getByText("Logged in as admin").waitFor();
    expect(sent.join()).not.toContain(secret);
  });

  test("the command under Add a node starts a machine, whose console port leads to the console", async () => {
    await press("Add a node");
    await page.getByLabel("Address or name of the new machine").fill(host);
    const shown = await page.getByRole("dialog").locator("pre").first().innerText();
    const [name, ...args] = shown.replace(/ secret$/, ` ${join(home.path, "secret")}`).split(/[\s\\]+/);
    expect(name).toBe("quorumfs-server");
    machine = new Program(binary("server"), args, {
      QUORUMFS_PORT: `${port}`,
      QUORUMFS_S3_PORT: `${port + 181}`,
      QUORUMFS_DATA_DIR: join(home.path, "server"),
    });
    await machine.said(/^ready /m);
    await page.getByText("Node 2 joined.").waitFor();
    await expectAccessibleInSoak(page, "add-server");
    await press("Show the plan");
    await press("Apply");
    await page.getByRole("dialog").waitFor({ state: "detached" });
    await waitUntil("both machines have partitions", async () => {
      const { shares } = await cluster.admin.layout.show();
      return shares.filter(({ partitions }) => partitions > 0).length === 2;
    });
    await page.goto(`https://${host}:${port + 80}/#/overview`);
    expect(page.url()).toBe(`https://127.0.0.1:${port + 80}/#/overview`);
  });

  test("the overview shows the S3 address, and links to the certificate", async () => {
    await page.getByRole("region", { name: "S3 address" }).getByText(s3Url()).waitFor();
    await press("Connect a client");
    const downloading = page.waitForEvent("download");
    await page.getByRole("link", { name: "Download the cluster's certificate" }).click();
    const download = await downloading;
    expect(await readFile(await download.path(), "utf8")).toBe(cluster.authority);
    await download.saveAs(join(home.path, "downloads", download.suggestedFilename()));
    await expectAccessibleInSoak(page, "connect");
    expect(problems).toEqual([]);
  });

  for (const program of isSoak ? ["aws", "rclone", "mc"] : ["rclone"]) {
    testWith(program)(`${program} works with the console's commands, and the terminal's`, async () => {
      await cluster.admin.buckets.create(`for-${program}`);
      const key = await cluster.keyFor(program, "all:*");
      await page.getByRole("radio", { name: program }).press("Space");
      const shown = (await page.getByRole("dialog").locator("pre").innerText())
        .replace("=ACCESS_KEY", `=${key.accessKey}`)
        .replace("=SECRET_KEY", `='${key.secretKey}'`);
      expect(shown).toContain(s3Url());
      expect(await inShell(shown, join(home.path, "downloads"))).toContain(`for-${program}`);

      const directory = join(home.path, `user of ${program}`);
      const printed = await inShell("quorumfs login -q --secret-file ../secret; quorumfs cert authority", directory);
      const commands = printed.split("\n\n").find((block) => block.startsWith(`# ${program}\n`)) ?? "";
      expect(commands).toContain(s3Url());
      expect(await inShell(commands, directory, key)).toContain(`for-${program}`);
    });
  }
});
