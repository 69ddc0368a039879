import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { connect, logIn } from "@quorumfs/client";
import { freePorts, temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { ClusterSecret } from "@quorumfs/security";
import { binary, clone, type Cluster, localPorts, Program, startCluster, waitUntil } from "@quorumfs/test-support";
import { describeIf, testOnLinux } from "@quorumfs/test-support/needs";
import { isSoak } from "@quorumfs/test-support/suite";
import { alertName } from "../../src/alert-rules.js";
import { alerts } from "../../src/alerts.js";
import { dashboards } from "../../src/dashboards/dashboards.js";
import { readText } from "../../src/services.js";
import { Prometheus } from "./prometheus.js";
import { prometheusPrograms } from "./prometheus-programs.js";

const host = "127.0.0.1";
const nodes = 2;

const major = isSoak ? 2 : 3;
const programs = prometheusPrograms(major);
const describeWithPrometheus = describeIf(programs !== undefined, `Prometheus ${major} and its promtool`);

describeWithPrometheus(`promtool ${major}`, () => {
  // The tests of the rules would spend much of their time collecting garbage.
  const env = { ...process.env, GOGC: "400" };
  const promtool = (...args: string[]) => execFileSync(programs.promtool, args, { cwd: clone, env, encoding: "utf8" });

  test.each([
    "deploy/prometheus/prometheus.yml",
    "deploy/prometheus/prometheus-tls.yml",
    "deploy/docker/prometheus.yml",
  ])("%s is a valid configuration", (path) => {
    expect(promtool("check", "config", "--syntax-only", path)).toContain("SUCCESS");
  });

  test("the alert rules are valid", () => {
    expect(promtool("check", "rules", "deploy/prometheus/alerts.yml")).toContain(`${alerts.length} rules found`);
  });

  test("the alert rules pass their tests", () => {
    const tests = ["deploy/prometheus/alerts.test.yml", "deploy/prometheus/alerts-of-weeks.test.yml"];
    expect(promtool("test", "rules", ...tests)).toContain("SUCCESS");
  });
});

describeWithPrometheus(`Prometheus ${major} scraping a real cluster`, () => {
  let directory: TemporaryDirectory;
  let cluster: Cluster<"processes">;
  let workload: Program;
  let prometheus: Prometheus;

  beforeAll(async () => {
    directory = await temporaryDirectory("quorumfs-observe-");
    const random = systemRandom();
    const port = await freePorts({ host, count: nodes + 1, random });
    const workloadPort = await freePorts({ host, count: 1, random });
    const s3Port = await freePorts({ host, count: 1, random });
    const zones = ["rack-1", "rack-2"];
    cluster = await startCluster({
      kind: "processes",
      nodes,
      port,
      dataDir: directory.path,
      zones,
      consolePort: 0,
      metrics: true,
      s3Port,
    });
    const endpoint = cluster.endpoints.join(",");
    workload = new Program(binary("workload"), [
      ...["--endpoint", endpoint, "--duration", "1h", "--rate", "8", "--files", "10", "--timeout", "60s"],
      ...["--metrics-port", String(workloadPort)],
    ]);
    await storeLarge(endpoint);
    await readByS3(endpoint, `http://${cluster.gateway?.address}/files/large`);
    const configuration = readText("deploy/prometheus/prometheus.yml")
      .replaceAll("127.0.0.1:7080", new URL(cluster.consoleUrl ?? "").host)
      .replaceAll("127.0.0.1:7190", `${host}:${workloadPort}`)
      // A local cluster serves the gateway's metrics on the S3 port plus 100.
      .replace("targets: []", `targets: ["${host}:${s3Port + 100}"]`)
      .replaceAll("alerts.yml", `${clone}deploy/prometheus/alerts.yml`)
      .replaceAll(/(interval: )\d+s/g, "$11s");
    prometheus = await Prometheus.start(programs.prometheus, configuration);
    await prometheus.until("every process has been scraped three times", async () => {
      const seen = await prometheus.query("count_over_time(up[30s])");
      return seen.length === nodes + 3 && seen.every(({ value }) => value >= 3);
    });
  });

  afterAll(async () => {
    await prometheus?.[Symbol.asyncDispose]();
    await workload?.[Symbol.asyncDispose]();
    await cluster?.close();
    await directory?.remove();
  });

  /** On a busy machine, a scrape can miss its second. Its process then counts as down until the next one. */
  const untilNone = (what: string, find: () => Promise<readonly unknown[]>) =>
    prometheus.until(what, async () => {
      expect(await find()).toEqual([]);
      return true;
    });

  test("discovers and scrapes every process", async () => {
    await untilNone("no process is down", () => prometheus.query("up == 0"));
    const up = await prometheus.query("up");
    const found = up
      .map(({ labels: { process, node, zone } }) => [process, node, zone].filter(Boolean).join(" "))
      .sort();
    expect(found).toEqual(["datanode 1 rack-1", "datanode 2 rack-2", "s3-gateway", "supernode", "workload"]);
  });

  test.each(dashboards.map((dashboard) => [dashboard.title, dashboard] as const))(
    "dashboard %s: every panel has data",
    async (_title, { rows }) => {
      const queries = rows
        .flatMap(({ panels }) => panels)
        .flatMap(({ title, queries, quiet = false }) =>
          queries.map(({ expr }) => ({ title, expr: withVariablesFilled(expr), quiet })),
        );
      for (const { title, expr, quiet } of queries)
        await untilNone("the panel has data", async () =>
          (await prometheus.query(expr)).length > 0 || quiet ? [] : [`${title}: ${expr}`],
        );
    },
  );

  test("every alert can be evaluated, and none fires except those that the test's load or host can cause", async () => {
    const expected = new Set([
      "LatencyHigh",
      "EventLoopLate",
      "FsyncSlow",
      "ErrorsMany",
      "OperationsRefused",
      "S3LatencyHigh",
    ]);
    // The nodes report the host's real disk.
    const { bavail, blocks } = statfsSync(directory.path);
    if (bavail / blocks < 0.2) expected.add("DiskFilling");
    for (const alert of alerts) {
      if (expected.has(alert.name)) await prometheus.query(alert.expr);
      else await untilNone(`${alertName(alert)} does not fire`, () => prometheus.query(alert.expr));
    }
  });

  test("a killed node raises an alert", async () => {
    const down = alerts.find(({ name }) => name === "NodeDown")?.expr ?? "";
    await cluster.dataNodes[1]?.kill();
    await prometheus.until("the alert fires", async () => {
      const samples = await prometheus.query(down);
      return samples.length === 1 && samples[0]?.labels["node"] === "2";
    });
  });
});

describeWithPrometheus(`Prometheus ${major} with prometheus-tls.yml`, () => {
  testOnLinux(
    "finds all of three machines through one, and the leader after that one has stopped",
    async () => {
      await using cleanup = new AsyncDisposableStack();
      const directory = await temporaryDirectory("quorumfs-observe-");
      cleanup.defer(() => directory.remove());
      const file = (name: string, text: string): string => {
        writeFileSync(join(directory.path, name), text, { mode: 0o600 });
        return join(directory.path, name);
      };
      const secretFile = file("secret", ClusterSecret.generate(systemRandom()));
      const port = await localPorts(182);
      const hosts = ["127.0.0.1", "127.0.0.2", "127.0.0.3"];
      const shared = [
        `--port=${port}`,
        `--s3-port=${port + 181}`,
        `--peers=${hosts.join()}`,
        `--secret-file=${secretFile}`,
      ];
      const servers = hosts.map((one) =>
        cleanup.use(
          new Program(binary("server"), [...shared, `--host=${one}`, `--data-dir=${join(directory.path, one)}`]),
        ),
      );
      await Promise.all(servers.map((server) => server.said(/^ready /m)));

      const login = await logIn(`${host}:${port}`, ClusterSecret.read(secretFile).key);
      await using admin = await connect({ endpoints: [`${host}:${port}`], login });
      const secretKey = randomBytes(20).toString("hex");
      await admin.keys.create("prometheus", { allow: ["observe:*"], pair: { accessKey: "prometheus", secretKey } });
      await waitUntil("three SuperNodes vote", async () => {
        const all = await admin.superNodes.list();
        return all.filter(({ role, state }) => role === "voter" && state === "up").length === 3;
      });
      const configuration = readText("deploy/prometheus/prometheus-tls.yml")
        .replace("localhost:7080", `localhost:${port + 80}`)
        .replaceAll("ca_file: quorumfs-authority.pem", `ca_file: ${file("authority.pem", login.authority)}`)
        .replace("password_file: quorumfs-secret", `password_file: ${file("password", secretKey)}`)
        .replace("targets: []", `targets: ${JSON.stringify(hosts.map((one) => `${one}:${port + 180}`))}`)
        .replace("- alerts.yml", `- ${clone}deploy/prometheus/alerts.yml`);
      await using prometheus = await Prometheus.start(programs.prometheus, configuration);
      const expectWatched = (machines: number) =>
        waitUntil(`${machines} machines are scraped, with the leader`, async () => {
          const up = await prometheus.query("count by (process) (up == 1)");
          const counts = up.map(({ value }) => value).join();
          if (counts !== [machines, machines, machines].join())
            throw new Error(`${counts}\n${await prometheus.problems()}`);
          expect(await prometheus.query(alerts.find(({ name }) => name === "NoLeader").expr)).toEqual([]);
          expect(await prometheus.query("quorumfs_supernode_partitions_unreadable")).toMatchObject([{ value: 0 }]);
          return true;
        });
      await expectWatched(3);
      await servers[0].stop();
      await expectWatched(2);
    },
    900_000,
  );
});

/** Writes and reads chunked files, so that their panels have data. */
async function storeLarge(endpoint: string): Promise<void> {
  await using client = await connect({ endpoints: [endpoint] });
  await client.put("files/large", randomBytes(1_000_000));
  await client.get("files/large");
}

/** Reads often enough for the gateway to collect garbage, which the dashboard also shows. */
async function readByS3(endpoint: string, url: string): Promise<void> {
  await using client = await connect({ endpoints: [endpoint] });
  await client.keys.create("anonymous", { allow: ["read:files"] });
  await waitUntil("the gateway knows the key", async () => (await fetch(url, { method: "HEAD" })).ok);
  for (let count = 0; count < 100; count += 1) await (await fetch(url)).arrayBuffer();
}

/** Fills in Grafana's variables as if All were selected and samples were a second apart. */
function withVariablesFilled(expression: string): string {
  return expression.replaceAll("$__rate_interval", "30s").replaceAll(/\$(node|bucket)\b/g, ".*");
}
