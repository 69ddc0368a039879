/** Administers a cluster by keyboard. The tests build on each other. */
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import {
  binary,
  buildOnce,
  buildTimeoutMs,
  type Cluster,
  localPorts,
  moved,
  Program,
  startCluster,
} from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";
import { isSoak } from "@quorumfs/test-support/suite";
import type { Browser, Locator, Page } from "playwright-core";
import type { Console } from "../../src/index.js";
import { consoleFor } from "../support/own-console.js";
import { expectAccessibleInSoak, expectAccessibleOnAllScreens, pressByKeyboard } from "./accessibility.js";
import { chromiumTimeoutMs, launchChromium } from "./chromium.js";
import { openPage } from "./watched-page.js";

let cluster: Cluster;
let client: QuorumFs;
let port: number;
let server: Console;
let machine: Program | undefined;
let browser: Browser;
let page: Page;
let problems: string[];

const open = (view: string): Promise<unknown> => page.goto(`${server.url}/#/${view}`);
const dialog = (): Locator => page.getByRole("dialog");
const see = (text: string | RegExp, within = page.locator("main")): Promise<void> =>
  within.getByText(text).first().waitFor();
const row = (name: string): Locator => page.locator("tbody tr", { has: page.getByRole("link", { name, exact: true }) });

/** Only the soak suite goes all the way to the button with the Tab key. */
function press(name: string, within = page.locator("main")): Promise<void> {
  const button = within.getByRole("button", { name, exact: true });
  return isSoak ? pressByKeyboard(button) : button.and(page.locator(":not(:disabled)")).press("Enter");
}

const inTerminal = async (...args: readonly string[]): Promise<string> =>
  (await runInProcess([...args, "--endpoint", cluster.endpoints[0]])).stdout;

beforeAll(async () => {
  buildOnce();
  [cluster, browser, port] = await Promise.all([
    startCluster({ nodes: 3, superNode: { partitions: 16 }, dataNode: { capacityBytes: 2 ** 30 } }),
    launchChromium(),
    localPorts(1),
  ]);
  server = await consoleFor(cluster, { config: { port } });
  client = await cluster.client();
  await client.buckets.create("photos");
  await client.buckets.create("trial", { readQuorum: 1, writeQuorum: 3 });
  await Promise.all(
    Array.from({ length: 50 }, (_, index) => client.put(`photos/${index}.txt`, "x", { timeoutMs: 60_000 })),
  );
  await client.put("trial/one", "1", { timeoutMs: 60_000 });
  ({ page, problems } = await openPage(browser));
  page.setDefaultTimeout(90_000);
}, buildTimeoutMs + chromiumTimeoutMs);

afterAll(async () => {
  await browser?.close();
  await machine?.[Symbol.asyncDispose]();
  await server?.close();
  await cluster?.close();
});

afterEach(() => expect(problems).toEqual([]));

test("doctor reports the same findings as in the terminal", async () => {
  await open("nodes");
  await press("Run checks");
  const finding = "bucket trial (R = 1, W = 3, N = 3): a single node that is down stops all writes";
  await see(finding);
  expect(await inTerminal("doctor", "--no-disk")).toContain(finding);
  await expectAccessibleInSoak(page, "doctor");
});

test("shows the background jobs as the terminal does, and changes their rate", async () => {
  const jobs = page.getByRole("region", { name: "Background jobs" });
  await see("take what clients leave", jobs);
  await inTerminal("scrub", "pause");
  await see("paused", jobs);
  for (const [typed, shown] of [
    ["80", "80 MiB/s on each DataNode"],
    ["", "take what clients leave"],
  ]) {
    await press("Change the rate");
    await dialog().getByLabel("MiB per second on each DataNode").fill(typed);
    await press("Save", dialog());
    await see(shown, jobs);
    expect(await inTerminal("jobs")).toContain(shown);
  }
  await expectAccessibleInSoak(page, "jobs");
});

test("adds a machine with two DataNodes, and shows them as one", async () => {
  await press("Add a node");
  const [, flag = "", address = ""] = (await dialog().locator("pre").innerText()).split(" ");
  const home = join(cluster.dataDir, "big");
  machine = new Program(binary("datanode"), [
    ...[flag, address, "--processes", "2", "--machine", "big", "--capacity", "1GiB"],
    ...["--port", "0", "--metrics-port", "0", "--data-dir", home, "--log-dir", `${home}-logs`],
  ]);
  await machine.said(/^ready /m);
  await see("Machine big joined.", dialog());
  await expectAccessibleOnAllScreens(page, "add");
  await press("Show the plan", dialog());
  await press("Apply", dialog());
  await see("2 DataNodes", row("Machine big"));
  await dialog().waitFor({ state: "detached" });
  expect(await page.locator("table.nodes tbody tr").count()).toBe(4);
  await moved(client);
  expect((await client.layout.show()).shares.filter(({ partitions }) => partitions > 0)).toHaveLength(5);
});

