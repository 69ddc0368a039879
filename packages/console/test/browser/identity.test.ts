/** Single sign-on against a real provider on another site, and the pages for policies, groups, users and roles. */
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { buildOnce, buildTimeoutMs, waitUntil } from "@quorumfs/test-support";
import { isSoak } from "@quorumfs/test-support/suite";
import type { Browser, Page } from "playwright-core";
import { startSignOnCluster } from "../support/sign-on-cluster.js";
import { expectAccessible, saveScreenshot, screens, useScreen } from "./accessibility.js";
import { chromiumTimeoutMs, launchChromium } from "./chromium.js";
import { openPage, type WatchedPage } from "./watched-page.js";

let cluster: Awaited<ReturnType<typeof startSignOnCluster>>;
let browser: Browser;
let operator: Page;
let problems: string[];
let visitor: WatchedPage;

const press = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();
const field = (label: string) => operator.getByLabel(label, { exact: true }).last();
const see = (text: string | RegExp, page = operator) => page.getByText(text).first().waitFor();
const open = (view: string) => operator.goto(`${cluster.site}/#/${view}`);
/** Only the soak suite checks the accessibility of these further pages and dialogs. */
const look = isSoak ? expectAccessible : saveScreenshot;

async function submit(name: string): Promise<void> {
  const dialog = operator.getByRole("dialog", {
    name: (await operator.locator("dialog").getAttribute("aria-label")) ?? "",
  });
  await dialog.getByRole("button", { name, exact: true }).click();
  await dialog.waitFor({ state: "detached" });
}

beforeAll(async () => {
  buildOnce();
  [cluster, browser] = await Promise.all([startSignOnCluster(["--console-login", "root-user"]), launchChromium()]);
  ({ page: operator, problems } = await openPage(browser));
  visitor = await openPage(browser);
  // The small screen is the harder one.
  await useScreen(operator, screens[1]);
}, buildTimeoutMs + chromiumTimeoutMs);

afterAll(async () => {
  await browser?.close();
  await cluster?.[Symbol.asyncDispose]();
});

test("while the provider is down, its button says so, and a key logs in", async () => {
  cluster.provider.setDown(true);
  try {
    await open("keys");
    await press(operator, "Continue with company");
    await see("The identity provider does not answer");
    await see("MINIO_ROOT_USER and MINIO_ROOT_PASSWORD");
    await expectAccessible(operator, "sign-on");
    await field("User name").fill(cluster.adminKey.accessKey);
    await field("Password").fill(cluster.adminKey.secretKey);
    await press(operator, "Log in");
    await see("Create a key");
  } finally {
    cluster.provider.setDown(false);
  }
});

test("a person logs in, uploads to their folder, is in the audit log, and is logged out from there", async () => {
  cluster.provider.people.set("u1", { email: "u1@example.com", groups: ["/employees"] });
  const { page } = visitor;
  // The provider's pages ask for a font from the internet.
  await page.route(
    ({ hostname }) => !["localhost", "127.0.0.1"].includes(hostname),
    (route) => route.abort(),
  );
  await page.goto(cluster.site);
  await press(page, "Continue with company");
  await page.getByText("Cancel").click();
  await see(/login at the identity provider has failed: End-User aborted/, page);

  await press(page, "Continue with company");
  await page.locator("[name=login]").fill("u1");
  await page.locator("[name=password]").fill("any");
  await press(page, "Sign-in");
  await press(page, "Continue");
  await see("Logged in as u1@example.com", page);
  expect(page.url()).toBe(`${cluster.site}/#/files/home/u1/`);
  await page
    .locator("input[type=file]")
    .first()
    .setInputFiles({ name: "notes.txt", mimeType: "text/plain", buffer: Buffer.from("mine") });
  await page.getByRole("link", { name: "notes.txt" }).first().waitFor();
  await look(page, "own-folder");

  const condition = async () => {
    for await (const entry of cluster.admin.audit.entries({ prefix: "u1/notes.txt" }))
      if (entry.operation === "put") return true;
    return false;
  };
  await waitUntil("the log has the upload", condition);
  await open("audit/home");
  const revoke = operator
    .locator("tr", { hasText: "u1/notes.txt" })
    .getByLabel("Revoke the session of u1@example.com")
    .first();
  await revoke.waitFor();
  await look(operator, "audit-person");
  await revoke.click();
  await look(operator, "revoke");
  await submit("Revoke");
  await see("Continue with company", page);
});

