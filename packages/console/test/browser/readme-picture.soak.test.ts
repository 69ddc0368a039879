/**
 * Makes the README's picture of the console. It needs a minute to fill the charts. To replace the picture:
 *
 *     QUORUMFS_TEST_SCREENSHOTS=docs npm run jest -- readme-picture
 */
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import { buildOnce, startCluster } from "@quorumfs/test-support";
import { chromiumTimeoutMs, launchChromium } from "./chromium.js";
import { openPage } from "./watched-page.js";

const folder = process.env["QUORUMFS_TEST_SCREENSHOTS"];
const loadMs = folder ? 62_000 : 2000;

test(
  "the overview shows the load",
  async () => {
    buildOnce();
    const browser = await launchChromium();
    const cluster = await startCluster({ nodes: 3, zones: ["a", "b", "c"], console: {} });
    try {
      const client = await cluster.client();
      // The page counts what is stored when it opens, and on a busy machine only rarely after that.
      for (let index = 0; index < 50; index++) await client.put(`files/builds/${index}.tar`, Buffer.alloc(4096));
      const { page, problems } = await openPage(browser, { viewport: { width: 1280, height: 480 } });
      await page.goto(`${cluster.consoleUrl}/#/overview`);
      await page.getByText("1 min", { exact: true }).click();
      const end = Date.now() + loadMs;
      for (let index = 0; Date.now() < end; index++) {
        const name = `files/builds/${index % 50}.tar`;
        await client.put(name, Buffer.alloc(4096, index));
        await Promise.all([client.get(name), client.get(name), client.stat(name)]);
      }
      await page.getByRole("img", { name: /^Operations per second: .*put [1-9]/ }).waitFor();
      if (folder) await page.screenshot({ path: join(folder, "console.png") });
      expect(problems).toEqual([]);
    } finally {
      await browser.close();
      await cluster.close();
    }
  },
  chromiumTimeoutMs + loadMs,
);
