/** Working with more files than one page lists. Apart from dropping files and one test of the mouse, everything is done by keyboard. */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { Semaphore } from "@quorumfs/core";
import { temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import { buildOnce, type Cluster, startCluster, waitUntil } from "@quorumfs/test-support";
import { chunkFiles, flipByte } from "@quorumfs/test-support/disks";
import { isSoak } from "@quorumfs/test-support/suite";
import { unzipSync } from "fflate";
import type { Browser, CDPSession, Locator, Page } from "playwright-core";
import { expectAccessibleOnAllScreens, pressByKeyboard, saveScreenshot, screens, useScreen } from "./accessibility.js";
import { chromiumTimeoutMs, launchChromium } from "./chromium.js";
import { openPage } from "./watched-page.js";

const oddNames = ["Übersicht café", "100% #1?&+", "日本語 🎉", `<b>"it's"`, "long-".repeat(20)];
const nameOf = (index: number): string => `${String(index).padStart(4, "0")} ${oddNames[index % 5]}.txt`;
/** Each file contains its own path. */
const flat = Array.from({ length: 1200 }, (_, index) => `flat/${nameOf(index)}`);
const nested = flat.slice(0, 260).map((_, index) => `nested/${oddNames[index % 5]}/${index % 7}/${nameOf(index)}`);

let local: TemporaryDirectory;
let cluster: Cluster;
let client: QuorumFs;
let browser: Browser;
let page: Page;
let session: CDPSession;
let problems: string[];

beforeAll(async () => {
  buildOnce();
  local = await temporaryDirectory("quorumfs-drop-");
  browser = await launchChromium();
  cluster = await startCluster({ nodes: 1, console: {}, superNode: { partitions: 16 } });
  client = await cluster.client();
  await putAll([...flat, ...nested]);
  await client.put("files/flat/1177 largest.log", "a line of the log\n".repeat(10_000));
}, chromiumTimeoutMs);

afterAll(async () => {
  await browser?.close();
  await cluster?.close();
  await local?.remove();
});

afterEach(() => expect(problems).toEqual([]));

const rows = (): Locator => page.locator("table.files tbody tr");
const tray = (): Locator => page.locator(".tray");
const focused = (): Promise<string> => page.locator(":focus").innerText();
const see = (text: string | RegExp): Promise<void> => page.getByText(text).first().waitFor();
const press = (name: string, within = page.locator("body")): Promise<void> =>
  pressByKeyboard(within.getByRole("button", { name, exact: true }));
const contentOf = async (path: string): Promise<string> =>
  Buffer.from((await client.get(`files/${path}`)).content).toString();

async function putAll(paths: readonly string[]): Promise<void> {
  const turns = new Semaphore({ unitsMax: 64 });
  await Promise.all(paths.map((path) => turns.run(() => client.put(`files/${path}`, path, { timeoutMs: 60_000 }))));
}

async function pathsIn(prefix: string): Promise<readonly string[]> {
  const paths = [];
  for await (const { path } of client.list("files", { prefix })) paths.push(path);
  return paths;
}

async function open(path: string): Promise<void> {
  await page.goto(`${cluster.consoleUrl}/#/files/files/${path}`);
  await page
    .locator(".trail [aria-current]")
    .getByText(path.split("/").findLast(Boolean) ?? "")
    .waitFor();
  if (path.endsWith("/")) await see(/\d items?$/);
}

async function keys(...names: readonly string[]): Promise<void> {
  for (const name of names) await page.keyboard.press(name);
}

/** @returns the paths of the top-level files and folders */
async function writeLocal(files: Readonly<Record<string, string>>): Promise<string[]> {
  for (const [path, content] of Object.entries(files)) {
    await mkdir(dirname(join(local.path, path)), { recursive: true });
    await writeFile(join(local.path, path), content);
  }
  return [...new Set(Object.keys(files).map((path) => join(local.path, path.replace(/\/.*/, ""))))];
}

async function choose(button: string, files: Readonly<Record<string, string>>): Promise<void> {
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), press(button)]);
  await chooser.setFiles(await writeLocal(files));
}