test("an operator creates a policy, a group and a user, and sees which statement decides", async () => {
  const statement = { Sid: "Read", Effect: "Allow", Action: "s3:GetObject", Resource: "arn:aws:s3:::home/*" };
  const Condition = { IpAddress: { "aws:SourceIp": "10.0.0.0/8" } };
  await open("keys/policies");
  await press(operator, "Create a policy");
  await field("Name").fill("office");
  await field("Policy").fill(JSON.stringify({ Statement: [{ ...statement, Action: "s3:GetObjekt" }] }, undefined, 2));
  await press(operator, "Create policy");
  await see("Statement[0].Action");
  await expectAccessible(operator, "policy-create");
  await field("Policy").fill(JSON.stringify({ Statement: [{ ...statement, Condition }] }));
  await submit("Create policy");
  await operator.getByLabel("Edit office").waitFor();

  await open("keys/groups");
  await press(operator, "Create a group");
  await field("Name").fill("readers");
  await field("office").check();
  await submit("Create group");
  await see("policy office");
  await look(operator, "groups");

  await open("keys");
  await press(operator, "Create a key");
  await field("Name").fill("reader");
  await field("readers").check();
  await look(operator, "user-create");
  await submit("Create key");
  await submit("Done");
  await press(operator, "Create a service account");
  await field("Name").fill("reader-job");
  await field("User").fill("reader");
  await submit("Create service account");
  await submit("Done");
  await see("those of reader");

  await open("keys/check");
  await field("Who").fill("reader-job");
  await field("File or bucket").fill("home/a");
  await press(operator, "Check");
  await see("No: no rule and no policy allows it.");
  await field("Context").fill("aws:SourceIp=10.1.2.3");
  await press(operator, "Check");
  await see("Yes: allowed by statement 1 (Read) of policy office.");
  await look(operator, "check");
  expect(problems).toEqual([]);
});

test("a user with a password and a ready-made policy creates a service account, and changes the password", async () => {
  await cluster.admin.keys.create("root", {
    allow: ["operate:*"],
    pair: { accessKey: "chief", secretKey: "a password" },
  });
  await open("keys");
  await press(operator, "Create a user");
  await field("Name").fill("anna");
  await field("Password").fill("first password");
  await field("readwrite").check();
  await field("readers").check();
  await look(operator, "password-user");
  await submit("Create user");
  await operator.getByRole("rowheader", { name: "chief key root" }).waitFor();
  await expectAccessible(operator, "users");

  const { page, problems: ofUser } = visitor;
  // Those of the provider's pages do not count.
  ofUser.length = 0;
  const logIn = async (password: string) => {
    await page.getByLabel("User name").fill("anna");
    await page.getByLabel("Password", { exact: true }).fill(password);
    await press(page, "Log in");
    await see("Logged in as anna", page);
  };
  await page.goto(cluster.site);
  await logIn("first password");
  await page.getByRole("link", { name: "My account" }).click();
  await press(page, "Create a service account");
  await page.getByLabel("Name").fill("notebook");
  await press(page, "Create service account");
  await press(page, "Done");
  await page.getByLabel("Delete notebook").waitFor();
  await look(page, "account");
  await press(page, "Change password");
  await page.getByLabel("Current password").fill("first password");
  for (const input of await page.getByLabel("New password").all()) await input.fill("second password");
  await press(page, "Change and log out");
  await logIn("second password");
  expect(ofUser).toEqual([]);
});

test("disables and enables a group", async () => {
  const mayWrite = async () =>
    (await cluster.admin.access.check({ who: "anna", action: "PutObject", resource: "home/a" })).allowed;
  await open("keys/groups");
  await press(operator, "Disable readers");
  await submit("Disable");
  await operator.getByLabel("Enable readers").waitFor();
  expect(await mayWrite()).toBe(false);
  await press(operator, "Enable readers");
  await operator.getByLabel("Disable readers").waitFor();
  expect(await mayWrite()).toBe(true);
});

test("editing a role keeps what was not changed, and its client secret", async () => {
  const trustOf = async () => (await cluster.admin.keys.export()).find(({ name }) => name === "company")?.trust;
  const before = await trustOf();
  await open("keys/roles");
  await see("group staff for /employees");
  await look(operator, "roles");
  await press(operator, "Edit company");
  await field("Scopes").fill("email groups");
  await look(operator, "role-edit");
  await submit("Save");
  expect(await trustOf()).toEqual({ ...before, scopes: ["email", "groups"] });
});

test("a bucket's page edits its policy, and shows who can reach it", async () => {
  await open("buckets/home");
  await see("list, purge, bypass in ${jwt:sub}/*");
  await press(operator, "Policy");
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
  await look(operator, "bucket-reach");
  expect(problems).toEqual([]);
});
