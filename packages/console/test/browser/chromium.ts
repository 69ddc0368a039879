import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { type Browser, chromium } from "playwright-core";

/** Chromium's names in distributions and vendors' packages. */
const names = ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable"];

const disabledFeatures = [
  // Chromium draws parts of its own window as web pages, which cost more than ours although nobody sees them.
  "WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,InitialWebUI,WebUIReloadButton,PreloadTopChromeWebUI",
  "SpareRendererForSitePerProcess",
  // Our list replaces Playwright's. These of it would delay input, change requests, or ask other hosts.
  "AvoidUnnecessaryBeforeUnloadCheckSync,PaintHolding,HttpsUpgrades,HttpsFirstBalancedModeAutoEnable",
  "AimEnabled,LensOverlay,MediaRouter,NetworkTimeServiceQuerying,OptimizationHints,PreconnectToSearch",
];

const args = [
  // Chromium's sandbox refuses root, and containers often lack what it needs; only our own page is opened.
  "--no-sandbox",
  "--disable-gpu",
  "--disable-dev-shm-usage",
  "--disable-quic",
  `--disable-features=${disabledFeatures.join()}`,
  // Whatever features a later version adds, they reach no other host.
  "--no-proxy-server",
  "--host-resolver-rules=MAP console.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.*",
];

/** Enough to update the package lists and install 100 MB. */
export const chromiumTimeoutMs = 300_000;

/**
 * Launches headless Chromium: the one in `CHROMIUM`, else the one on the path, else Debian's package, which is
 * installed if we are root.
 *
 * @throws Error with instructions if there is none
 */
export function launchChromium(): Promise<Browser> {
  const executablePath = process.env["CHROMIUM"] ?? onPath() ?? installed();
  if (executablePath === undefined) {
    throw new Error(
      "these tests drive the console in Chromium, which is not here and could not be installed by apt-get: " +
        "install it (apt-get install chromium), or name one by the environment: CHROMIUM=/path/to/chrome",
    );
  }
  // Containers often have no locale, and Chromium then cannot read a dropped file whose name is not ASCII.
  return chromium.launch({ executablePath, args, env: { ...process.env, LC_ALL: "C.UTF-8" } });
}

function onPath(): string | undefined {
  const directories = (process.env["PATH"] ?? "").split(delimiter).filter((directory) => directory !== "");
  return names
    .flatMap((name) => directories.map((directory) => join(directory, name)))
    .find((path) => existsSync(path));
}

function installed(): string | undefined {
  if (process.getuid?.() !== 0) return undefined;
  const install = () => succeeds("apt-get", ["install", "--yes", "--no-install-recommends", "chromium"]);
  return install() || (succeeds("apt-get", ["update"]) && install()) ? onPath() : undefined;
}

function succeeds(command: string, args: readonly string[]): boolean {
  const environment = { ...process.env, DEBIAN_FRONTEND: "noninteractive" };
  return spawnSync(command, args, { stdio: "ignore", env: environment }).status === 0;
}
