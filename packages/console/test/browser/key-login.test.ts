import { afterAll, beforeAll, expect, test } from "@jest/globals";
import type { KeyPair } from "@quorumfs/core";
import type { Browser, Page } from "playwright-core";
import { buildOnce, buildTimeoutMs } from "../../../local-cluster/test/support/built.js";
import { type SecureCluster, startSecureCluster } from "../support/secure-cluster.js";
import { expectAccessibleOnAllScreens } from "./accessibility.js";
import { chromiumTimeoutMs, launchChromium } from "./chromium.js";
import { openPage } from "./watched-page.js";

let cluster: SecureCluster;
let browser: Browser;

beforeAll(async () => {
  buildOnce();
  [cluster, browser] = await Promise.all([startSecureCluster(), launchChromium()]);
}, buildTimeoutMs + chromiumTimeoutMs);

afterAll(async () => {
  await browser?.close();
  await cluster?.[Symbol.asyncDispose]();
});

async function logIn(page: Page, { accessKey, secretKey }: KeyPair): Promise<void> {
  await page.getByLabel("Access key").fill(accessKey);
  await page.getByLabel("Secret key").fill(secretKey);
  await page.getByRole("button", { name: "Log in" }).click();
}

test("over TLS, the page shows only what a key may see, explains what is hidden, and keeps no secret in the browser", async () => {
  await cluster.admin.buckets.create("builds");
  await cluster.admin.buckets.create("secrets");
  const ci = await cluster.keyFor("ci", "read,list:builds");
  // The browser does not trust the cluster's CA.
  const { page, problems } = await openPage(browser, { ignoreHTTPSErrors: true });
  page.setDefaultTimeout(15_000);
  await page.goto(`${cluster.url.replace("http:", "https:")}/#/overview`);
  await logIn(page, { ...ci, secretKey: "another-secret" });
  await page.getByText(/secret is wrong/).waitFor();
  await expectAccessibleOnAllScreens(page, "login");
  await logIn(page, ci);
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

  await page.getByRole("button", { name: "Log out" }).click();
  await logIn(page, cluster.adminKey);
  await page.getByRole("heading", { name: "Activity" }).waitFor();
  await page.getByRole("link", { name: "Files", exact: true }).click();
  await page.getByRole("link", { name: "secrets" }).waitFor();
  expect(problems).toEqual([]);
  await page.close();
});

test("a view-only key gets no controls for deleting, downloading or changing the cluster", async () => {
  await cluster.admin.put("builds/logs/one", "1");
  const { page } = await openPage(browser);
  await page.goto(`${cluster.url}/#/files/builds/`);
  await logIn(page, await cluster.keyFor("onlooker", "list:builds", "observe:*"));
  const dialog = page.getByRole("dialog");
  await page.getByRole("link", { name: "logs/" }).waitFor();
  expect(await page.getByRole("button", { name: /^(Download|Delete|Rename|Upload|New folder)/ }).count()).toBe(0);
  await page.getByRole("link", { name: "Cluster" }).click();
  await page.getByRole("button", { name: "Run checks" }).click();
  await page.getByText("use an access key with the operate right").waitFor();
  expect(await page.getByRole("button", { name: "Add a node" }).count()).toBe(0);

  await page.context().clearCookies();
  await page.reload();
  await logIn(page, cluster.adminKey);
  await page.getByRole("button", { name: "Add a node" }).click();
  await dialog.getByText(/^quorumfs-datanode --join qfs1-\S+@127/).waitFor();
  await page.close();
});

test("shows the login form when the key is revoked", async () => {
  const key = await cluster.keyFor("leaver", "read:builds");
  const { page } = await openPage(browser);
  page.setDefaultTimeout(15_000);
  await page.goto(`${cluster.url}/#/overview`);
  await logIn(page, key);
  await page.getByText("1 of 1").waitFor();
  await cluster.admin.keys.revoke("leaver");
  await page.getByLabel("Access key").waitFor();
  await page.close();
});