test("drains a whole machine with the plan that the terminal shows, and removes it", async () => {
  await pressByKeyboard(page.getByRole("link", { name: "Machine big" }));
  await press("Drain");
  await see("quorumfs node drain 4 5", dialog());
  await see("partitions to move", dialog());
  // Bytes are estimated from the latest heartbeats, and so are left out.
  const figures = (text: string) =>
    text.replace(/[ \t]+/g, " ").match(/^\d+ partitions to move|(?<=^\d \S+ \w+ )\d+ \d+/gm);
  const shown = figures(await dialog().innerText());
  expect(shown).toHaveLength(6);
  expect(shown).toEqual(figures(await inTerminal("node", "drain", "4", "5", "--plan")));
  await expectAccessibleInSoak(page, "plan");
  await press("Drain", dialog());
  await see("Machine big is drained and can be stopped");
  expect((await client.nodes()).map(({ role }) => role)).toEqual([
    "active",
    "active",
    "active",
    "draining",
    "draining",
  ]);
  await see(/^\d+, of files, older versions and deletions$/);
  await open("nodes");
  await see(/^drained$/, row("Machine big"));
  await open("nodes/4");
  await press("Remove");
  await press("Remove", dialog());
  await see("DataNode 4 is not a member of the cluster.");
});

test("removes a node that is down for good, but only after a confirmation", async () => {
  const { id, nodeId } = await cluster.addNode();
  await cluster.kill(id);
  await open(`nodes/${nodeId}`);
  await see(`is down`, page.locator(".node-summary"));
  expect(await page.getByRole("region", { name: "Capacity" }).innerText()).toMatch(/Free\s+–\s+unknown\D*$/);
  await press("Remove as lost");
  await see("Nothing has to move", dialog());
  expect(await dialog().getByRole("button", { name: "Remove" }).isDisabled()).toBe(true);
  await pressByKeyboard(dialog().getByRole("checkbox"), "Space");
  await press("Remove", dialog());
  await see(`DataNode ${nodeId} is not a member of the cluster.`);
});

test("shows the stored bytes before the free space and the whole disks, and no forecast from a few minutes", async () => {
  await open("overview");
  const capacity = page.getByRole("region", { name: "Capacity" });
  await see("with 3 copies", capacity);
  await see("The cluster survives", capacity);
  await see(/still measuring the growth|at the rate of the last \d\d/, capacity);
  await see("in 51 files", capacity);
  expect(await capacity.innerText()).toMatch(
    /Stored\s+51 B.*Free\s+[\d.]+ .iB.*Runs out.*Whole disks.*[\d.]+ .iB of [\d.]+ .iB/s,
  );
});

test("after a restart of the SuperNode, failed panels reload and the charts keep their history", async () => {
  /** The second of the day at one end of the chart. It is not exact, because the chart moves on under the cursor. */
  const secondAt = async (end: "Home" | "End"): Promise<number> => {
    await open("overview");
    await page.getByRole("radio", { name: "15 minutes" }).press("Space");
    await pressByKeyboard(page.getByRole("img", { name: /^Operations per second/ }), end);
    const caption = page.locator("figcaption").getByText(/\d:\d\d/);
    return (await caption.first().innerText()).split(":").reduce((seconds, part) => 60 * seconds + Number(part), 0);
  };
  const newestBefore = await secondAt("End");
  await server.close();
  await cluster.kill("supernode");
  await pressByKeyboard(page.getByRole("link", { name: "Files", exact: true }));
  await see("the console server does not answer");
  await cluster.restart("supernode");
  server = await consoleFor(cluster, { config: { port } });
  await see("photos");
  const day = 86_400;
  const keptSeconds = (newestBefore - (await secondAt("Home")) + day) % day;
  expect(keptSeconds).toBeGreaterThan(0);
  expect(keptSeconds).toBeLessThanOrEqual(15 * 60);
});

test("the headline names the affected buckets, and is red only if the cluster as a whole fails", async () => {
  // One replica can answer alone only if it knows that its value was chosen. A layout change may leave it without that
  // hint.
  await client.put("trial/one", "1");
  await open("buckets");
  await cluster.kill(3);
  await see(
    "Bucket trial can be read but not written. The other 2 buckets work.",
    page.locator(".health.tone-warning"),
  );
  await see("Right now, this bucket can be read but not written.", row("trial"));
  expect(await row("photos").innerText()).not.toContain("Right now");
  await cluster.kill(2);
  await see("Buckets files, photos cannot be read or written. Bucket trial can", page.locator(".health.tone-error"));
  expect((await client.stat("trial/one")).file.size).toBe(1);
  await expectAccessibleInSoak(page, "outage");
});

test("a change that the cluster refuses is explained, and cannot be applied", async () => {
  await open("nodes/1");
  await press("Drain");
  await see("DataNodes", dialog().getByRole("alert"));
  expect(await dialog().getByRole("button", { name: "Drain" }).isDisabled()).toBe(true);
});
