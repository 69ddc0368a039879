/** The forms save what the user has changed, and nothing else, whoever has made the things that they edit. */
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, afterEach, beforeAll, expect, jest, test } from "@jest/globals";
import { formatLogin, type QuorumFs } from "@quorumfs/client";
import type { KeyPair } from "@quorumfs/core";
import { buildTimeoutMs, type Cluster, startCluster } from "@quorumfs/test-support";
import { runAsUser } from "@quorumfs/test-support/cli";
import { describeWith } from "@quorumfs/test-support/needs";
import type { Browser, Page } from "playwright-core";
import { saveScreenshot } from "./accessibility.js";
import { chromiumTimeoutMs, launchChromium } from "./chromium.js";
import { unusualSettings } from "./unusual-settings.js";
import { openPage } from "./watched-page.js";

jest.setTimeout(240_000);

const longName = "n".repeat(64);
let cluster: Cluster<"machine">;
let root: KeyPair;
let admin: QuorumFs;
let url: string;
let browser: Browser;
let page: Page;
let problems: string[];

const at = (name: string) => join(cluster.directory, name);
const dialog = () => page.locator("dialog");
const button = (name: string) => page.getByRole("button", { name, exact: true }).last();
const press = (name: string) => button(name).dispatchEvent("click");
const see = (text: string | RegExp, within = page.locator("body")) => within.getByText(text).first().waitFor();
const open = (view: string) => page.goto(`${url}/#/${view}`);
const settingsOf = async (bucket: string) => (await admin.buckets.settings(bucket)).settings;
const keyNamed = async (name: string) => (await admin.keys.list()).find((key) => key.name === name);

async function submit(name = "Save"): Promise<void> {
  await press(name);
  await dialog().waitFor({ state: "detached" });
}

async function logIn({ accessKey, secretKey }: KeyPair): Promise<void> {
  await page.context().clearCookies();
  await page.goto(url);
  await page.locator("#access-key").fill(accessKey);
  await page.locator("#secret-key").fill(secretKey);
  await page.keyboard.press("Enter");
  await page.locator(".health").waitFor();
}

/** Runs lines of `quorumfs` and `mc`. */
async function run(script: string): Promise<void> {
  const MC_HOST_s = cluster.s3Url.replace("//", `//${root.accessKey}:${root.secretKey}@`);
  const env = { PATH: process.env["PATH"], HOME: cluster.directory, MC_UPDATE: "off", MC_HOST_s };
  for (const line of script.trim().split(/\s*\n\s*/)) {
    const [program, ...args] = line.split(" ").map((word) => (word.startsWith("./") ? at(word) : word));
    if (program === "mc") await promisify(execFile)("mc", args, { env });
    else {
      const { code, stderr } = await runAsUser(cluster.directory, args, { QUORUMFS_LOGIN: at("login.json") });
      if (code !== 0) throw new Error(`${line}: ${stderr}`);
    }
  }
}

