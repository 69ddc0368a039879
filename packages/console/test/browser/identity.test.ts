/**
 * Logins with keys, with the cluster's secret and at a real provider on another site; the pages for policies, groups,
 * users and roles; and a new user's first steps.
 */
import { execFile } from "node:child_process";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import type { KeyPair } from "@quorumfs/core";
import { temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import { binary, buildOnce, buildTimeoutMs, clone, localPorts, Program, waitUntil } from "@quorumfs/test-support";
import { askJson } from "@quorumfs/test-support/console-requests";
import { describeOnLinux, testWith } from "@quorumfs/test-support/needs";
import { isSoak } from "@quorumfs/test-support/suite";
import type { Browser, Page, Route } from "playwright-core";
import { startSignOnCluster } from "../support/sign-on-cluster.js";
import {
  expectAccessible,
  expectAccessibleInSoak,
  expectAccessibleOnAllScreens,
  saveScreenshot,
  screens,
  useScreen,
} from "./accessibility.js";
import { chromiumTimeoutMs, launchChromium } from "./chromium.js";
import { openPage, type WatchedPage } from "./watched-page.js";

const secret = `qfs-secret-${"0123456789abcdef".repeat(4)}`;
/** The user's directory, with the file `secret`. */
let home: TemporaryDirectory;
let port: number;
let cluster: Awaited<ReturnType<typeof startSignOnCluster>>;
let browser: Browser;
/** Each test continues where the last one ended. */
let page: Page;
let problems: string[];
let visitor: WatchedPage;

beforeAll(async () => {
  buildOnce();
  home = await temporaryDirectory("quorumfs-home-");
  const secretFile = join(home.path, "secret");
  await writeFile(secretFile, `${secret}\n`, { mode: 0o600 });
  // The ports are laid out as those of quorumfs-server are.
  port = await localPorts(182);
  const flags = ["--port", `${port}`, "--console-port", `${port + 80}`, "--secret-file", secretFile];
  [cluster, browser] = await Promise.all([
    startSignOnCluster([...flags, "--console-login", "root-user"]),
    launchChromium(),
  ]);
  // The browser does not trust the cluster's CA.
  ({ page, problems } = await openPage(browser, { ignoreHTTPSErrors: true }));
  page.setDefaultTimeout(120_000);
  visitor = await openPage(browser, { ignoreHTTPSErrors: true });
}, buildTimeoutMs + chromiumTimeoutMs);

afterAll(async () => {
  await browser?.close();
  await cluster?.[Symbol.asyncDispose]();
  await home?.remove();
});

const press = (name: string, on = page) => on.getByRole("button", { name, exact: true }).click();
const field = (label: string) => page.getByLabel(label, { exact: true }).last();
const see = (text: string | RegExp, on = page) => on.getByText(text).first().waitFor();
const open = (view: string) => page.goto(`${cluster.consoleUrl}/#/${view}`);
/** Only the soak suite checks the accessibility of these further pages and dialogs. */
const look = isSoak ? expectAccessible : saveScreenshot;

async function submit(name: string): Promise<void> {
  const dialog = page.getByRole("dialog", {
    name: (await page.locator("dialog").getAttribute("aria-label")) ?? "",
  });
  await dialog.getByRole("button", { name, exact: true }).click();
  await dialog.waitFor({ state: "detached" });
}

async function logIn({ accessKey, secretKey }: KeyPair): Promise<void> {
  await field("User name").fill(accessKey);
  await field("Password").fill(secretKey);
  await page.getByRole("button", { name: "Log in" }).click();
}

test("over TLS, the page shows only what a key may see, explains what is hidden, and keeps no secret in the browser", async () => {
  await cluster.admin.buckets.create("builds");
  await cluster.admin.buckets.create("secrets");
  const ci = await cluster.keyFor("ci", "read,list:builds");
  await page.goto(`${cluster.consoleUrl.replace("http:", "https:")}/#/overview`);
  await logIn({ ...ci, secretKey: "another-secret" });
  await see("the password is wrong");
  await see("MINIO_ROOT_USER and MINIO_ROOT_PASSWORD");
  await see("Continue with company");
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
  await field("User name").waitFor();
  expect(problems).toEqual([]);
});

test("a view-only key gets no controls for deleting, downloading or changing the cluster", async () => {
  await cluster.admin.put("builds/logs/one", "1");
  await page.goto(`${cluster.consoleUrl.replace("http:", "https:")}/#/files/builds/`);
  await logIn(await cluster.keyFor("onlooker", "list:builds", "observe:*"));
  await page.getByRole("link", { name: "logs/" }).waitFor();
  expect(await page.getByRole("button", { name: /^(Download|Delete|Rename|Upload|New folder)/ }).count()).toBe(0);
  await page.getByRole("link", { name: "Cluster" }).click();
  await page.getByRole("button", { name: "Run checks" }).click();
  await page.getByText("use an access key with the operate right").waitFor();
  expect(await page.getByRole("button", { name: "Add a node" }).count()).toBe(0);
  await page.context().clearCookies();
});

test("while the provider is down, its button says so, and a key logs in", async () => {
  cluster.provider.setDown(true);
  try {
    await visitor.page.goto(cluster.site);
    await press("Continue with company", visitor.page);
    await see("The identity provider does not answer", visitor.page);
    await open("keys");
    await logIn(cluster.adminKey);
    await see("Create a key");
  } finally {
    cluster.provider.setDown(false);
  }
});

test("the administrator sees what was hidden, and the command that adds a DataNode", async () => {
  const dialog = page.getByRole("dialog");
  await open("overview");
  await page.getByRole("heading", { name: "Activity" }).waitFor();
  await open("files");
  await page.getByRole("link", { name: "secrets" }).waitFor();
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

describe("on a small screen", () => {
  beforeAll(() => useScreen(page, screens[1]));
  afterAll(() => useScreen(page, screens[0]));

  test("a person logs in over HTTPS, uploads to their folder, is in the audit log, and is logged out from there", async () => {
    cluster.provider.people.set("u1", { email: "u1@example.com", groups: ["/employees"] });
    const { page: guest } = visitor;
    // The provider's pages ask for a font from the internet.
    await guest.route(
      ({ hostname }) => !["localhost", "127.0.0.1"].includes(hostname),
      (route) => route.abort(),
    );
    await press("Continue with company", guest);
    await guest.getByText("Cancel").click();
    await see(/login at the identity provider has failed: End-User aborted/, guest);

    await press("Continue with company", guest);
    await guest.locator("[name=login]").fill("u1");
    await guest.locator("[name=password]").fill("any");
    await press("Sign-in", guest);
    await press("Continue", guest);
    await see("Logged in as u1@example.com", guest);
    expect(guest.url()).toBe(`${cluster.site}/#/files/home/u1/`);
    await guest
      .locator("input[type=file]")
      .first()
      .setInputFiles({ name: "notes.txt", mimeType: "text/plain", buffer: Buffer.from("mine") });
    await guest.getByRole("link", { name: "notes.txt" }).first().waitFor();
    await look(guest, "own-folder");

    const condition = async () => {
      for await (const entry of cluster.admin.audit.entries({ prefix: "u1/notes.txt" }))
        if (entry.operation === "put") return true;
      return false;
    };
    await waitUntil("the log has the upload", condition);
    await open("audit/home");
    const revoke = page
      .locator("tr", { hasText: "u1/notes.txt" })
      .getByLabel("Revoke the session of u1@example.com")
      .first();
    await revoke.waitFor();
    await look(page, "audit-person");
    await revoke.click();
    await look(page, "revoke");
    await submit("Revoke");
    await see("Continue with company", guest);
  });

  test("an operator creates a policy, a group and a user, and sees which statement decides", async () => {
    const statement = { Sid: "Read", Effect: "Allow", Action: "s3:GetObject", Resource: "arn:aws:s3:::home/*" };
    const Condition = { IpAddress: { "aws:SourceIp": "10.0.0.0/8" } };
    await open("keys/policies");
    await press("Create a policy");
    await field("Name").fill("office");
    await field("Policy").fill(JSON.stringify({ Statement: [{ ...statement, Action: "s3:GetObjekt" }] }, undefined, 2));
    await press("Create policy");
    await see("Statement[0].Action");
    await expectAccessible(page, "policy-create");
    await field("Policy").fill(JSON.stringify({ Statement: [{ ...statement, Condition }] }));
    await submit("Create policy");
    await page.getByLabel("Edit office").waitFor();

    await open("keys/groups");
    await press("Create a group");
    await field("Name").fill("readers");
    await field("office").check();
    await submit("Create group");
    await see("policy office");
    await look(page, "groups");

    await open("keys");
    await press("Create a key");
    await field("Name").fill("reader");
    await field("readers").check();
    await look(page, "user-create");
    await submit("Create key");
    await submit("Done");
    await press("Create a service account");
    await field("Name").fill("reader-job");
    await field("User").fill("reader");
    await submit("Create service account");
    await submit("Done");
    await see("those of reader");

    await open("keys/check");
    await field("Who").fill("reader-job");
    await field("File or bucket").fill("home/a");
    await press("Check");
    await see("No: no rule and no policy allows it.");
    await field("Context").fill("aws:SourceIp=10.1.2.3");
    await press("Check");
    await see("Yes: allowed by statement 1 (Read) of policy office.");
    await look(page, "check");
    expect(problems).toEqual([]);
  });

  test("a user with a password and a ready-made policy creates a service account, and changes the password", async () => {
    await cluster.admin.keys.create("root", {
      allow: ["operate:*"],
      pair: { accessKey: "chief", secretKey: "a password" },
    });
    await open("keys");
    await press("Create a user");
    await field("Name").fill("anna");
    await field("Password").fill("first password");
    await field("readwrite").check();
    await field("readers").check();
    await look(page, "password-user");
    await submit("Create user");
    await page.getByRole("rowheader", { name: "chief key root" }).waitFor();
    await expectAccessible(page, "users");

    const { page: guest, problems: ofUser } = visitor;
    // Those of the provider's pages do not count.
    ofUser.length = 0;
    await guest.goto(cluster.site);
    await guest.getByLabel("User name").fill("anna");
    await guest.getByLabel("Password", { exact: true }).fill("first password");
    await press("Log in", guest);
    await see("Logged in as anna", guest);
    await guest.getByRole("link", { name: "My account" }).click();
    await press("Create a service account", guest);
    await guest.getByLabel("Name").fill("notebook");
    await press("Create service account", guest);
    await press("Done", guest);
    await guest.getByLabel("Delete notebook").waitFor();
    await look(guest, "account");
    await press("Change password", guest);
    await guest.getByLabel("Current password").fill("first password");
    for (const input of await guest.getByLabel("New password").all()) await input.fill("second password");
    await press("Change and log out", guest);
    await guest.getByLabel("User name").waitFor();
    const pair = { accessKey: "anna", secretKey: "second password" };
    expect((await askJson(cluster.consoleUrl, "/api/login", "POST", pair)).status).toBe(204);
    expect(ofUser).toEqual([]);
  });

  test("disables and enables a group", async () => {
    const mayWrite = async () =>
      (await cluster.admin.access.check({ who: "anna", action: "PutObject", resource: "home/a" })).allowed;
    await open("keys/groups");
    await press("Disable readers");
    await submit("Disable");
    await page.getByLabel("Enable readers").waitFor();
    expect(await mayWrite()).toBe(false);
    await press("Enable readers");
    await page.getByLabel("Disable readers").waitFor();
    expect(await mayWrite()).toBe(true);
  });

  test("editing a role keeps what was not changed, and its client secret", async () => {
    const trustOf = async () => (await cluster.admin.keys.export()).find(({ name }) => name === "company")?.trust;
    const before = await trustOf();
    await open("keys/roles");
    await see("group staff for /employees");
    await look(page, "roles");
    await press("Edit company");
    await field("Scopes").fill("email groups");
    await look(page, "role-edit");
    await submit("Save");
    expect(await trustOf()).toEqual({ ...before, scopes: ["email", "groups"] });
  });

  test("a bucket's page edits its policy, and shows who can reach it", async () => {
    await open("buckets/home");
    await see("list, purge, bypass in ${jwt:sub}/*");
    await press("Policy");
    const Statement = {
      Effect: "Allow",
      Principal: "*",
      Action: "s3:GetObject",
      Resource: "arn:aws:s3:::home/*/public/*",
    };
    await field("Policy").fill(JSON.stringify({ Statement }));
    await submit("Save");
    await see("This bucket is public.");
    await see("Everybody with restrictions");
    await look(page, "bucket-reach");
    expect(problems).toEqual([]);
  });
});

// The second machine needs 127.0.0.2, which only Linux has by default.
describeOnLinux("the first hour", () => {
  const host = "127.0.0.2";
  let machine: Program | undefined;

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
