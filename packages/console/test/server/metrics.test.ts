import { describe, expect, test } from "@jest/globals";
import { Metrics } from "@quorumfs/service/metrics";
import { localPorts, startCluster } from "@quorumfs/test-support";
import { askRaw } from "@quorumfs/test-support/console-requests";
import { turnUntil } from "@quorumfs/test-support/fakes";
import { consoleFor, noCluster } from "../support/own-console.js";

const host = "127.0.0.1";

describe("metrics", () => {
  test("serves the SuperNode's metrics in Prometheus format, and the list of targets", async () => {
    await using cluster = await startCluster({ nodes: 1, console: true });
    const url = cluster.consoleUrl ?? "";
    const { headers, text } = await askRaw(url, "/metrics");
    expect(headers["content-type"]).toBe("text/plain; version=0.0.4; charset=utf-8");
    expect(text).toMatch(/^# HELP quorumfs_supernode_\w+ /m);
    for (const line of text.split("\n").filter((each) => each !== "" && !each.startsWith("#"))) {
      expect(line).toMatch(/^[a-z_]+(\{.*\})? [-+\dNIe.a-z]+$/i);
    }
    const targets = await askRaw(url, "/metrics/targets");
    expect(targets.headers["content-type"]).toBe("application/json; charset=utf-8");
    // The DataNodes of an in-process cluster serve no metrics.
    expect(targets.json).toEqual([{ targets: [new URL(url).host], labels: { process: "supernode" } }]);
    await cluster.kill("supernode");
    expect((await askRaw(url, "/metrics/targets")).status).toBe(503);
    expect((await askRaw(url, "/metrics")).status).toBe(200);
  });

  test("answers a scrape completely or not at all during startup and shutdown", async () => {
    const port = await localPorts(1);
    const metrics = new Metrics();
    metrics.counter({ name: "quorumfs_test_scrapes_total", help: "Nothing." }).of().add(1);
    const seen = { whole: 0, refused: 0 };
    let over = false;
    const scraping = (async () => {
      while (!over) {
        const answer = await askRaw(`http://${host}:${port}`, "/metrics").catch((error: unknown) => ({ error }));
        if ("error" in answer) {
          const expected: unknown = expect.stringMatching(/^(ECONNREFUSED|ECONNRESET|EPIPE)$/);
          expect(answer.error).toMatchObject({ code: expected });
          seen.refused += 1;
        } else {
          const expected: unknown = expect.stringMatching(/_total 1\n+$/);
          expect(answer).toMatchObject({ status: 200, text: expected });
          seen.whole += 1;
        }
      }
    })();
    let failed = false;
    scraping.catch(() => (failed = true));
    await turnUntil(() => failed || seen.refused > 0);
    const page = await consoleFor(noCluster, { config: { port }, metrics: () => [metrics] });
    await turnUntil(() => failed || seen.whole > 5);
    const before = seen.refused;
    await page.close();
    await turnUntil(() => failed || seen.refused > before);
    over = true;
    await scraping;
  });
});