/** A script for the page, which gives the bytes of a short WebM file that is 300 px wide. */
const recordVideo = `new Promise((resolve) => {
  const canvas = document.createElement("canvas");
  const recorder = new MediaRecorder(canvas.captureStream(), { mimeType: "video/webm;codecs=vp8" });
  const drawing = setInterval(() => canvas.getContext("2d").fillRect(Math.random() * 300, 50, 9, 9), 20);
  const parts = [];
  recorder.ondataavailable = ({ data }) => parts.push(data) && new Blob(parts).size > 1000 && recorder.stop();
  recorder.onstop = async () => resolve(clearInterval(drawing) ?? [...new Uint8Array(await new Blob(parts).arrayBuffer())]);
  recorder.start(100);
})`;

/** One second as a WAV file: one channel, with 8,000 samples of one byte. */
function silence(): Buffer {
  const head = "52494646641f000057415645666d74201000000001000100401f0000401f00000100080064617461401f0000";
  return Buffer.concat([Buffer.from(head, "hex"), Buffer.alloc(8000, 128)]);
}

const limitUploads = (uploadThroughput: number): Promise<unknown> =>
  session.send("Network.emulateNetworkConditions", {
    offline: false,
    latency: 0,
    downloadThroughput: -1,
    uploadThroughput,
  });

// The phone's screen is the harder one, so the desktop's is left to the soak tests. Accessibility is always checked on
// both.
const [desktop, phone] = screens;
const screen = isSoak ? desktop : phone;

/** CI checks only one of these states. */
async function expectAccessible(name: string): Promise<void> {
  if (!isSoak && name !== "delete") return saveScreenshot(page, name);
  await expectAccessibleOnAllScreens(page, name);
  await useScreen(page, screen);
}

