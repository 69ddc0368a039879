import { once } from "node:events";
import { get } from "node:http";
import { text } from "node:stream/consumers";
import { expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { serveHttp } from "../../src/http/adapters/serve-http.js";
import { isDirectFromLoopback } from "../../src/http/own-host.js";
import { metricsRoute } from "../../src/http/routes.js";
import { withoutBucketNames } from "../../src/metrics/bucket-names.js";
import { Metrics } from "../../src/metrics/metrics.js";

function metricsOf(...buckets: readonly string[]): Metrics {
  const metrics = new Metrics();
  const puts = metrics.counter({ name: "test_puts_total", help: "Puts.", labels: ["bucket", "outcome"] });
  const sizes = metrics.histogram({ name: "test_put_bytes", help: "Sizes.", labels: ["bucket"], bounds: [10] });
  for (const bucket of buckets) {
    puts.of({ bucket, outcome: "failed" }).add(2);
    sizes.of({ bucket }).observe(7);
  }
  return metrics;
}

async function scrape(metrics: Metrics, headers: Record<string, string>): Promise<string> {
  const routes = { "/metrics": metricsRoute(() => [metrics]) };
  await using serving = await serveHttp({ host: "127.0.0.1", port: 0, names: ["public"], routes, log: silentLog });
  const [response] = await once(get(`${serving.url}/metrics`, { headers, agent: false }), "response");
  return `${response.statusCode} ${await text(response)}`;
}

test("without their names, the buckets' series are added up, in histograms too", async () => {
  const page = await metricsOf("payroll", 'payroll",odd="} 1').text();
  const shown = withoutBucketNames(page);
  expect(shown.split("\n").filter((line) => /^[^#]/.test(line))).toEqual([
    'test_puts_total{outcome="failed"} 4',
    'test_put_bytes_bucket{le="10"} 2',
    'test_put_bytes_bucket{le="+Inf"} 2',
    "test_put_bytes_sum 14",
    "test_put_bytes_count 2",
  ]);
});

test.each([
  [{}, true],
  [{ "X-Forwarded-For": "192.0.2.1" }, false],
  [{ Host: "public" }, false],
])("a scrape from loopback with the headers %j names the buckets: %s", async (headers, isNamed) => {
  const page = await scrape(metricsOf("payroll"), headers);
  expect(page).toMatch(/^200 .*outcome="failed"\} 2/s);
  expect(page.includes("payroll")).toBe(isNamed);
});

test("another machine does not become local by its Host header", () => {
  const from = (remoteAddress: string) =>
    isDirectFromLoopback({ socket: { remoteAddress }, headers: { host: "localhost:7101" } } as never);
  expect(["::ffff:127.0.0.1", "::1", "192.0.2.1"].map(from)).toEqual([true, true, false]);
});

test("a key that nobody can check is refused, unless the page is whole without it", async () => {
  const headers = { Via: "1.1 proxy", Authorization: `Basic ${btoa("key:secret")}` };
  expect(await scrape(metricsOf("payroll"), headers)).toMatch(/^401 /);
  expect(await scrape(metricsOf(), headers)).toMatch(/^200 /);
});
