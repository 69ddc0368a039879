import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { connect as connectSocket, createServer } from "node:net";
import { join } from "node:path";
import { afterEach, beforeAll, beforeEach, describe, expect, test } from "@jest/globals";
import { connect } from "@quorumfs/client";
import { binaryScript, freePorts, temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { binary, buildOnce, buildTimeoutMs, Program, startCluster, waitUntil } from "@quorumfs/test-support";

const host = "127.0.0.1";
let directory: TemporaryDirectory;

beforeAll(buildOnce, buildTimeoutMs);

beforeEach(async () => {
  directory = await temporaryDirectory("quorumfs-test-");
});

afterEach(() => directory.remove());

const ownDirectories = (name: string) => ["--data-dir", join(directory.path, name), "--log-dir", directory.path];

/** The page's status and text; undefined if nothing is listening. */
async function page(port: number, path: "/metrics" | "/healthz") {
  try {
    const response = await fetch(`http://${host}:${port}${path}`);
    return { status: response.status, text: await response.text() };
  } catch {
    return undefined;
  }
}

describe("a DataNode's metrics page", () => {
  test("is served for the whole life of the process, even if a scraper never reads", async () => {
    const random = systemRandom();
    const first = await freePorts({ host, count: 2, random });
    const [superNodePort, port] = [first, first + 1];
    const metricsPort = await freePorts({ host, count: 1, random });
    const node = [
      ...["--supernode", `${host}:${superNodePort}`, "--port", String(port)],
      ...["--metrics-port", String(metricsPort), ...ownDirectories("datanode")],
    ];
    await using dataNode = new Program(binary("datanode"), node);

    // There is no SuperNode yet, so the node cannot join.
    await waitUntil("the page is served", async () => (await page(metricsPort, "/healthz")) !== undefined);
    expect(await page(metricsPort, "/healthz")).toEqual({ status: 503, text: '{"status":"starting"}' });
    expect((await page(metricsPort, "/metrics"))?.text).toContain('quorumfs_build_info{process="quorumfs-datanode"');

    const superNode = ["--port", String(superNodePort), "--replicas", "1", "--console-port", "off"];
    await using _superNode = new Program(binary("supernode"), [...superNode, ...ownDirectories("supernode")]);
    await dataNode.said("ready ");
    expect(dataNode.stderr).not.toContain("http.port-taken");
    await waitUntil(
      "the node reports that it is healthy",
      async () => (await page(metricsPort, "/healthz"))?.status === 200,
    );
    await using client = await connect({ endpoints: [`${host}:${superNodePort}`] });
    await waitUntil("the cluster serves files", async () => (await client.status()).ready);
    expect((await client.status()).nodes.map(({ metricsAddress }) => metricsAddress)).toEqual([
      `${host}:${metricsPort}`,
    ]);
    await client.put("files/a", "content");
    const text = (await page(metricsPort, "/metrics"))?.text;
    expect(text).toContain('quorumfs_datanode_operations_total{kind="put",bucket="files",outcome="answered"} 1\n');
    expect(text).toMatch(/^quorumfs_datanode_commit_seconds_count [1-9]/m);
    expect(text).toMatch(/^quorumfs_datanode_store_reads_total\{what="blocking"\} \d/m);

    // A scraper that never reads must not delay shutdown. Scrapes during shutdown get a full page or nothing.
    const deaf = connectSocket(metricsPort, host);
    deaf.on("error", () => undefined).pause();
    deaf.write(`GET /metrics HTTP/1.1\r\nHost: ${host}\r\n\r\n`);
    await once(deaf, "connect");
    let closed = false;
    const scrapes = (async () => {
      const statuses = new Set<number | undefined>();
      while (!closed) statuses.add((await page(metricsPort, "/metrics"))?.status);
      return statuses;
    })();
    dataNode.signal("SIGTERM");
    expect(await dataNode.ended).toEqual({ code: 0, signal: null });
    closed = true;
    expect([...(await scrapes)].every((status) => status === 200 || status === undefined)).toBe(true);
    deaf.destroy();
  }, 60_000);

  test("treats an occupied port as an error only if it was set explicitly", async () => {
    const random = systemRandom();
    const port = await freePorts({ host, count: 1, random });
    await using holder = createServer().listen(port, host);
    await once(holder, "listening");
    const other = ["--supernode", `${host}:1`, ...ownDirectories("other")];
    await using refused = new Program(binary("datanode"), [...other, "--port", "0", "--metrics-port", String(port)]);
    expect(await refused.ended).toEqual({ code: 5, signal: null });
    expect(refused.stderr).toContain(`port ${port} on ${host} is in use`);
    await using moved = new Program(binary("datanode"), [...other, "--port", String(port - 100)]);
    await moved.said("http.port-taken");
    await moved.said("metrics.serving");
  }, 60_000);
});

describe("an S3 gateway's metrics page", () => {
  test("counts client requests", async () => {
    const random = systemRandom();
    await using cluster = await startCluster({ nodes: 1, superNode: { partitions: 16 } });
    const client = await cluster.client();
    await client.keys.create("anonymous", { allow: ["read,list:files"] });
    await client.put("files/small", "content");
    await client.put("files/large", randomBytes(30_000_000));
    const metricsPort = await freePorts({ host, count: 1, random });
    await using gateway = new Program(binaryScript("s3"), [
      ...["--endpoint", ...cluster.endpoints, "--port", "0"],
      ...["--metrics-port", String(metricsPort), ...ownDirectories("s3")],
    ]);
    await gateway.said(/^ready /m);
    expect(await page(metricsPort, "/healthz")).toEqual({ status: 200, text: '{"status":"serving"}' });
    const url = `http://${/^ready (\S+)/m.exec(gateway.stdout)?.[1]}`;
    const statusOf = async (path: string, init: RequestInit = {}): Promise<number> => {
      const response = await fetch(`${url}/${path}`, init);
      await response.arrayBuffer();
      return response.status;
    };
    for (let count = 0; count < 10; count += 1) expect(await statusOf("files/small")).toBe(200);
    expect(await statusOf("files/large")).toBe(200);
    expect(await statusOf("files/large", { method: "HEAD" })).toBe(200);
    expect(await statusOf("files/absent")).toBe(404);
    expect(await statusOf("files/small", { method: "PUT", body: "other" })).toBe(403);
    expect(await statusOf("files/small", { method: "OPTIONS" })).toBe(400);
    const leaving = new AbortController();
    await fetch(`${url}/files/large`, { signal: leaving.signal });
    leaving.abort();

    const text = async (): Promise<string> => (await page(metricsPort, "/metrics"))?.text ?? "";
    /** Sums a series over its other labels. */
    const valueOf = async (series: string): Promise<number> => {
      const [name = "", labels = ""] = series.split("{");
      const lines = (await text())
        .split("\n")
        .filter((line) => line.split(/[{ ]/)[0] === name && line.includes(labels));
      return lines.reduce((total, line) => total + Number(line.split(" ").at(-1)), 0);
    };
    const requests = (operation: string, status: string): string =>
      `quorumfs_s3_requests_total{operation="${operation}",status="${status}"`;
    await waitUntil(
      "the aborted download is counted",
      async () => (await valueOf(requests("GetObject", "gone"))) === 1,
    );
    expect(await valueOf(requests("GetObject", "2xx"))).toBe(11);
    expect(await valueOf(requests("GetObject", "4xx"))).toBe(1);
    expect(await valueOf(requests("PutObject", "4xx"))).toBe(1);
    expect(await valueOf(requests("Preflight", "4xx"))).toBe(1);
    expect(await valueOf('quorumfs_s3_errors_total{code="NoSuchKey"')).toBe(1);
    expect(await valueOf('quorumfs_s3_errors_total{code="AccessDenied"')).toBe(1);
    expect(await valueOf('quorumfs_s3_errors_total{code="ServiceUnavailable"')).toBe(0);
    expect(await valueOf('quorumfs_s3_first_byte_seconds_count{operation="GetObject"')).toBe(12);
    expect(await valueOf("quorumfs_s3_requests_in_progress")).toBe(0);
    expect(await valueOf("quorumfs_s3_bodies_in_progress")).toBe(0);
    expect(await valueOf("quorumfs_s3_connections")).toBeGreaterThan(0);
    expect(await valueOf("quorumfs_s3_follows_supernode")).toBe(1);
    expect(await valueOf("quorumfs_s3_access_keys_age_seconds")).toBe(0);
    // One full download, part of the aborted one, and nothing for the HEAD.
    const sent = await valueOf("quorumfs_s3_sent_bytes_total");
    expect(sent).toBeGreaterThan(30_000_000);
    expect(sent).toBeLessThan(60_000_000);
    expect(await valueOf("quorumfs_s3_received_bytes_total")).toBeGreaterThan(1000);
  }, 120_000);
});
