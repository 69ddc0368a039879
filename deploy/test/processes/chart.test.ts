/** Checks the chart as far as Helm can without a cluster. `chart.soak.test.ts` in the testkit installs it. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { expect, test } from "@jest/globals";
import { readDeclaration } from "@quorumfs/test-support/cli-internals";
import { describeWith } from "@quorumfs/test-support/needs";
import { readText, renderChart } from "../../src/services.js";
import { run } from "../../src/settings-reference.js";

const everything = {
  replicaCount: 5,
  secret: { existingSecret: "mine" },
  buckets: [{ name: "uploads", versioning: true, quota: 5_000_000_000 }],
  keys: [
    { name: "app", allow: ["read,write:uploads"] },
    { name: "ci", allow: ["read:uploads"], existingSecret: "ci", secretKeyKey: "password" },
    { name: "anonymous", allow: ["read:uploads/public/"] },
  ],
  s3: { allowHttp: false, tlsSecret: "tls" },
  ingress: { s3: { host: "s3.example.com", tlsSecret: "tls" }, console: { host: "console.example.com" } },
  metrics: { serviceMonitor: true, alerts: true, caSecret: "ca", labels: { release: "prometheus" } },
  settings: { "log-level": "debug", capacity: 5_000_000_000, "pin-writes": false },
};

const containerOf = (objects, kind) => objects.find((one) => one.kind === kind).spec.template.spec.containers[0];

test("the chart has the package's version", () => {
  const { version } = JSON.parse(readText("package.json"));
  expect(readText("deploy/helm/quorumfs/Chart.yaml")).toContain(`version: ${version}\nappVersion: ${version}\n`);
});

describeWith("helm")("the Helm chart", () => {
  test.each([{ replicaCount: 1 }, everything])("the server accepts the settings of $replicaCount pods", (values) => {
    const objects = renderChart(values);
    const args = containerOf(objects, "StatefulSet").args.map((text) => text.replace("$(POD_NAME)", "quorumfs-0"));
    const { data } = objects.find(({ kind }) => kind === "ConfigMap");
    const { self, peers } = JSON.parse(run("quorumfs-server", [...args, "--print-config"], data));
    expect(peers).toHaveLength(values.replicaCount);
    expect(peers[0]).toEqual(self);
  });

  test("quorumfs apply accepts the Job's file, and a Secret is generated only for keys that name none", async () => {
    const objects = renderChart(everything);
    const { env } = containerOf(objects, "Job");
    const environment = Object.fromEntries(
      env.map(({ name, value, valueFrom }) => [
        name,
        value ?? `${valueFrom.secretKeyRef.name}.${valueFrom.secretKeyRef.key}`,
      ]),
    );
    const { buckets, keys } = await readDeclaration(environment.DECLARED, { environment, file: "-" });
    expect(buckets.items).toMatchObject([{ settings: { versioning: "enabled", quotaBytes: 5_000_000_000 } }]);
    expect(keys.items.map(({ pair }) => pair?.secretKey)).toEqual([
      "quorumfs-key-app.AWS_SECRET_ACCESS_KEY",
      "ci.password",
      undefined,
    ]);
    expect(objects.flatMap(({ kind, metadata }) => (kind === "Secret" ? [metadata.name] : []))).toEqual([
      "quorumfs-key-app",
    ]);
  });

  test("every generated Secret outlives the release", () => {
    const secrets = renderChart({ keys: everything.keys }).filter(({ kind }) => kind === "Secret");
    expect(secrets.map(({ metadata }) => metadata.annotations["helm.sh/resource-policy"])).toEqual(["keep", "keep"]);
  });

  test.each([
    ["up up up", true],
    ["down up up", false],
    ["up down up", false],
    ["up up down", true],
    ["down down down", true],
  ])("with the pods %s, an upgrade may begin: %s", async (pods, mayBegin) => {
    const hosts = { up: "127.0.0.1", down: "localhost" };
    await using probes = createServer(({ headers }, response) =>
      response.writeHead(headers.host.startsWith(hosts.up) ? 200 : 503).end(),
    );
    await once(probes.listen(0, hosts.up), "listening");
    const hooks = renderChart({ awaitPods: { seconds: 0 } }).filter(({ metadata }) =>
      metadata.annotations?.["helm.sh/hook"]?.includes("pre-upgrade"),
    );
    const container = containerOf(hooks, "Job");
    const env = {
      ...Object.fromEntries(container.env.map(({ name, value }) => [name, value])),
      PROBE_PORT: probes.address().port,
      QUORUMFS_PEERS: pods
        .split(" ")
        .map((state) => hosts[state])
        .join(),
    };
    const [code] = await once(execFile(process.execPath, container.command.slice(1), { env }), "exit");
    expect(code).toBe(mayBegin ? 0 : 1);
  });

  test.each([
    [{ replicaCount: 2 }, "replicaCount"],
    [{ replicas: 3 }, "replicas"],
    [{ settings: { peers: "elsewhere" } }, "peers"],
    [{ keys: [{ name: "app", allow: ["all:*"], secretKey: "in the values" }] }, "secretKey"],
  ])("the schema refuses %j", (values, word) => {
    expect(() => renderChart(values)).toThrow(word);
  });
});
