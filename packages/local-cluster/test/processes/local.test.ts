import { once } from "node:events";
import { existsSync } from "node:fs";
import { cp, mkdir, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { connect } from "@quorumfs/client";
import { binary, buildOnce, buildTimeoutMs, isAlive, localPorts, Program, waitUntil } from "@quorumfs/test-support";
import { isPortFree } from "../../src/adapters/free-ports.js";
import { temporaryDirectory, type TemporaryDirectory } from "../../src/adapters/temporary-directory.js";

const host = "127.0.0.1";
let directory: TemporaryDirectory;
let port: number;

beforeAll(async () => {
  buildOnce();
  directory = await temporaryDirectory("quorumfs-test-");
  // Up to the metrics port of the gateway, which follows the ports of three DataNodes.
  port = await localPorts(105);
}, buildTimeoutMs);

afterAll(() => directory.remove());

const pathOf = (...names: string[]) => join(directory.path, ...names);

function local(args: readonly string[], environment = {}): Program {
  const ownPort = args.includes("--port") ? [] : ["--port", String(port)];
  return new Program(binary("local"), [...ownPort, ...args], environment);
}

/** For tests that do not depend on the number of processes. */
const oneNode = (name: string) => ["--nodes", "1", "--data-dir", pathOf(name), "--s3-port", "off"];

/** The process ids of the SuperNode and the DataNodes, parsed from the program's output. */
function pidsOf(program: Program): number[] {
  const rows = program.stdout.matchAll(/(?:SuperNode|DataNode \d+)\D+127\.0\.0\.1:\d+\D+(\d+)/g);
  return [...rows].map(([, pid]) => Number(pid));
}

const allGone = (pids: readonly number[]) => waitUntil("all processes are gone", () => !pids.some(isAlive));

const portsAreFree = () =>
  waitUntil("all ports are free", async () => {
    const free = await Promise.all([0, 1, 2, 3].map((index) => isPortFree(host, port + index)));
    return free.every(Boolean);
  });

const client = () => connect({ endpoints: [`${host}:${port}`] });

/** Runs the command, which must fail with a one-line error and leave nothing behind. */
async function refusal(...args: string[]): Promise<{ code: number | null; line: string }> {
  const program = local(args);
  const { code } = await program.ended;
  expect(program.stdout).not.toContain("ready");
  const lines = program.stderr.trimEnd().split("\n");
  const line = lines.at(-1) ?? "";
  expect(line).toMatch(/^quorumfs-local: /);
  expect(lines.filter((said) => said.startsWith("quorumfs-local: "))).toHaveLength(1);
  expect(program.stderr).not.toMatch(/\n\s+at /);
  return { code, line };
}

// The tutorial's test starts the default size, and kills a DataNode by its printed pid.
describe("quorumfs-local with a gateway", () => {
  const origin = "https://app.example.com";
  const squatter = createServer();
  const s3Port = () => port + 4;
  let program: Program;

  beforeAll(async () => {
    await once(squatter.listen(s3Port() + 100, host), "listening");
    const environment = { QUORUMFS_CORS_ORIGIN: origin, QUORUMFS_TLS: "required" };
    program = local(["--nodes", "1", "--data-dir", pathOf("main"), "--s3-port", String(s3Port())], environment);
  });

  afterAll(async () => {
    squatter.close();
    await program.stop();
  });

  test("starts although the gateway's metrics port is in use, and prints its addresses and `ready`", async () => {
    await program.said(/^ready /m);
    expect(pidsOf(program)).toHaveLength(2);
    for (let index = 0; index < 2; index += 1) expect(program.stdout).toContain(`${host}:${port + index}`);
    expect(program.stdout).toContain(pathOf("main"));
    expect(program.stdout.trimEnd().split("\n").at(-1)).toMatch(/^ready /);
    for (const name of ["supernode", "datanode-1", "logs"]) {
      expect(existsSync(pathOf("main", name))).toBe(true);
    }
  });

  test("passes settings in the environment on to its processes, and warns of those that it ignores", async () => {
    const headers = { origin, "access-control-request-method": "GET" };
    const answer = await fetch(`http://${host}:${s3Port()}/files/a`, { method: "OPTIONS", headers });
    expect(answer.headers.get("access-control-allow-origin")).toBe(origin);
    expect(program.stderr).toContain("warning: QUORUMFS_TLS does not apply");
  });

  test("keeps a second cluster out of its data directory", async () => {
    const second = await refusal(...oneNode("main"), "--port", String(port + 10));
    expect(second).toEqual({ code: 5, line: expect.stringContaining("in use") });
  });

  test("restarts a killed SuperNode", async () => {
    process.kill(pidsOf(program)[0], "SIGKILL");
    await program.said(/the SuperNode exited \(SIGKILL\); restarting it/);
    await program.said(/the SuperNode is back/);
    await using fs = await client();
    await waitUntil("it sees all nodes as up", async () => (await fs.nodes()).every(({ state }) => state === "up"));
  });

  test("exits with 0 on SIGTERM, and leaves no process", async () => {
    program.signal("SIGTERM");
    expect(await program.ended).toEqual({ code: 0, signal: null });
    await allGone(pidsOf(program));
    await portsAreFree();
  });
});

describe("quorumfs-local", () => {
  test("with --ephemeral leaves no data behind, and with --s3-port 0 prints the gateway's real address", async () => {
    await using program = local(["--ephemeral", "--nodes", "1", "--data-dir", pathOf("ephemeral"), "--s3-port", "0"]);
    await program.said(/^ready /m);
    const [url] = /(?<=^S3  )\S+/m.exec(program.stdout);
    expect((await fetch(`${url}/minio/health/live`)).status).toBe(200);
    const [, dataDir] = /^data +(\S+)/m.exec(program.stdout);
    expect(dirname(dataDir)).toBe(pathOf("ephemeral"));
    expect(existsSync(dataDir)).toBe(true);
    {
      await using fs = await client();
      expect(await fs.status()).toMatchObject({ replicas: 1, nodes: { length: 1 } });
    }
    program.signal("SIGINT");
    expect(await program.ended).toEqual({ code: 0, signal: null });
    expect(existsSync(dataDir)).toBe(false);
  });

  test("takes its children with it when it is killed with SIGKILL", async () => {
    await using program = local(oneNode("small"));
    await program.said(/^ready /m);
    await using fs = await client();
    await fs.put("files/kept", "from the first start");
    program.signal("SIGKILL");
    await allGone(pidsOf(program));
    await portsAreFree();
  });

  test("keeps its data across a restart, and a second signal stops it and all its children at once", async () => {
    await using program = local(oneNode("small"));
    await program.said(/^ready /m);
    await using fs = await client();
    expect(new TextDecoder().decode((await fs.get("files/kept")).content)).toBe("from the first start");
    const pids = pidsOf(program);
    // An unresponsive DataNode delays the graceful shutdown.
    process.kill(pids[1], "SIGSTOP");
    program.signal("SIGINT");
    await program.said("stopping");
    program.signal("SIGINT");
    expect(await program.ended).toEqual({ code: 130, signal: null });
    await allGone(pids);
  });

  test("stops all its children on a signal during startup", async () => {
    await using program = local(oneNode("interrupted"));
    await program.said(/starting/);
    program.signal("SIGTERM");
    await program.ended;
    await portsAreFree();
  });

  test("with --print-config shows that flags override the environment, which overrides defaults", async () => {
    const environment = { QUORUMFS_NODES: "4", QUORUMFS_PORT: "9000" };
    const program = new Program(binary("local"), ["--print-config", "--nodes", "5"], environment);
    expect((await program.ended).code).toBe(0);
    expect(JSON.parse(program.stdout)).toMatchObject({ nodes: 5, port: 9000, replicas: 3, host });
  });
});

// `settings.test.ts` has the refusals of flags and of data directories.
describe("quorumfs-local refuses", () => {
  test("a port in use", async () => {
    await using squatter = createServer();
    await once(squatter.listen(port + 2, host), "listening");
    const { code, line } = await refusal("--data-dir", pathOf("never-made"));
    expect(code).toBe(5);
    expect(line).toContain(`port ${port + 2}`);
    expect(line).toContain("DataNode 2");
    expect(existsSync(pathOf("never-made"))).toBe(false);
  });

  test("the data of a cluster of a different size", async () => {
    await mkdir(pathOf("main", "datanode-3"));
    expect(await refusal(...oneNode("main"))).toEqual({ code: 2, line: expect.stringContaining("--nodes 3") });
  });

  test("a DataNode that belongs to another cluster", async () => {
    await rm(pathOf("small", "datanode-1"), { recursive: true });
    await cp(pathOf("main", "datanode-1"), pathOf("small", "datanode-1"), { recursive: true });
    const { code, line } = await refusal(...oneNode("small"));
    expect(code).toBe(8);
    expect(line).toContain("DataNode 1");
    expect(line).toContain("cluster");
    await portsAreFree();
  });
});
