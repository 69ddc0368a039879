/**
 * Runs a cluster from the console: keys, buckets, file history, share links and the audit log. CI tests each feature
 * once, on the small screen. The soak suite tests them on the large one by keyboard, also with limited keys, and checks
 * that each page is accessible.
 */
import { readFile } from "node:fs/promises";
import { afterAll, afterEach, beforeAll, describe, expect, jest, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import type { KeyPair } from "@quorumfs/core";
import { buildOnce, buildTimeoutMs, type Cluster, startCluster, waitUntil } from "@quorumfs/test-support";
import { ask } from "@quorumfs/test-support/console-requests";
import { isSoak, soakTest } from "@quorumfs/test-support/suite";
import type { Browser, Locator, Page } from "playwright-core";
import {
  chooseByKeyboard,
  expectAccessible,
  pressByKeyboard,
  saveScreenshot,
  screens,
  useScreen,
} from "./accessibility.js";
import { chromiumTimeoutMs, launchChromium } from "./chromium.js";
import { openPage } from "./watched-page.js";

jest.setTimeout(isSoak ? 600_000 : 180_000);

let browser: Browser;
let cluster: Cluster<"secure">;
let admin: QuorumFs;
let page: Page;
let problems: string[];

beforeAll(async () => {
  buildOnce();
  [cluster, browser] = await Promise.all([
    startCluster({ kind: "secure", nodes: 1, console: true, disks: ["disk-a", "disk-b"] }),
    launchChromium(),
  ]);
  ({ admin } = cluster);
  await admin.keys.set("admin", { allow: ["all,bypass,observe,operate:*"] });
  await cluster.startGateway();
  await admin.notificationTargets.add("indexer");
  ({ page, problems } = await openPage(browser));
  page.setDefaultTimeout(45_000);
}, buildTimeoutMs + chromiumTimeoutMs);

afterAll(async () => {
  await browser?.close();
  await cluster?.[Symbol.asyncDispose]();
});

afterEach(() => expect(problems.splice(0)).toEqual([]));

const dialog = (): Locator => page.locator("dialog");
const panel = (name: string): Locator => page.locator(`section[aria-label="${name}"]`);
const row = (text: string): Locator => page.locator("tbody tr", { hasText: text });
const see = (text: string | RegExp, within = page.locator("body")) => within.getByText(text).first().waitFor();
const activate = (control: Locator) =>
  isSoak ? pressByKeyboard(control) : control.and(page.locator(":not(:disabled)")).dispatchEvent("click");
const press = (name: string, within = page.locator("main")) =>
  activate(within.getByRole("button", { name, exact: true }));
const follow = (name: string, within = page.locator("main")) =>
  activate(within.getByRole("link", { name, exact: true }));
const field = (label: string): Locator => page.getByLabel(label, { exact: true }).last();
const choose = (name: string) => (isSoak ? chooseByKeyboard(field(name)) : field(name).press("Space"));
const textOf = (name: string) => dialog().locator(`[aria-label="${name}"] pre`).innerText();
const contentOf = async (name: string) => Buffer.from((await admin.get(name)).content).toString();

async function open(view: string, url = cluster.consoleUrl): Promise<void> {
  await page.goto(`${url}/#/${view}`);
  // A failed test may have left a dialog open.
  await page.evaluate("document.querySelector('dialog')?.close()");
}

async function submit(name: string): Promise<void> {
  const title = await dialog().getAttribute("aria-label");
  await press(name, dialog());
  await page.locator(`dialog[aria-label="${title}"]`).waitFor({ state: "detached" });
}

/** Presses a key on a row of a folder. Tab stops at one row only, and the arrow keys lead to the others. */
async function pressOnRow(entry: string, key: "Space" | "Enter"): Promise<void> {
  const link = page.locator(".files").getByRole("link", { name: entry, exact: true });
  if (!isSoak) return link.press(key);
  await link.waitFor();
  // A refresh may replace the row. Unlike `evaluate`, this finds the link and reads it in one step.
  const index = await link.evaluateAll(([element]) => element.closest("tr").sectionRowIndex);
  await pressByKeyboard(page.locator(".files .name a[tabindex='0']"), "Home");
  for (let above = 0; above < index; above += 1) await page.keyboard.press("ArrowDown");
  await page.keyboard.press(key);
}

/** Selects a row of a folder, and presses a button of the selection. */
async function command(name: string, entry: string): Promise<void> {
  await pressOnRow(entry, "Space");
  await press(name, page.locator(".selection"));
}

async function logIn({ accessKey, secretKey }: KeyPair): Promise<void> {
  await page.context().clearCookies();
  await page.goto(cluster.consoleUrl);
  await field("Access key").fill(accessKey);
  await field("Secret key").fill(secretKey);
  await waitUntil("the key is logged in", async () => {
    // On a busy machine, the console may give up connecting to the cluster.
    const [answer] = await Promise.all([page.waitForResponse("**/api/login"), page.keyboard.press("Enter")]);
    return answer.ok();
  });
  await page.locator(".health").waitFor();
}

async function look(name: string): Promise<void> {
  if (!isSoak) return saveScreenshot(page, name);
  await page.evaluate("document.querySelectorAll('.toast').forEach((toast) => toast.remove())");
  // Later tests build on this one, so findings are collected and reported after the test.
  await expectAccessible(page, name).catch((error) => problems.push(error.message));
}

/** @returns the status of a request to a share link, and its text */
async function fetchLink(link: string, options = {}): Promise<string> {
  const { origin, pathname, search } = new URL(link);
  const { status, text } = await ask(origin, pathname + search, { ca: cluster.authority, ...options });
  return status === 200 ? `200 ${text}` : String(status);
}

const [desktop, phone] = screens;
const screen = isSoak ? desktop : phone;

describe(`on a screen of ${screen.width} px`, () => {
  const bucket = "reports";
  const keyName = "auditor";
  const longName = "2026/quarterly-figures-for-the-board-with-appendices-and-notes-final.csv";
  const settings = async () => (await admin.buckets.settings(bucket)).settings;
  const keyInfo = async () => (await admin.keys.list()).find(({ name }) => name === keyName);
  const scratch = `${bucket}-scratch`;
  let key: KeyPair;
  let link: string;

  beforeAll(async () => {
    await useScreen(page, screen);
    await logIn(cluster.adminKey);
  });

  test("says who is logged in, and shows the disks, the SuperNode and the gateway", async () => {
    await open("nodes");
    // On a busy machine, the headline is about slow nodes instead.
    await see(/^Ready: 2 DataNodes, 1 SuperNode, 1 gateway\.$| is slow| is missing heartbeats/);
    await see("leads", panel("SuperNodes"));
    await see(/^https:/, panel("S3 gateways"));
    await see("2 disks");
    // Fails if another element covers the headline.
    if (isSoak) await page.locator(".health-text").hover({ trial: true });
    await look("cluster");
    await follow("Machine rack-1");
    await see(/disk-b$/, panel("Disks"));
    await look("machine");
    if (screen.width < 760) await press("More", page.locator("nav"));
    await see("Logged in as admin");
    await look("navigation");
    await follow("Audit log", page.locator("nav"));
    await see(/^No bucket is audited|audit mode changed/);
    await look("audit-empty");
  });

  test("creates a bucket, and changes its settings on its page", async () => {
    await open("buckets");
    await press("Create a bucket");
    await field("Name").fill(bucket);
    await look("bucket-create");
    await submit("Create bucket");
    await follow(bucket);
    await see("There are no files yet.");
    await look("bucket-empty");
    await press("Change Versioning");
    await submit("Turn on");
    await see("On. Overwritten");
    await press("Change Quota");
    await field("Limit").fill("1.5");
    await submit("Save");
    await see("of 1.5 GiB");
    await press("Change Audit log");
    await choose("changes");
    await submit("Save");
    await press("Add a CORS rule");
    await field("Origins").fill("https://app.example.com/");
    await look("bucket-cors");
    await submit("Save");
    await see("https://app.example.com", panel("CORS"));
    await press("Add a notification rule");
    await choose("deletes");
    await submit("Save");
    await see("Writes go to indexer");
    expect(await settings()).toMatchObject({
      versioning: "enabled",
      quotaBytes: 1.5 * 2 ** 30,
      cors: [{ origins: ["https://app.example.com"] }],
      notifications: [{ target: "indexer", events: ["s3:ObjectCreated:*"] }],
    });
  });

  test("sets a website, tags, the leading slash and a public access block, and removes the block", async () => {
    await press("Change Website");
    await choose("public files");
    await field("Error document").fill("404.html");
    await look("bucket-website");
    await submit("Save");
    await press("Change Tags");
    await press("Add a tag", dialog());
    await field("Key 2").fill("team");
    await field("Value 2").fill("web");
    await submit("Save");
    await press("Change Leading slash");
    await field("Setting").selectOption({ index: 1 });
    await submit("Save");
    for (const expected of [expect.objectContaining({ blockPublicPolicy: true }), undefined]) {
      await press("Change Public block");
      await choose("This bucket has a block");
      await submit("Save");
      expect((await settings()).publicAccessBlock).toEqual(expected);
    }
    await see("404.html for errors");
    await look("bucket-settings");
    expect(await settings()).toMatchObject({
      website: { index: "index.html", error: "404.html" },
      tags: { team: "web" },
      leadingSlash: "drop",
    });
  });

  test("does not overwrite a setting that somebody else has changed", async () => {
    await press("Remove CORS rule 1");
    await admin.buckets.setSettings(bucket, { tags: { team: "finance" } });
    await press("Remove", dialog());
    await see("Somebody else has changed this meanwhile");
    await submit("Cancel");
    expect((await settings()).cors).toHaveLength(1);
  });

  test("shows sizes, previews a lifecycle rule, and makes a prefix public", async () => {
    for (const text of ["first", "second", "third"]) await admin.put(`${bucket}/2026/plan.txt`, text);
    await admin.put(`${bucket}/${longName}`, "x".repeat(3000));
    await admin.put(`${bucket}/press/logo.svg`, "<svg/>");
    await admin.put(`${bucket}/notes.txt`, "notes");
    await waitUntil("the files are counted", async () => (await admin.buckets.usage(bucket)).at(-1)?.files === 4);
    await page.reload();
    await press("2026/", panel("Largest folders"));
    await see("in 2026/");
    await press("Up");
    await press("Add a lifecycle rule");
    await field("Older versions to keep per file").fill("1");
    await see("Applied now, it would remove 1 older version (5 B).");
    await choose("Pause this rule");
    await see("2026/plan.txt", dialog());
    await look("bucket-lifecycle");
    await submit("Save");
    await see("Remove older versions except the newest 1");
    await press("Public access");
    await choose("read");
    // Neither a name that was left out nor one click opens the whole bucket.
    const isValid = () =>
      dialog()
        .locator("form")
        .evaluate((form) => form.checkValidity());
    for (const name of ["", " ", "*", "/"]) {
      await field("Folder or file").fill(name);
      expect(await isValid()).toBe(false);
    }
    await choose("the whole bucket");
    expect(await isValid()).toBe(false);
    await choose("Make every file in this bucket public");
    expect(await isValid()).toBe(true);
    await choose("a part of the bucket");
    await field("Folder or file").fill("press/");
    await look("bucket-public");
    await submit("Save");
    await see("read in press/*", panel("Access"));
    await press("Public access");
    await press("Add a folder", dialog());
    await choose("read");
    await field("Folder or file").fill("logos/");
    await submit("Save");
    await see("in logos/*", panel("Access"));
    expect((await settings()).policy).toContain("/press/*");
    await press("Public access");
    await dialog().getByRole("button", { name: "Remove" }).first().click();
    await submit("Save");
    expect(JSON.parse((await settings()).policy).Statement.flatMap(({ Resource }) => Resource)).toHaveLength(1);
    expect((await settings()).lifecycle).toEqual([{ id: "rule-1", keepOlder: 1, disabled: true }]);
    await follow("Buckets");
    await see("public", row(bucket));
    expect(await row(bucket).locator(".number").allTextContents()).toEqual(["2.95 KiB of 1.5 GiB", "4", "Browse"]);
    await look("buckets");
  });

  test("shows the lag of a replication", async () => {
    await admin.buckets.reportReplication(bucket, {
      prefix: "",
      target: "s3://copy/",
      lagMs: 2000,
      pending: 0,
      failing: 0,
    });
    await open(`buckets/${bucket}`);
    await see(/s behind$/, panel("Replication"));
    await see("s3://copy/", panel("Replication"));
    await look("bucket");
  });

  test("edits a file's metadata and tags, and downloads and restores an older version", async () => {
    const name = `${bucket}/2026/plan.txt`;
    await open(`files/${name}`);
    await press("Edit metadata and tags");
    for (const [noun, text, value] of [
      ["field", "owner", "finance"],
      ["tag", "stage", "a & b"],
    ]) {
      await press(`Add ${noun}`, dialog());
      await field("Name").fill(text);
      await field("Value").fill(value);
    }
    await look("file-metadata");
    await submit("Save");
    await see("stage: a & b");
    expect((await admin.stat(name)).file.attributes).toEqual({ owner: "finance", "s3:tags": "stage=a+%26+b" });
    // New tags make no new version.
    await press("Edit metadata and tags");
    await field("Value").fill("final");
    await submit("Save");
    await see("stage: final");
    await see(new RegExp(`^version ${(await admin.stat(name)).file.versionId} ·`), panel("History"));
    const oldest = panel("History").locator("li").nth(3);
    const [download] = await Promise.all([page.waitForEvent("download"), activate(oldest.getByRole("link"))]);
    expect(await readFile(await download.path(), "utf8")).toBe("first");
    await look("file");
    await activate(oldest.getByRole("button", { name: /^Restore/ }));
    await submit("Restore");
    await see("first", page.locator(".preview"));
  });

  test("creates a folder, renames one without overwriting, and brings back a deleted file", async () => {
    await open(`files/${bucket}/`);
    await press("New folder");
    await field("Name").fill("drafts");
    await submit("Create folder");
    await see("This folder is empty");
    await look("folder-empty");
    await admin.put(`${bucket}/drafts/a.txt`, "a");
    await admin.put(`${bucket}/drafts/logo.svg`, "draft");
    await open(`files/${bucket}/`);
    await command("Rename", "drafts/");
    await field(`New path in ${bucket}`).fill("press");
    await see("This moves 3 files");
    await look("rename");
    await submit("Rename");
    await see("Renamed 2 of 3 files. Kept 1 file whose new name is taken");
    const contents = ["press/a.txt", "press/logo.svg", "drafts/logo.svg"].map((path) => contentOf(`${bucket}/${path}`));
    expect(await Promise.all(contents)).toEqual(["a", "<svg/>", "draft"]);
    await admin.delete(`${bucket}/notes.txt`);
    await follow("Deleted");
    await see(/^deleted/, row("notes.txt"));
    await look("folder-deleted");
    await command("Restore", "notes.txt");
    await submit("Restore");
    await row("notes.txt").waitFor({ state: "detached" });
    expect(await contentOf(`${bucket}/notes.txt`)).toBe("notes");
  });

  test("shows a folder as it was at a time, and restores it", async () => {
    const { file } = await admin.put(`${bucket}/2026/plan.txt`, "as agreed");
    await waitUntil("the clock has moved on", () => Date.now() > file.modifiedAt.getTime());
    await admin.put(`${bucket}/2026/plan.txt`, "by mistake");
    await admin.put(`${bucket}/2026/later.txt`, "later");
    await open(`files/${bucket}/2026/?at=${file.modifiedAt.getTime()}`);
    await see(/^changed/, row("plan.txt"));
    expect(await row(".").count()).toBe(2);
    await look("folder-earlier");
    await follow(bucket);
    await command("Restore", "2026/");
    await see("This resets 1 file");
    await submit("Restore");
    expect(await contentOf(`${bucket}/2026/plan.txt`)).toBe("as agreed");
    await field("As it was on").fill("2020-01-01T00:00");
    await press("Show");
    await page.waitForURL(/at=15778\d+$/);
    await see(/^\d+ items?$/);
    await row("notes.txt").waitFor({ state: "detached" });
  });

  test("creates a key, and shows its secret once with ready-made commands for aws and rclone", async () => {
    await open("keys");
    await press("Create a key");
    await field("Name").fill(keyName);
    await field("Expires").selectOption("in a week");
    await field("Bucket").selectOption(bucket);
    await field("Folder or file").fill("2026/");
    await look("key-create");
    await submit("Create key");
    key = { accessKey: await textOf("Access key"), secretKey: await textOf("Secret key") };
    expect(await textOf("Commands")).toContain(`AWS_SECRET_ACCESS_KEY=${key.secretKey}\naws --endpoint-url https://`);
    await look("key-secret");
    await choose("rclone");
    expect(await textOf("Commands")).toMatch(
      new RegExp(`^export AWS_ACCESS_KEY_ID=${key.accessKey}\n.*\nrclone config`),
    );
    await submit("Done");
    await see("in 7 days", row(keyName));
    expect(await page.content()).not.toContain(key.secretKey);
    await press(`Edit ${keyName}`);
    await choose("write");
    await submit("Save");
    expect(await keyInfo()).toMatchObject({ allow: [`read,write,list:${bucket}/2026/`], expiresAt: expect.anything() });
  });

  test("a key limited to a prefix starts in that folder, and sees only the controls and pages it may use", async () => {
    await logIn(key);
    await see("plan.txt");
    expect(page.url()).toBe(`${cluster.consoleUrl}/#/files/${bucket}/2026/`);
    expect(await page.getByRole("button", { name: /^(Delete|Rename)/ }).count()).toBe(0);
    expect((await row("quarterly").locator(".name").boundingBox())?.height).toBeLessThan(48);
    await look("limited-folder");
    await follow(bucket);
    await see("1 item");
    await see("This folder is listed only in part");
    await pressOnRow("2026/", "Enter");
    await pressOnRow("plan.txt", "Enter");
    await see("current", panel("History"));
    await look("limited-file");
    for (const [view, text] of [
      ["buckets", "versioned"],
      ["nodes", "leads"],
      ["keys", "may not see access keys"],
      ["audit", "may not see the audit log"],
    ]) {
      await open(view);
      await see(text, page.locator("main"));
      await look(`limited-${view}`);
    }
    const status = (path: string) => page.evaluate(`fetch("api/${path}").then(({ status }) => status)`);
    const hidden = ["keys", "audit", ...["/usage", "/folders"].map((part) => `bucket${part}?bucket=${bucket}`)];
    for (const path of [...hidden, `files?bucket=${bucket}&prefix=press/`])
      expect([path, await status(path)]).toEqual([path, 403]);
  });

  test("creates download and upload links", async () => {
    await open(`files/${bucket}/2026/`);
    await command("Share", "plan.txt");
    await field("The link ends after").fill("90");
    await field("Unit").selectOption("minutes");
    await look("share");
    await submit("Create link");
    link = await textOf("Link");
    await look("share-link");
    await submit("Done");
    expect(link).toContain("X-Amz-Expires=5400");
    expect(await fetchLink(link)).toBe("200 as agreed");
    await press("Upload link");
    await field("File name").fill("answer.txt");
    await submit("Create link");
    const [, upload = ""] = /^curl -T FILE '(.*)'$/.exec(await textOf("Command")) ?? [];
    await fetchLink(upload, { method: "PUT", body: "an answer" });
    expect(await contentOf(`${bucket}/2026/answer.txt`)).toBe("an answer");
  });

  test("warns before it deletes a folder that is listed only in part", async () => {
    const name = scratch;
    await admin.buckets.create(name, { versioning: "enabled" });
    for (const path of ["team/own/a", "team/own/a", "team/other/b"]) await admin.put(`${name}/${path}`, "x");
    await logIn(await cluster.keyFor("tidier", `delete:${name}`, `list:${name}/team/own/`));
    await open(`files/${name}/`);
    await command("Delete", "team/");
    await see("Files that it may not list are not counted, and stay.");
    await look("delete-partial");
    await submit("Delete");
    await see("Deleted 1 file. There may be more that you may not list.");
  });

  test("a link stops working when its key is disabled", async () => {
    await logIn(cluster.adminKey);
    await open("keys");
    await press(`Disable ${keyName}`);
    await see("disabled", row(keyName));
    await waitUntil("the link is refused", async () => (await fetchLink(link)) === "403");
  });

  test("shows a key's last use, and rotates and deletes it", async () => {
    await waitUntil("the use is known", async () => (await keyInfo())?.lastUsedAt !== undefined);
    await press(`Enable ${keyName}`);
    await see("active", row(keyName));
    if (isSoak) expect(await page.locator(":focus").getAttribute("aria-label")).toBe(`Disable ${keyName}`);
    await see(/ago$|just now/, row(keyName));
    await press(`Rotate ${keyName}`);
    await submit("Rotate");
    expect(await textOf("Secret key")).not.toBe(key.secretKey);
    await submit("Done");
    await see(`${key.accessKey} ends in 24 hours`);
    await look("keys");
    const json = { nodes: [3], gateways: ["n3:9000"] };
    await page.route("**/api/access/unconfirmed", (route) => route.fulfill({ json }));
    await press(`Delete ${keyName}`);
    await submit("Delete");
    await row(keyName).waitFor({ state: "detached" });
    await see(/not confirmed by node 3, the gateway at n3:9000/);
    await page.unroute("**/api/access/unconfirmed");
  });

  test("filters the audit log", async () => {
    await waitUntil("the log has the upload", async () => {
      for await (const _entry of admin.audit.entries({ key: keyName, prefix: "2026/answer.txt" })) return true;
      return false;
    });
    await open(`audit/${bucket}`);
    await see("notes.txt");
    await look("audit");
    await field("Key or person").fill(keyName);
    await field("Outcome").selectOption("succeeded");
    await waitUntil("only the upload is shown", async () => {
      const files = await page.locator("tbody tr:has(.state) .subject").allTextContents();
      return files.length > 0 && files.every((file) => file.includes("2026/answer.txt"));
    });
  });

  soakTest("a key limited to a prefix can create folders and tag, rename and restore files in it", async () => {
    const folder = `${bucket}/team/`;
    const { file } = await admin.put(`${folder}todo.txt`, "old");
    await waitUntil("the clock has moved on", () => Date.now() > file.modifiedAt.getTime());
    await admin.put(`${folder}todo.txt`, "new");
    await logIn(await cluster.keyFor("editor", `read,write,delete,list:${folder}`));
    await press("New folder");
    await field("Name").fill("done");
    await submit("Create folder");
    await see("This folder is empty");

    await open(`files/${folder}?at=${file.modifiedAt.getTime()}`);
    await see(/^changed/, row("todo.txt"));
    await look("limited-earlier");
    await command("Restore", "todo.txt");
    await submit("Restore");
    expect(await contentOf(`${folder}todo.txt`)).toBe("old");

    await pressOnRow("todo.txt", "Enter");
    await activate(panel("History").locator("li").nth(1).getByRole("button"));
    await submit("Restore");
    await see("new", page.locator(".preview"));
    await press("Edit metadata and tags");
    await press("Add tag", dialog());
    await field("Name").fill("urgent");
    await submit("Save");
    await see("urgent", panel("Metadata and tags"));

    await press("Rename");
    await field(`New path in ${bucket}`).fill("team/done/");
    await submit("Rename");
    expect(await contentOf(`${folder}done/todo.txt`)).toBe("new");
    await follow("done");
    await follow("team");
    await follow("Deleted");
    await see(/^deleted/, row("todo.txt"));
    await look("limited-deleted");
    await command("Restore", "todo.txt");
    await submit("Restore");
    await row("todo.txt").waitFor({ state: "detached" });
    expect(await contentOf(`${folder}todo.txt`)).toBe("new");
  });

  soakTest("a key that reads a bucket sees its page, and only one with the admin right changes it", async () => {
    const changes = () => page.getByRole("button", { name: /^(Change|Add|Edit|Remove|Public|Delete)/ });
    const labels = async () => Promise.all((await changes().all()).map((one) => one.getAttribute("aria-label")));
    await logIn(await cluster.keyFor("reader", `read,list:${bucket}`));
    await see("Logged in as reader");
    await follow("Buckets", page.locator("nav"));
    await follow(bucket);
    await see("press/", panel("Largest folders"));
    await see("This bucket is public.");
    await see("Remove older versions except the newest 1");
    expect(await labels()).toEqual([]);
    await look("limited-bucket");

    await logIn(await cluster.keyFor("owner", `list,admin:${bucket}`));
    await open(`buckets/${bucket}`);
    await press("Change Quota");
    await field("Limit").fill("2");
    await submit("Save");
    await see("of 2 GiB");
    expect(await labels()).not.toContain("Change Audit log");
    expect(await labels()).not.toContain("Add a lifecycle rule");
  });

  test("takes, browses, compares, restores, locks, schedules and deletes snapshots", async () => {
    if (isSoak) await logIn(cluster.adminKey);
    const name = "notes";
    await admin.buckets.create(name);
    await admin.put(`${name}/plan.txt`, "first draft");
    await open(`buckets/${name}`);
    await press("Take a snapshot");
    await field("Name").fill("monday");
    await submit("Take it");
    await admin.put(`${name}/plan.txt`, "ruined");

    await follow("monday");
    await pressOnRow("plan.txt", "Enter");
    await see("first draft");
    expect(await page.getByRole("button", { name: /^(Delete|Rename|Edit)/ }).count()).toBe(0);
    await look("snapshot-file");
    await follow(name);
    await see("11 B", row("monday"));
    await see(/^Snapshots11 Bfreed by quorumfs snapshot delete$/, panel("Space on disk"));
    await look("bucket-space");
    await press("Compare monday");
    await see("0 added, 1 changed, 0 deleted");
    await look("snapshot-changes");
    await submit("Close");
    await see("6 B on average");
    await press("Restore monday");
    await see("This brings back 1 file, and deletes 0 newer files.");
    await submit("Restore");
    // After a slow count, the SuperNode waits twenty times as long before the next.
    await page.getByText("11 B on average").waitFor({ timeout: 120_000 });
    await see("11 B", panel("Largest folders"));
    expect(await contentOf(`${name}/plan.txt`)).toBe("first draft");

    await admin.delete(`${name}/plan.txt`);
    await admin.put(`${name}/plan.txt.new`, "newer");
    await follow("monday");
    await pressOnRow("plan.txt", "Enter");
    await press("Restore this file");
    await see("This brings back 1 file, and deletes 0 newer files.");
    await submit("Restore");
    expect(await contentOf(`${name}/plan.txt`)).toBe("first draft");
    await follow(name);

    await press("Lock monday");
    await submit("Lock");
    await page.getByLabel("Delete monday").waitFor({ state: "detached" });
    await press("Schedule");
    await choose("on");
    await look("snapshot-schedule");
    await submit("Save");
    await see("every 1d, keeping 7");
    await press("Delete undo1-monday");
    await submit("Delete");
    await row("undo1-monday").waitFor({ state: "detached" });
    await see("by schedule");
    await look("snapshots");

    await open("nodes");
    await see(/^Records[\d.]+ [KM]iBfreed by deleting files/, panel("Space on disk"));
    await see(name, panel("Space on disk"));
    await look("cluster-space");
  });

  test("turns Object Lock on only after a confirmation, and shows the retention of new files", async () => {
    if (isSoak) await logIn(cluster.adminKey);
    await open(`buckets/${bucket}`);
    await press("Change Object Lock");
    await choose("governance");
    await press("Turn on for good", dialog());
    expect((await settings()).objectLock).toBeUndefined();
    await choose("I understand that this is permanent");
    await look("bucket-lock");
    await submit("Turn on for good");
    await see("retained for 30 days, in governance mode");
    await admin.put(`${bucket}/locked.txt`, "x");
    await open(`files/${bucket}/locked.txt`);
    await see(/^until .* in governance mode$/);
  });

  test("places and lifts a legal hold, and removes a retained version only with an override", async () => {
    await press("Place legal hold");
    await submit("Place");
    await see(/· held ·/, panel("History"));
    await look("file-held");
    await press("Lift legal hold");
    await submit("Lift");
    await activate(panel("History").getByRole("button", { name: /^Remove version/ }));
    await press("Remove", dialog());
    await dialog()
      .getByRole("alert")
      .getByText(/retained|retention/)
      .waitFor();
    await choose("Override a retention in governance mode");
    await look("version-remove");
    await submit("Remove");
    await see("This file has no versions.");
  });

  test("deletes versions for good, but no current one while an older one is locked", async () => {
    const pathsOfVersions = async () => {
      const paths = [];
      for await (const { path } of admin.versions(bucket, { prefix: "old/" })) paths.push(path.slice(4));
      return paths.join();
    };
    await admin.buckets.setSettings(bucket, { objectLock: {} });
    await waitUntil(
      "new files are not retained",
      async () => !(await admin.put(`${bucket}/probe`, "")).file.lock?.retention,
    );
    for (const path of ["gone", "held", "live", "live"]) await admin.put(`${bucket}/old/${path}`, path);
    await admin.lock(`${bucket}/old/held`, { legalHold: true });
    for (const path of ["gone", "held"]) await admin.delete(`${bucket}/old/${path}`);
    await open(`files/${bucket}/?deleted`);
    await command("Delete", "old/");
    await see("This deletes 4 versions");
    await submit("Delete");
    await see("Deleted 2 of 4 versions. Kept 2 versions of files that are locked");
    expect(await pathsOfVersions()).toBe("held,held,live,live");
    await open(`files/${bucket}/old/`);
    await command("Delete", "live");
    await choose("Delete all versions, for good");
    await see("This deletes 2 versions (8 B) for everyone, and cannot be undone.");
    await look("delete-versions");
    await submit("Delete");
    expect(await pathsOfVersions()).toBe("held,held");
  });

  test("empties and deletes a versioned bucket", async () => {
    const name = scratch;
    await admin.put(`${name}/last/a`, "x");
    await open(`buckets/${name}`);
    await see("last/", panel("Largest folders"));
    await press("Empty");
    await see("This deletes 5 versions");
    await field("Type the bucket's name").fill(bucket);
    await press("Delete", dialog());
    expect(await dialog().locator("progress").isHidden()).toBe(true);
    await field("Type the bucket's name").fill(name);
    await look("bucket-emptying");
    await submit("Delete");
    await see("There are no files yet.", panel("Largest folders"));
    await press("Delete");
    await submit("Delete");
    await see(`Deleted bucket ${name}`);
  });

  soakTest("shows 100 of many buckets, and finds the others by name", async () => {
    await using plain = await startCluster({ nodes: 1, console: {} });
    const client = await plain.client();
    await Promise.all(Array.from({ length: 100 }, (_, index) => client.buckets.create(`box-${index}`)));
    await client.put("files/a", "12345");
    await open("buckets", plain.consoleUrl);
    await see("100 of 101 buckets");
    expect(await page.locator("tbody tr").count()).toBe(100);
    await look("buckets-many");
    await field("Filter by name").fill("fil");
    await see("1 of 101 buckets");
    await see("5 B", row("files"));
    await page.goto("about:blank");
  });

  // It needs a second cluster. In CI, test/server/services.test.ts covers the same without a browser.
  soakTest("previews and sets erasure coding, and names a SuperNode that is down in the headline", async () => {
    await using plain = await startCluster({ nodes: 3, superNodes: 3, zones: ["a", "b", "c"], console: {} });
    const url = plain.consoleUrl ?? "";
    await open("buckets/files", url);
    await press("Change Redundancy");
    await choose("erasure-coded shards");
    await see("1.5 GiB", row("Disk space"));
    await look("bucket-redundancy");
    await submit("Save");
    await see("Large files become 2 data and 1 parity shards after an hour.");
    const leader = await plain.leader();
    await plain.kill(plain.superNodes.find(({ id }) => id !== leader)?.id ?? leader);
    await open("nodes", url);
    await see(/The SuperNode at \S+ is down, and the cluster cannot afford to lose another/);
    await page.locator(".health.tone-warning").waitFor();
    await see("down", panel("SuperNodes"));
    await see("Erasure coding", panel("Repair and coding"));
    await look("cluster-degraded");
    await page.goto("about:blank");
  });
});
