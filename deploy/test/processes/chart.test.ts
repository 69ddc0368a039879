/** Checks the chart as far as Helm can without a cluster. `chart.soak.test.ts` in the testkit installs it. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { symlink, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { text as readStream } from "node:stream/consumers";
import { promisify } from "node:util";
import { expect, test } from "@jest/globals";
import { formatLogin } from "@quorumfs/client";
import { commandScript } from "@quorumfs/platform";
import { startCluster } from "@quorumfs/test-support";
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

/** A value from a Secret is made of the names of the Secret and its field. */
const environmentOf = ({ env }) =>
  Object.fromEntries(
    env.map(({ name, value, valueFrom }) => [
      name,
      value ?? `${valueFrom.secretKeyRef.name}.${valueFrom.secretKeyRef.key}`,
    ]),
  );

test("the chart has the package's version", () => {
  const { version } = JSON.parse(readText("package.json"));
  expect(readText("deploy/helm/quorumfs/Chart.yaml")).toContain(`version: ${version}\nappVersion: ${version}\n`);
});

describeWith("helm")("the Helm chart", () => {
  test.each([{ replicaCount: 1 }, everything])("the server accepts the settings of $replicaCount pods", (values) => {
    const objects = renderChart(values);
    const args = containerOf(objects, "StatefulSet").args.map((text) => text.replace("$(POD_NAME)", "quorumfs-0"));
    const { data } = objects.find(({ metadata }) => metadata.name === "quorumfs-peers");
    const { self, peers } = JSON.parse(run("quorumfs-server", [...args, "--print-config"], data));
    expect(peers).toHaveLength(values.replicaCount);
    expect(peers[0]).toEqual(self);
  });

  test.each([
    [{ replicaCount: 5 }, 3, 0],
    [{ replicaCount: 6 }, 5, 2],
    [{ replicaCount: 6, superNodes: 3 }, 3, 2],
  ])("a new cluster with %j has %i SuperNodes, and a default scheme for %i failures", (values, count, survives) => {
    const objects = renderChart(values);
    const args = containerOf(objects, "StatefulSet").args.map((text) => text.replace("$(POD_NAME)", "quorumfs-0"));
    const { data } = objects.find(({ metadata }) => metadata.name === "quorumfs-peers");
    expect(args).toContain(`--supernodes=${count}`);
    const { firstProtection } = JSON.parse(run("quorumfs-server", [...args, "--print-config"], data));
    expect(firstProtection).toMatchObject({ survives });
  });

  test("quorumfs apply accepts the Job's file, and a Secret is generated only for keys that name none", async () => {
    const objects = renderChart(everything);
    const environment = environmentOf(containerOf(objects, "Job"));
    const file = JSON.stringify({ ...JSON.parse(environment.DECLARED), name: "values" });
    const { buckets, keys } = await readDeclaration(file, { environment, file: "-" });
    expect(buckets.items).toMatchObject([{ settings: { versioning: "enabled", quotaBytes: 5_000_000_000 } }]);
    expect(keys.items.map(({ pair }) => pair?.secretKey)).toEqual([
      "quorumfs-key-app.AWS_SECRET_ACCESS_KEY",
      "ci.password",
      undefined,
      "quorumfs-key-helm-prometheus.AWS_SECRET_ACCESS_KEY",
    ]);
    expect(objects.flatMap(({ kind, metadata }) => (kind === "Secret" ? [metadata.name] : []))).toEqual([
      "quorumfs-key-app",
      "quorumfs-key-helm-prometheus",
    ]);
  });

  test.each([
    [{}, "https"],
    [{ allowHttp: true }, "http"],
  ])("with the S3 values %j, clients and the Ingress use %s", (s3, scheme) => {
    const ingress = { s3: { host: "s3.example.com" }, console: { host: "console.example.com" } };
    const objects = renderChart({ s3, ingress, keys: [everything.keys[0]] });
    expect(containerOf(objects, "StatefulSet").args).toEqual(
      expect.arrayContaining([`--allow-http=${scheme === "http"}`, `--public-url=${scheme}://s3.example.com`]),
    );
    const { data } = objects.find(({ metadata }) => metadata.name === "quorumfs-key-app");
    expect(atob(data.AWS_ENDPOINT_URL)).toBe(`${scheme}://quorumfs.default.svc.cluster.local:9000`);
    const secured = objects.filter(({ kind, spec }) => kind === "Ingress" && spec.tls);
    expect(secured.map(({ spec, metadata }) => [spec.tls[0].hosts[0], ...Object.values(metadata.annotations)])).toEqual(
      [["console.example.com", "HTTPS"], ...(scheme === "https" ? [["s3.example.com", "HTTPS"]] : [])],
    );
  });

  test("Prometheus verifies every pod, and sends its key to those that name buckets", () => {
    const objects = renderChart({ metrics: { serviceMonitor: true } });
    const { endpoints } = objects.find(({ kind }) => kind === "ServiceMonitor").spec;
    const tlsConfig = { serverName: "localhost", ca: { configMap: { name: "quorumfs-authority", key: "ca.crt" } } };
    expect(endpoints.map((endpoint) => endpoint.tlsConfig)).toEqual([tlsConfig, tlsConfig, tlsConfig]);
    const { name, key } = endpoints.find(({ port }) => port === "node-metrics").basicAuth.password;
    expect(objects.find(({ metadata }) => metadata.name === name).data).toHaveProperty(key);
    expect(endpoints.find(({ port }) => port === "console").basicAuth.password).toEqual({ name, key });
  });

  test("the Job ends the access that has left the values, and none that was given by hand", async () => {
    await using cluster = await startCluster({ kind: "secure", nodes: 1 });
    const { admin, directory } = cluster;
    // In place of Kubernetes. The soak test has the real one.
    const configMaps = {};
    await using api = createServer((request, response) => {
      void readStream(request).then((patch) => {
        const data = Object.assign((configMaps[request.url] ??= {}), patch && JSON.parse(patch).data);
        return response.end(JSON.stringify({ data }));
      });
    });
    await once(api.listen(0, "127.0.0.1"), "listening");
    await symlink(commandScript("quorumfs"), join(directory, "quorumfs"));
    await writeFile(join(directory, "login.json"), formatLogin(await cluster.login()), { mode: 0o600 });
    await writeFile(join(directory, "token"), "token");
    const upgrade = async (values) => {
      const { NODE_EXTRA_CA_CERTS: _, SCRIPT, ...ofJob } = environmentOf(containerOf(renderChart(values), "Job"));
      const env = {
        ...ofJob,
        HOME: directory,
        PATH: [directory, dirname(process.execPath), process.env.PATH].join(":"),
        QUORUMFS_LOGIN: join(directory, "login.json"),
        CONFIG_MAPS: `http://127.0.0.1:${api.address().port}/quorumfs`,
        TOKEN_FILE: join(directory, "token"),
      };
      await promisify(execFile)(process.execPath, ["-e", SCRIPT], { env });
    };
    const keyNames = async () => (await admin.keys.list()).flatMap(({ name, enabled }) => (enabled ? name : []));
    const settingsOfSite = async () => (await admin.buckets.settings("site")).settings;
    await cluster.keyFor("by-hand", "read:files");

    await upgrade({ keys: [everything.keys[0]], buckets: [{ name: "site", public: "read" }] });
    expect(configMaps["/quorumfs-authority"]["ca.crt"].trim()).toBe(cluster.authority.trim());
    expect(await keyNames()).toEqual(["admin", "app", "by-hand"]);
    expect((await settingsOfSite()).policy).toContain("s3:GetObject");

    const mistaken = { keys: [{ name: "by-hand", allow: ["read:files"] }], buckets: [{ name: "other", qota: 1 }] };
    await expect(upgrade(mistaken)).rejects.toMatchObject({ code: 2 });
    await upgrade({ metrics: { serviceMonitor: true }, apply: { prune: true } });
    expect(await keyNames()).toEqual(["admin", "by-hand", "helm-prometheus"]);
    expect((await settingsOfSite()).policy).toBeUndefined();

    await upgrade({ keys: [everything.keys[0]] });
    expect(await keyNames()).toEqual(["admin", "app", "by-hand"]);
  }, 120_000);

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