describe(`on a screen of ${screen.width} px`, () => {
  const home = "work";

  beforeAll(async () => {
    ({ page, problems } = await openPage(browser));
    session = await page.context().newCDPSession(page);
    await useScreen(page, screen);
  });
  afterAll(() => page.close());

  test("loads more while scrolling, and returns to the same place after Back and after a reload", async () => {
    await open("flat/");
    await see("more than 1,000 items");
    expect(await rows().count()).toBe(100);
    await keys("/", "ArrowDown");
    for (let count = 100; count <= 1000; count += 100) {
      await keys("End");
      await rows().nth(count).waitFor();
    }
    await keys("PageDown");
    expect(await focused()).toBe(nameOf(1014));
    const scrollY = await page.evaluate<number>("scrollY");
    await keys("Enter");
    await see(`flat/${nameOf(1014)}`);
    for (const comeBack of [() => page.goBack(), () => page.reload()]) {
      await comeBack();
      await page.locator("a:focus", { hasText: nameOf(1014) }).waitFor();
      // The headline above the rows may have become a line or two longer.
      expect(Math.abs((await page.evaluate<number>("scrollY")) - scrollY)).toBeLessThan(100);
    }
  });

  test("filters and sorts the whole folder, not only what is loaded", async () => {
    await keys("/");
    await page.keyboard.insertText("95 üBERSICHT");
    await see("12 of 1,201 items");
    await press("Name");
    expect(await rows().first().innerText()).toContain(nameOf(1195));
    await keys("/", "Enter", "Enter");
    await see(`flat/${nameOf(1195)}`);
    await pressByKeyboard(page.getByRole("link", { name: "flat", exact: true }));
    await see("12 of 1,201 items");
    await keys("Space", "Shift+ArrowDown");
    await expectAccessible("filtered");
    await keys("Escape", "/", "Backspace");
    for (const column of ["Size", "Modified"]) {
      await press(column, page.locator("thead"));
      expect(await rows().first().innerText()).toContain("1177 largest.log");
    }
  });

  test("selects everything, also rows that are not shown yet", async () => {
    await press("Name", page.locator("thead"));
    await page.reload();
    await see("more than 1,000 items");
    await keys("/", "Enter", "Control+a");
    await see("1,201 selected");
  });

  test("downloads selected folders as one ZIP file", async () => {
    await open("nested/");
    await keys("Space", "End", "Space");
    await see("2 selected");
    const [download] = await Promise.all([page.waitForEvent("download"), press("Download")]);
    expect(download.suggestedFilename()).toBe("nested.zip");
    const unpacked = Object.entries(unzipSync(await readFile(await download.path())));
    expect(unpacked.map(([name]) => `nested/${name}`).sort()).toEqual(
      nested.filter((path) => /^nested\/(100%|日本語)/.test(path)).sort(),
    );
    expect(unpacked.filter(([name, bytes]) => Buffer.from(bytes).toString() !== `nested/${name}`)).toEqual([]);
  });

  test("says which names a ZIP file changes, and why it has broken off", async () => {
    await putAll(["odd/f/x", "odd/f/x/a"]);
    const before = await chunkFiles(cluster.nodes[0].dataDir);
    await client.put("files/odd/f/y", Buffer.alloc(300_000, "y"));
    for (const path of await chunkFiles(cluster.nodes[0].dataDir))
      if (!before.includes(path)) await flipByte(path, 200_000);
    await open("odd/");
    await keys("Space");
    await press("Download", page.locator(".selection"));
    await see("f/x/ becomes f/x (2)/");
    await press("Download", page.getByRole("dialog"));
    await see("The ZIP file is incomplete: cannot read odd/f/y");
    await press("Dismiss", page.locator(".toast", { hasText: "incomplete" }));
    await client.delete("files/odd/f/y");
  });

  test("deletes selected files and folders after counting them, but not a file that has changed since", async () => {
    await putAll(["a", "b", ...nested, "nested2"].map((path) => `${home}/old/${path}`));
    await open(`${home}/old/`);
    await keys("Shift+ArrowDown", "Shift+ArrowDown", "Delete");
    await see("This deletes 262 files");
    await expectAccessible("delete");
    await client.put(`files/${home}/old/b`, "newer");
    await press("Delete", page.getByRole("dialog"));
    await see("Deleted 261 of 262 files. Kept 1 file that changed");
    await see(/^2 items/);
    expect(await pathsIn(`${home}/old/`)).toEqual([`${home}/old/b`, `${home}/old/nested2`]);
    expect(await focused()).toBe("nested2");
    await press("Dismiss", page.locator(".toast", { hasText: "Kept" }));
  });

  test("uploads dropped files and folders, also empty ones, although a toast vanishes under the pointer", async () => {
    await open(`${home}/dropped/`);
    const paths = ["single.txt", ...flat.slice(0, 25), ...nested.slice(0, 9)];
    const files = await writeLocal(Object.fromEntries(paths.map((path) => [path, path])));
    for (const name of ["empty", "known"]) await mkdir(join(local.path, "nested", name));
    await client.put(`files/${home}/dropped/nested/known/`, "");
    // The drop is at the top, where a phone has its toasts. This one ends at the worst moment.
    await page.evaluate(`{
      const toast = Object.assign(document.createElement("div"), { className: "toast", textContent: "Done" });
      toast.ondragenter = () => toast.remove();
      document.querySelector(".toasts").replaceChildren(toast);
    }`);
    const data = { items: [], files, dragOperationsMask: 1 };
    const drag = (type, y: number) => session.send("Input.dispatchDragEvent", { type, x: 300, y, data });
    const overlay = page.getByText("Drop to upload into");
    await drag("dragEnter", 600);
    await drag("dragOver", 600);
    await overlay.waitFor();
    await drag("drop", 20);
    await overlay.waitFor({ state: "hidden" });
    await page.evaluate(`document.querySelector(".toasts").replaceChildren()`);
    await tray().getByText("37 of 37 items uploaded").waitFor({ timeout: 120_000 });
    expect(await pathsIn(`${home}/dropped/nested/empty`)).toEqual([`${home}/dropped/nested/empty/`]);
    await see(/^3 items/);
    expect((await client.stat(`files/${home}/dropped/single.txt`)).file.attributes).toEqual({
      "content-type": "text/plain",
    });
    expect(await Promise.all(paths.map((path) => contentOf(`${home}/dropped/${path}`)))).toEqual(paths);
  });

  test("asks before it replaces a file", async () => {
    const [a, b, large] = [`${home}/docs/a`, `${home}/docs/b`, `${home}/docs/large`];
    await putAll([a, b, large]);
    await open(`${home}/`);
    await choose("Upload folder", { "docs/a": "new", "docs/b": "new", "docs/c": "new", "docs/large": "x".repeat(2e6) });
    await see("The browser leaves out empty folders.");
    await see("3 files already exist. Replace them?");
    await expectAccessible("replace");
    expect(await Promise.all([a, b, large].map(contentOf))).toEqual([a, b, large]);
    await press(`Skip ${a}`);
    await press("Replace all");
    await see("3 of 4 files uploaded, 1 skipped");
    expect([await contentOf(a), await contentOf(b), (await contentOf(large)).length]).toEqual([a, "new", 2e6]);
  });

  test("the upload tray shows rate and time left, warns before the page closes, and can cancel and retry", async () => {
    await session.send("Network.enable");
    await limitUploads(30_000);
    await choose("Upload files", { "video.bin": "v".repeat(5e6) });
    await pressByKeyboard(page.getByRole("link", { name: "Buckets" }));
    await see(/iB\/s · \d+ \w+ left/);
    await expectAccessible("tray");
    const [warning] = await Promise.all([page.waitForEvent("dialog"), session.send("Page.close")]);
    expect(warning.type()).toBe("beforeunload");
    await warning.dismiss();
    await press("Cancel all");
    await see("0 of 1 file uploaded, 1 cancelled");
    expect(await pathsIn(`${home}/video`)).toEqual([]);
    await limitUploads(-1);
    await page.context().setOffline(true);
    await press("Retry all");
    await see("0 of 1 file uploaded, 1 failed");
    await page.context().setOffline(false);
    await press(`Retry ${home}/video.bin`);
    await see("1 of 1 file uploaded");
    expect(await contentOf(`${home}/video.bin`)).toHaveLength(5e6);
    await open("flat/");
    // In one step, because the headline above both may change its height at any time.
    const box = (selector: string) => `document.querySelector("${selector}").getBoundingClientRect()`;
    expect(await page.evaluate(`${box(".tray")}.top - ${box("table.files")}.bottom`)).toBeGreaterThanOrEqual(0);
    await open("nested/");
    await saveScreenshot(page, "tray-finished");
    await press("Clear finished");
    await tray().waitFor({ state: "hidden" });
  });

  test("previews text and images, and says when it cannot", async () => {
    await open("flat/1177 largest.log");
    await see("The first 128 KiB of 176 KiB.");
    await client.put("files/shown/photo.JPG", await page.screenshot({ type: "jpeg", caret: "initial" }));
    await client.put("files/shown/drawing.svg", '<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"/>');
    const typed = (type: string) => ({ attributes: { "content-type": type } });
    await client.put("files/shown/5f3a", (await client.get("files/shown/drawing.svg")).content, typed("image/svg+xml"));
    await client.put("files/shown/notes.png", "not a picture", typed("text/plain"));
    await open("shown/notes.png");
    await see("not a picture");
    await client.put("files/shown/zeros", new Uint8Array(100));
    for (const [name, width] of [
      ["drawing.svg", 9],
      ["5f3a", 9],
      ["photo.JPG", screen.width],
    ] as const) {
      await open(`shown/${name}`);
      await page.getByAltText(`Preview of shown/${name}`).waitFor();
      expect(await page.evaluate("document.querySelector('main img').naturalWidth")).toBe(width);
    }
    await expectAccessible("preview");
    await open("shown/zeros");
    await see("This kind of file has no preview.");
  });

  test("plays video and sound, shows a PDF file, and runs no script of a file", async () => {
    const script = "<script>localStorage.ran = 'yes'</script>";
    const files = {
      "clip.webm": Buffer.from(await page.evaluate<number[]>(recordVideo)),
      "tone.wav": silence(),
      "paper.pdf": await page.pdf({ pageRanges: "1" }),
      "broken.mp4": script,
      "page.html": script,
      "page.pdf": script,
      "active.svg": `<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9">${script}</svg>`,
    };
    for (const [name, content] of Object.entries(files)) await client.put(`files/shown/${name}`, content);
    for (const [name, isLoaded] of [
      ["clip.webm", "document.querySelector('video')?.videoWidth === 300"],
      ["tone.wav", "document.querySelector('audio')?.duration === 1"],
    ]) {
      await open(`shown/${name}`);
      const condition = () => page.evaluate<boolean>(isLoaded);
      await waitUntil(`${name} is loaded`, condition);
    }
    await expectAccessible("preview-sound");
    for (const name of ["page.pdf", "paper.pdf"]) {
      await open(`shown/${name}`);
      const frame = await (await page.getByTitle(`Preview of shown/${name}`).elementHandle())?.contentFrame();
      await frame?.waitForURL(/files\/preview/);
      expect(await frame?.evaluate("document.contentType")).toBe("application/pdf");
    }
    await expectAccessible("preview-pdf");
    await open("shown/broken.mp4");
    await see("This browser cannot play the file.");
    await open("shown/active.svg");
    await page.getByAltText("Preview of shown/active.svg").waitFor();
    await open("shown/page.html");
    await see(script);
    expect(await page.evaluate("localStorage.ran")).toBeUndefined();
  });

  test("a click with Shift selects a range", async () => {
    await open("nested/");
    await rows().nth(0).getByRole("checkbox").click();
    await rows()
      .nth(3)
      .getByRole("checkbox")
      .click({ modifiers: ["Shift"] });
    await see("4 selected");
  });

  test("says that a folder of more than 100,000 files is listed in part, and advises nothing that deletes more", async () => {
    await client.put("files/huge/inner/a", "");
    // Writing this many files would take minutes, so the pages of an endless folder are made from one real entry.
    const real = await (await fetch(`${cluster.consoleUrl}/api/files?bucket=files&prefix=huge/inner/`)).json();
    const pathOf = (index: number): string => `huge/inner/${String(index).padStart(6, "0")}`;
    await page.route(
      ({ pathname, searchParams }) => pathname === "/api/files" && searchParams.get("prefix") === "huge/inner/",
      (route) => {
        const after = Number(new URL(route.request().url()).searchParams.get("after")?.slice(-6));
        const entries = Array.from({ length: 1000 }, (_, at) => ({ ...real.entries[0], path: pathOf(after + at + 1) }));
        return route.fulfill({ json: { ...real, entries, nextAfter: pathOf(after + 1000) } });
      },
    );
    const dialog = page.getByRole("dialog");
    const slowly = { timeout: 120_000 };
    await open("huge/inner/");
    await keys("/", "Enter", "Control+a");
    await page.getByText("100,000 selected").waitFor(slowly);
    await see("This folder is listed only in part: the console shows its first 100,000 items.");
    await keys("Delete");
    await dialog.getByText("This deletes 100,000 files").waitFor(slowly);
    await dialog.getByText("Whatever is not listed stays.").waitFor();
    await press("Cancel", dialog);

    await page.goto(`${cluster.consoleUrl}/#/files/files/huge/?deleted`);
    await see(/^1 item/);
    await keys("/", "Enter", "Delete");
    const advice = dialog.getByText("For more than 100,000 versions");
    expect(await advice.innerText(slowly)).toContain("a lifecycle rule with --expire-deleted");
    await press("Cancel", dialog);
    await page.unrouteAll({ behavior: "ignoreErrors" });
  });
});