describeWith("mc")("on things that mc and the command line have set", () => {
  beforeAll(async () => {
    [cluster, browser] = await Promise.all([startCluster({ kind: "machine" }), launchChromium()]);
    const login = await cluster.login();
    root = login.key;
    admin = await cluster.client(login, { timeoutMs: 60_000 });
    url = `http://127.0.0.1:${Number(cluster.endpoints[0].split(":")[1]) + 80}`;
    const read = { Effect: "Allow", Action: "s3:GetObject", Resource: "arn:aws:s3:::site/linked/*" };
    const Condition = { StringLike: { "aws:Referer": "https://example.com/*" } };
    writeFileSync(at("login.json"), formatLogin(login), { mode: 0o600 });
    writeFileSync(at("read.json"), JSON.stringify({ Version: "2012-10-17", Statement: [read] }));
    writeFileSync(at("site.json"), JSON.stringify({ Statement: [{ ...read, Principal: "*", Condition }] }));
    await admin.notificationTargets.add("indexer");
    await run(`
      quorumfs bucket create site --versioning on --quota 1234567891
      quorumfs bucket set site --policy ./site.json --tag team= --website
      quorumfs bucket audit site writes
      quorumfs lifecycle add site/old/ --expire 2099-01-01 --tag kind=log
      quorumfs notify add site/in indexer --event put
      mc anonymous set download s/site/press/
      mc anonymous set upload s/site/inbox/
      mc cp --attr Owner=anna --tags a=b ./read.json s/site/a
      mc mb s/drop
      mc anonymous set upload s/drop
      quorumfs bucket create odd
      quorumfs policy set reading ./read.json
      quorumfs group set staff --allow read:later/team --allow list:later/pre* --policy reading
      quorumfs key create job --allow read,list:site --allow observe,operate:* --limit ./read.json --expires 9d
      quorumfs key create ${longName} --group staff
      quorumfs role create ci --issuer https://127.0.0.1:1 --audience app --subject a* --map x=staff --allow list:*
      quorumfs jobs rate 100000000
      mc admin user add s clerk clerk-password
      mc admin user svcacct add s clerk --access-key laptop --secret-key laptop-secret --policy ./read.json
    `);
    await admin.buckets.setStore("odd", { afterMs: 90_000 });
    await admin.buckets.setSettings("odd", unusualSettings("odd"));
    ({ page, problems } = await openPage(browser));
    page.setDefaultTimeout(45_000);
    await logIn(root);
  }, buildTimeoutMs + chromiumTimeoutMs);

  afterAll(async () => {
    await browser?.close();
    await cluster?.close();
  });

  afterEach(() => expect(problems.splice(0)).toEqual([]));

  test("every form that is saved as it opens sends nothing, and all stays as it was", async () => {
    const stored = async () =>
      [
        await admin.buckets.list(),
        await Promise.all(["site", "drop", "odd"].map(settingsOf)),
        (await admin.stat("site/a")).file,
        (await admin.keys.export()).filter(({ name }) => !name.startsWith("gateway")),
        await admin.access.groups(),
        await admin.access.policies(),
        (await admin.jobs.list()).rate,
      ].map((part) => JSON.stringify(part, (name, value) => (name === "snapshots" ? undefined : value)));
    const before = await stored();
    const changes: string[] = [];
    page.on("request", (request) => {
      if (request.method() !== "GET" && !/-(plan|preview)\?/.test(request.url())) changes.push(request.url());
    });
    // Versioning has no form. It asks whether to turn it on or off, as Object Lock does at first.
    const name = /^(Change (?!Versioning)|Edit |Policy$|Public access|Schedule)/;
    const counts = {};
    for (const [view, last] of Object.entries({
      "buckets/odd": "Edit notification rule 1",
      "files/site/a": "Edit metadata and tags",
      "buckets/site": "Edit lifecycle rule 1",
      keys: "Edit laptop",
      "buckets/drop": "Public access",
      "keys/roles": "Edit ci",
      "keys/groups": "Edit staff",
      "keys/policies": "Edit reading",
      nodes: "Change the rate",
    })) {
      await open(view);
      await button(last).waitFor();
      const editors = await page.locator("main").getByRole("button", { name }).all();
      counts[view] = editors.length;
      for (const editor of editors) {
        await editor.dispatchEvent("click");
        await dialog().waitFor();
        await submit((await button("Turn on for good").count()) > 0 ? "Cancel" : "Save");
      }
    }
    expect(counts).toMatchObject({ "buckets/odd": 17, "buckets/site": 16, keys: 4, "keys/policies": 6 });
    // This request is a POST, but only reads.
    expect(changes.filter((url) => !url.endsWith("/null-versions"))).toEqual([]);
    expect(await stored()).toEqual(before);
  });

  test("a rule keeps what its form does not show, or would write in another way", async () => {
    const before = await settingsOf("odd");
    await open("buckets/odd");
    await press("Edit CORS rule 1");
    await dialog().getByLabel("POST").check();
    await submit();
    expect(await settingsOf("odd")).toEqual({
      ...before,
      cors: [{ ...before.cors[0], methods: ["GET", "PUT", "POST"] }],
    });
    await open("buckets/site");
    await see("Delete files from");
    await press("Edit lifecycle rule 1");
    expect(await page.getByLabel("Delete files after").getAttribute("placeholder")).toMatch(/^from .*209[89]/);
    await saveScreenshot(page, "lifecycle-date");
    await submit("Cancel");
  });

  test("Public access shows what it cannot edit, and closes one folder without touching the others", async () => {
    const statements = async () => JSON.parse((await settingsOf("site")).policy).Statement;
    const others = (await statements()).filter((one) => !JSON.stringify(one).includes("press/"));
    await press("Public access");
    await see("write and delete", dialog().getByRole("group", { name: "In inbox/" }));
    await see("This form cannot edit", dialog().getByRole("group", { name: "In linked/" }));
    await saveScreenshot(page, "public-access");
    await dialog()
      .getByRole("group", { name: /^Without a key/ })
      .getByLabel("do nothing")
      .press("Space");
    await submit();
    expect(await statements()).toEqual(others);
    await press("Public access");
    await press("Edit as JSON");
    await page.getByRole("dialog", { name: "Bucket policy" }).waitFor();
    await submit("Cancel");
    await press("Public access");
    await page.getByLabel("Close all public access").check();
    await submit();
    expect(await settingsOf("site")).not.toHaveProperty("policy");
  });

  test.each([
    [
      "keys",
      "job",
      "quorumfs key set job --allow read:site",
      "read in site",
      () => page.getByLabel("write", { exact: true }).check(),
    ],
    [
      "keys/roles",
      "ci",
      "quorumfs role set ci --subject other",
      '"other"',
      () => page.getByLabel("Subjects").fill("b"),
    ],
    ["keys/groups", "staff", "quorumfs group set staff --allow read:site", "read in site", () => undefined],
    [
      "keys/policies",
      "reading",
      "quorumfs policy set reading ./all.json",
      '"s3:*"',
      () => page.getByLabel("Policy", { exact: true }).fill("{}"),
    ],
  ])("a stale form under %s is refused, and shows the current state", async (view, name, line, shown, edit) => {
    writeFileSync(at("all.json"), JSON.stringify({ Statement: { Effect: "Allow", Action: "s3:*", Resource: "*" } }));
    await open(view);
    await press(`Edit ${name}`);
    await run(line);
    await edit();
    await press("Save");
    await see("Somebody else has changed this meanwhile");
    await see(shown, page.getByRole("region", { name: "As it is now" }));
    await saveScreenshot(page, `stale-${name}`);
    await submit("Cancel");
  });

  test("choosing every bucket does not widen a rule for a folder", async () => {
    await open("keys");
    await press("Edit job");
    await page.getByLabel("Folder or file").fill("team");
    await page.getByLabel("Bucket", { exact: true }).selectOption("every bucket");
    await press("Save");
    await see("rule for every bucket cannot name a folder");
    await submit("Cancel");
    expect((await keyNamed("job")).allow).toEqual(["read:site"]);
  });

  test("a long name does not push the buttons out of the table", async () => {
    await see(longName);
    expect(await page.locator(".scroll").evaluate((table) => table.scrollWidth - table.clientWidth)).toBe(0);
  });

  test("a double click on Disable disables, and Back closes a dialog", async () => {
    await button("Disable clerk").click();
    await button("Enable clerk").waitFor();
    const changes = [];
    page.on("request", (request) => request.method() !== "GET" && changes.push(request.url()));
    // The second click of a double click, after the table has been drawn again.
    await button("Enable clerk").hover();
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    await see("its user is disabled");
    await saveScreenshot(page, "keys-refused");
    await press("Delete clerk");
    await dialog().waitFor();
    await page.goBack();
    await dialog().waitFor({ state: "detached" });
    expect([changes, (await keyNamed("clerk")).enabled]).toEqual([[], false]);
  });

  test("a path with a leading slash or a trailing space is refused, and so is a rename to the same path", async () => {
    const problemOf = async (label: string, text: string) => {
      await page.getByLabel(label).fill(text);
      return page.getByLabel(label).evaluate((input) => input.validationMessage);
    };
    await open("buckets/site");
    await press("Public access");
    await dialog().getByLabel("read", { exact: true }).press("Space");
    expect(await problemOf("Folder or file", "/pub")).toContain("slash");
    await submit("Cancel");
    await open("files/site/a");
    await press("Rename");
    expect(await problemOf("New path", "/")).toContain("slash");
    expect(await problemOf("New path", "b ")).toContain("space");
    expect(await problemOf("New path", "a")).toContain("its path already");
    expect(await problemOf("New path", "b")).toBe("");
    await submit("Cancel");
  });

  test("a job takes its inputs once, and a form's fields are locked until its request is answered", async () => {
    await admin.buckets.create("moving");
    await Promise.all(Array.from({ length: 251 }, (_, index) => admin.put(`moving/old/${index}`, "")));
    let answering = Promise.withResolvers();
    await page.route(/api\/(files\/move|snapshots\?)/, async (route) => {
      if (route.request().method() === "POST") await answering.promise;
      await route.continue();
    });
    await open("files/moving/");
    await press("Rename old/");
    const path = page.getByLabel("New path");
    await path.fill("new");
    await see("This moves 251 files");
    await path.press("Enter");
    await button("Stop").waitFor();
    await page.keyboard.type("er");
    expect(await path.isDisabled()).toBe(true);
    await saveScreenshot(page, "rename-running");
    answering.resolve();
    await see("Renamed 251 files");
    expect(await Array.fromAsync(admin.list("moving", { delimiter: "/" }))).toMatchObject([{ path: "new/" }]);

    answering = Promise.withResolvers();
    await open("buckets/moving");
    await press("Take a snapshot");
    const name = dialog().getByLabel("Name");
    await name.fill("Not Valid");
    await name.press("Enter");
    expect(await name.isDisabled()).toBe(true);
    answering.resolve();
    await dialog().getByRole("alert").waitFor();
    await dialog().locator("input:focus").waitFor();
    await saveScreenshot(page, "form-refused");
    await submit("Cancel");
    await page.unrouteAll();
  });

  test("while versioning is suspended, it names the version that a change would remove, and asks", async () => {
    await admin.buckets.create("paused");
    await admin.put("paused/a", "old");
    await admin.buckets.setSettings("paused", { versioning: "enabled" });
    for (const content of ["the second", "the third one"]) await admin.put("paused/a", content);
    await admin.buckets.setSettings("paused", { versioning: "suspended" });
    const question = page.getByRole("dialog", { name: "Remove versions for good?" });
    const sizes = async () => (await Array.fromAsync(admin.versions("paused"))).map(({ size }) => size);
    const decline = async () => {
      await see("You would lose 1 version (3 B)", question);
      await question.getByRole("button", { name: "Cancel" }).dispatchEvent("click");
      await page.waitForFunction(() => !document.querySelector("dialog"));
    };
    await open("files/paused/");
    const [chooser] = await Promise.all([page.waitForEvent("filechooser"), button("Upload files").click()]);
    await chooser.setFiles({ name: "a", mimeType: "text/plain", buffer: Buffer.from("x") });
    await decline();
    await open("files/paused/a");
    await see("version without an id");
    await button("Edit metadata and tags").click();
    await see("Versioning is suspended, so saving changes this version itself. Its old metadata is not kept.");
    await button("Cancel").click();
    await page.waitForFunction(() => !document.querySelector("dialog"));
    await page.getByRole("button", { name: /^Restore version \d/ }).dispatchEvent("click");
    await press("Restore");
    await decline();
    await press("Rename");
    await page.getByLabel("New path").fill("b");
    await see("This moves 1 file");
    await page.keyboard.press("Enter");
    await decline();
    expect(await sizes()).toEqual([13, 10, 3]);
    await press("Delete");
    await see("This deletes 1 file for everyone. Only versions that were written while versioning was on stay.");
    await saveScreenshot(page, "delete-suspended");
    await button("Delete").click();
    await question.waitFor();
    await saveScreenshot(page, "version-loss");
    await press("Remove and continue");
    await see("Deleted 1 file");
    expect(await sizes()).toEqual([0, 13, 10]);
  });

  test("a user has no button to rotate it, and root's link does not advise a rotation", async () => {
    await open("keys");
    await button("Rotate job").waitFor();
    expect(await button("Rotate clerk").count()).toBe(0);
    await open("files/site/a");
    await press("Share");
    await press("Create link");
    await see("It also ends when that key's secret or password changes.");
    await button("Done").click();
  });

  test("a user who may only read sees a bucket's page, and what is hidden from it", async () => {
    await run(`
      mc admin user add s reader reader-password
      mc admin policy attach s readonly --user reader
    `);
    await logIn({ accessKey: "reader", secretKey: "reader-password" });
    await open("buckets/site");
    await see("Your access key may not see this bucket's");
    await see("Quorums");
    await saveScreenshot(page, "bucket-reader");
    expect(await page.getByRole("alert").count()).toBe(0);
  });
});
