import { randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import { setTimeout } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { buildOnce, type Cluster, startCluster } from "@quorumfs/test-support";
import type { Browser, Locator, Page, Request } from "playwright-core";
import { consoleFor } from "../support/own-console.js";
import { expectAccessible, screens, useScreen } from "./accessibility.js";
import { chromiumTimeoutMs, launchChromium } from "./chromium.js";
import { openPage, type WatchedPage } from "./watched-page.js";

/** The size limit of the first page load, compressed. */
const firstLoadBytesMax = 100_000;

/** On a busy machine, nodes really are slow. */
const running = /^(up|slow)$/;

/** Each view's address, and text that appears once it has loaded. */
const views = [
  ["overview", "Node 3"],
  ["layout", "Node 3"],
  ["files", "cheap-reads"],
  ["files/files/", "markup/"],
  ["files/files/voted.txt", "Ballots and quorums"],
  ["buckets", "R 1, W 3"],
  ["workload", "Run a workload"],
  ["events", "has joined the cluster"],
] as const;

let cluster: Cluster;
let client: QuorumFs;
let browser: Browser;
let watched: WatchedPage;
let page: Page;
let url: string;

beforeAll(async () => {
  buildOnce();
  [cluster, browser] = await Promise.all([
    startCluster({ nodes: 3, zones: ["a", "b", "c"], console: {} }),
    launchChromium(),
  ]);
  client = await cluster.client();
  url = cluster.consoleUrl ?? "";
  watched = await openPage(browser);
  page = watched.page;
  page.setDefaultTimeout(15_000);
}, chromiumTimeoutMs);

afterAll(async () => {
  await browser?.close();
  await cluster?.close();
});

const open = (view: string): Promise<unknown> => page.goto(`${url}/#/${view}`);
const panel = (heading: string): Locator =>
  page.locator("section", { has: page.getByRole("heading", { name: heading, exact: true }) });
const isNarrow = (): Promise<boolean> =>
  page.evaluate<boolean>("document.documentElement.scrollWidth <= document.documentElement.clientWidth");

describe("console: first load", () => {
  test("is small, and loads only from the console's origin", async () => {
    const session = await page.context().newCDPSession(page);
    await session.send("Network.enable");
    let bytes = 0;
    session.on("Network.loadingFinished", ({ encodedDataLength }) => (bytes += encodedDataLength));
    await open("overview");
    await page.getByRole("heading", { name: "Activity" }).waitFor();
    await session.detach();
    expect(bytes).toBeGreaterThan(10_000);
    expect(bytes).toBeLessThanOrEqual(firstLoadBytesMax);
    expect([...watched.origins]).toEqual([url]);
  });
});

describe("console: overview", () => {
  test("updates the live chart", async () => {
    await open("overview");
    const chart = page.getByRole("img", { name: /^Operations per second/ });
    await chart.waitFor();
    const painted = () => page.evaluate<string>("document.querySelector('.chart canvas').toDataURL()");
    const before = await painted();
    const writing = new AbortController();
    const traffic = writeUntil(writing.signal);
    try {
      await page.getByRole("img", { name: /^Operations per second: .*put [1-9]/ }).waitFor();
      expect(await painted()).not.toBe(before);
      await page.getByRole("img", { name: /^Latency: p50 [\d.]+ / }).waitFor();
      await panel("Busiest").getByText("files/moving/").first().waitFor();
    } finally {
      writing.abort();
      await traffic;
    }
  });

  test("shows a row for every node", async () => {
    const rows = panel("DataNodes").locator("tbody tr");
    expect(await rows.count()).toBe(3);
    for (const id of [1, 2, 3])
      await rows
        .filter({ hasText: `Node ${id}` })
        .getByText(running)
        .waitFor();
  });
});

describe("console: files", () => {
  const content = randomBytes(300_000);

  test("downloads the same content that was uploaded with the button", async () => {
    await open("files/files/reports/");
    await page.getByText("This folder is empty").waitFor();
    await page
      .locator("input[type=file]")
      .first()
      .setInputFiles({ name: "figures.bin", mimeType: "", buffer: content });
    await panel("Uploads").getByText("stored").waitFor();
    const row = page.locator("tr", { hasText: "figures.bin" });
    const downloading = page.waitForEvent("download");
    await row.getByRole("button", { name: "Download reports/figures.bin" }).click();
    const download = await downloading;
    expect(download.suggestedFilename()).toBe("figures.bin");
    expect(content.equals(await readFile(await download.path()))).toBe(true);
    const stored = await client.get("files/reports/figures.bin");
    expect(content.equals(stored.content)).toBe(true);
  });

  test("asks for confirmation before deleting", async () => {
    const ask = () => page.getByRole("button", { name: "Delete reports/figures.bin" }).click();
    await ask();
    await page.getByRole("dialog").getByRole("button", { name: "Cancel" }).click();
    await client.stat("files/reports/figures.bin");
    await ask();
    await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
    await page.locator("table.files").getByText("figures.bin").waitFor({ state: "detached" });
    await expect(client.stat("files/reports/figures.bin")).rejects.toMatchObject({ code: "not_found" });
  });

  test("links to the right file for paths with odd slashes and control characters", async () => {
    await client.buckets.create("odd.names");
    const paths = ["a/", "a//b", "/top", "../up", "line\nbreak\u202e"];
    for (const path of paths) await client.put(`odd.names/${path}`, "x".repeat(path.length));
    const folder = page.getByRole("region", { name: "Folder" });
    const trail = page.getByRole("navigation", { name: "Location" });
    const facts = page.getByRole("region", { name: "File", exact: true }).getByRole("definition");
    const size = (path: string): Promise<void> => facts.getByText(`${path.length} B`, { exact: true }).waitFor();
    const follow = (name: string): Promise<void> => folder.getByRole("link", { name, exact: true }).click();
    for (const [names, path] of [
      [["a/", "(the folder itself)"], "a/"],
      [["/", "top"], "/top"],
      [["../", "up"], "../up"],
      [["line\\u000abreak\\u202e"], "line\nbreak\u202e"],
    ] as const) {
      await open("files/odd.names/");
      for (const name of names) await follow(name);
      await page.getByText("Ballots and quorums").waitFor();
      await size(path);
    }
    await open("files/odd.names/a//b");
    await size("a//b");
    await trail.getByRole("link", { name: "/", exact: true }).click();
    await folder.getByRole("link", { name: "b", exact: true }).waitFor();
    await trail.getByRole("link", { name: "a", exact: true }).click();
    await folder.getByRole("link", { name: "(the folder itself)" }).waitFor();
  });

  test("markup in a path is shown as text", async () => {
    const name = `<img src=x onerror="document.title='broken'"><b>bold.txt`;
    await client.put(`files/markup/${name}`, "text");
    await open("files/files/markup/");
    await page.getByRole("link", { name, exact: true }).click();
    await page.getByRole("heading", { name: "Replicas" }).waitFor();
    await page.getByText("found", { exact: true }).waitFor();
    await page.getByText(name).first().waitFor();
    expect(await page.locator("main img, main b").count()).toBe(0);
    expect(await page.title()).toMatch(/Files · QuorumFS$/);
  });
});

describe("console: explain", () => {
  test("shows the verdict, and on request the vote of each replica and the quorum", async () => {
    await client.put("files/voted.txt", "one");
    await client.put("files/voted.txt", "two");
    const told = await client.explain("files/voted.txt");
    await open("files/files/voted.txt");
    const picture = page.getByRole("img", { name: /^Replicas and their ballots: A read returns version 2/ });
    await page
      .getByRole("status")
      .getByText(/^A read returns version 2/)
      .waitFor();
    expect(await panel("Replicas").innerText()).not.toMatch(/accepted|promise/);
    await page.getByText("Ballots and quorums").click();
    await picture.waitFor();
    await expectAccessible(page, "ballots");
    for (const id of [1, 2, 3]) await picture.getByText(`Node ${id}`, { exact: true }).waitFor();
    expect(await picture.getByText("v2").count()).toBe(3);
    await picture.getByText("quorum 2 of 3").waitFor();
    const accepted = told.votes[0]?.copy?.accepted;
    await picture.getByText(`${accepted?.counter}.${accepted?.node}.${accepted?.incarnation}`).waitFor();
    await page.getByText(told.reasons.at(-1) ?? "no reason").waitFor();
  });
});

describe("console: layout", () => {
  test("the map shows the holders of each partition, also by keyboard", async () => {
    await open("layout");
    const map = page.getByRole("application", { name: /^1024 partitions/ });
    await map.focus();
    await map.press("ArrowDown");
    await map.press("ArrowRight");
    await page.getByText(/^Partition 33: nodes [123] in zone/).waitFor({ state: "attached" });
    await page.locator(".partition-detail").getByText("asked first").waitFor();
  });
});

describe("console: buckets", () => {
  test("explains each quorum choice, rejects quorums that do not overlap, and creates a bucket", async () => {
    await open("buckets");
    await page.getByRole("button", { name: "Create a bucket" }).click();
    await page.getByText("Quorums and durability").click();
    const read = page.getByRole("group", { name: /^R:/ });
    const write = page.getByRole("group", { name: /^W:/ });
    const create = page.getByRole("button", { name: "Create bucket" });
    await read.getByRole("radio").nth(0).check();
    await write.getByRole("radio").nth(0).check();
    await page.getByText("R + W must be greater than N").waitFor();
    await write.getByRole("radio").nth(2).check();
    await page.getByText("Reads survive").waitFor();
    await page.getByLabel("Name", { exact: true }).fill("Not a name");
    await create.click();
    await page.getByRole("dialog").getByRole("alert").getByText("Not a name").waitFor();
    await page.getByLabel("Name", { exact: true }).fill("cheap-reads");
    await create.click();
    await page.getByRole("row", { name: /cheap-reads/ }).waitFor();
    const made = (await client.buckets.list()).find(({ name }) => name === "cheap-reads");
    expect(made).toMatchObject({ readQuorum: 1, writeQuorum: 3 });
  });
});

describe("console: workload", () => {
  test("runs a workload and shows its results", async () => {
    await open("workload");
    await page.getByLabel("Operations", { exact: true }).fill("20");
    await page.getByLabel("Files", { exact: true }).fill("10");
    await page.getByRole("button", { name: "Run" }).click();
    const results = panel("Results");
    await results.getByText("done", { exact: true }).waitFor({ timeout: 30_000 });
    await results.getByRole("row", { name: /^all / }).waitFor();
  });
});

describe("console: events", () => {
  test("shows new events live, and filters them", async () => {
    await open("events");
    await page
      .getByText(/bucket cheap-reads/)
      .first()
      .waitFor();
    await page.getByLabel("About").selectOption("node");
    await page
      .getByText(/has joined the cluster/)
      .first()
      .waitFor();
    await page
      .getByText(/bucket cheap-reads/)
      .first()
      .waitFor({ state: "detached" });
    await page.getByLabel("About").selectOption("");
    await client.buckets.create("noticed");
    await page
      .getByText(/bucket noticed/)
      .first()
      .waitFor();
  });

  test("loads older events on request", async () => {
    // Use pages of three, since a new cluster does not have a hundred events yet.
    const short = (url: string) => url.replace("limit=100", "limit=3");
    await page.route(/\/api\/events/, (route) => route.continue({ url: short(route.request().url()) }));
    await page.reload();
    await page.getByText("3 shown").waitFor();
    await page.getByRole("button", { name: "Load older" }).click();
    await page.getByText("6 shown").waitFor();
    expect(await page.locator("ol.events > li").count()).toBe(6);
    await page.unroute(/\/api\/events/);
  });
});

describe("console: accessibility", () => {
  test("works by keyboard alone, with a skip link and a visible focus", async () => {
    await open("overview");
    await page.reload();
    await page.getByRole("heading", { name: "Activity" }).waitFor();
    await page.keyboard.press("Tab");
    expect(await page.locator(":focus").textContent()).toBe("Skip to the content");
    await page.keyboard.press("Enter");
    expect(await page.locator(":focus").getAttribute("id")).toBe("main");
    await page.getByText("Skip to the content").focus();
    for (let presses = 1; presses < 10; presses++) await page.keyboard.press("Tab");
    expect(await page.locator(":focus").textContent()).toBe("Layout");
    const outline = await page.evaluate<string>("getComputedStyle(document.activeElement).outlineStyle");
    expect(outline).toBe("solid");
    await page.keyboard.press("Enter");
    await page.getByRole("application").waitFor();
    expect(await page.locator("nav [aria-current=page]").textContent()).toBe("Layout");
  });

  test.each(views)("%s is accessible", async (view, shown) => {
    await open(view);
    await page.locator("main").getByText(shown).first().waitFor();
    const name = view.replaceAll("/", "-");
    if (view === "overview") await expectAccessible(page, name);
    // The phone's screen is the harder one.
    await useScreen(page, screens[1]);
    await expectAccessible(page, name);
    await useScreen(page, screens[0]);
  });

  test("follows the system's colour scheme unless the user picks one", async () => {
    const ground = () => page.evaluate<string>("getComputedStyle(document.documentElement).backgroundColor");
    await open("overview");
    await page.emulateMedia({ colorScheme: "light" });
    const light = await ground();
    await page.emulateMedia({ colorScheme: "dark" });
    const dark = await ground();
    expect(dark).not.toBe(light);
    await page.getByRole("radio", { name: "Light" }).check({ force: true });
    expect(await ground()).toBe(light);
    await page.reload();
    await page.getByRole("heading", { name: "Activity" }).waitFor();
    expect(await ground()).toBe(light);
    await page.getByRole("radio", { name: "Same as system" }).check({ force: true });
    expect(await ground()).toBe(dark);
    await page.emulateMedia({ colorScheme: null });
  });

  test("no script fails, and nothing breaks the content security policy", () => {
    expect(watched.problems).toEqual([]);
  });
});

describe("console: when things break", () => {
  const isInTitle = async () =>
    (await page.title()).startsWith("▲") && (await page.getByRole("banner").innerText()).includes("cheap-reads");

  test("a hidden tab closes its stream, keeps its data, and shows a killed node in its title", async () => {
    await open("overview");
    await page.clock.install();
    await page.reload();
    const rows = panel("DataNodes").locator("tbody tr");
    const row = rows.filter({ hasText: "Node 3" });
    await row.getByText(running).waitFor();
    const isStream = (request: Request) => request.url().endsWith("/api/stream");
    let opened = 0;
    page.on("request", (request) => (opened += isStream(request) ? 1 : 0));
    const closing = page.waitForEvent("requestfailed", isStream);
    await setHidden(page, true);
    await closing;
    await cluster.kill(3);
    await cluster.waitUntil("node 3 is down", async () => (await client.nodes())[2]?.state === "down");
    await cluster.waitUntil("the title reports the node", async () => {
      // A hidden tab polls every ten seconds.
      await page.clock.fastForward(10_000);
      return isInTitle();
    });
    expect(opened).toBe(0);
    expect(await rows.count()).toBe(3);
    const opening = page.waitForRequest(isStream);
    await setHidden(page, false);
    await opening;
    expect(await rows.count()).toBe(3);
    await row.getByText("down", { exact: true }).waitFor();
    expect(opened).toBe(1);
  });

  test("explain shows that node as missing, and the overview shows its return", async () => {
    await open("files/files/voted.txt");
    await page.getByText("Ballots and quorums").click();
    await page
      .getByRole("img", { name: /2 of 3 replicas answered/ })
      .getByText("✕ no answer")
      .waitFor();
    await open("overview");
    await page.setViewportSize({ width: 400, height: 800 });
    expect(await isNarrow()).toBe(true);
    await page.setViewportSize({ width: 1280, height: 800 });
    await cluster.restart(3);
    await panel("DataNodes").locator("tbody tr", { hasText: "Node 3" }).getByText(running).waitFor();
    await cluster.waitUntil("the title no longer reports the node", async () => !(await isInTitle()));
  });

  test("without the SuperNode the page says that it is stale, and recovers", async () => {
    await open("overview");
    await page.getByRole("heading", { name: "Activity" }).waitFor();
    await cluster.kill("supernode");
    await page.getByText(/cannot reach the SuperNode/).waitFor();
    expect(await page.locator(".app[data-stale]").count()).toBe(1);
    expect((await page.locator("main").boundingBox())?.y).toBeLessThan(200);
    await cluster.restart("supernode");
    await page.getByText(/cannot reach the SuperNode/).waitFor({ state: "detached", timeout: 60_000 });
    expect(await page.locator(".app[data-stale]").count()).toBe(0);
  });

  test("requires the token if one is set, and reports when the server is gone", async () => {
    await using guarded = await consoleFor(cluster, { config: { port: 0, token: "correct-horse-battery" } });
    await page.goto(`${guarded.url}/#/overview`);
    await page.getByLabel("Token").fill("wrong-horse-battery");
    await page.getByRole("button", { name: "Log in" }).click();
    await page.getByText("Wrong token.").waitFor();
    await page.getByLabel("Token").fill("correct-horse-battery");
    await page.keyboard.press("Enter");
    await page.getByText("3 of 3").waitFor();
    await page.getByRole("button", { name: "Log out" }).click();
    await page.getByLabel("Token").fill("correct-horse-battery");
    await page.keyboard.press("Enter");
    await page.getByText("3 of 3").waitFor();
    await guarded.close();
    await page.getByText(/The console server does not answer/).waitFor();
  });
});

/** Makes the page believe that it is hidden or visible, since a headless browser treats all pages as visible. */
async function setHidden(page: Page, hidden: boolean): Promise<void> {
  await page.evaluate(`Object.defineProperty(document, "hidden", { value: ${hidden}, configurable: true })`);
  await page.evaluate("void document.dispatchEvent(new Event('visibilitychange'))");
}

/** A little traffic on a few files. */
async function writeUntil(stop: AbortSignal): Promise<void> {
  for (let index = 0; !stop.aborted; index++) {
    await client.put(`files/moving/${index % 5}`, `content ${index}`);
    await setTimeout(20);
  }
}
