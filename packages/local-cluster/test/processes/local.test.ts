import { existsSync } from "node:fs";
import { cp, mkdir, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { connect, type QuorumFs } from "@quorumfs/client";
import {
  binary,
  buildOnce,
  buildTimeoutMs,
  isAlive,
  localPorts,
  Program,
  VerifiedWorkload,
  waitUntil,
} from "@quorumfs/test-support";
import { isSoak } from "@quorumfs/test-support/suite";
import { prepareDataDirectory } from "../../src/adapters/data-directory.js";
import { isPortFree } from "../../src/adapters/free-ports.js";
import { temporaryDirectory, type TemporaryDirectory } from "../../src/adapters/temporary-directory.js";

const host = "127.0.0.1";
let directory: TemporaryDirectory;
let port: number;

beforeAll(async () => {
  buildOnce();
  directory = await temporaryDirectory("quorumfs-test-");
  port = await localPorts(8);
}, buildTimeoutMs);

afterAll(() => directory.remove());

const local = (...args: string[]) => {
  const ownPort = args.includes("--port") ? [] : ["--port", String(port)];
  return new Program(binary("local"), [...ownPort, ...args]);
};

/** For tests that do not depend on the number of processes. */
const oneNode = (name: string) => ["--nodes", "1", "--data-dir", join(directory.path, name)];
const noGateway = ["--s3-port", "off"];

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

async function withClient<T>(use: (client: QuorumFs) => Promise<T>): Promise<T> {
  const client = await connect({ endpoints: [`${host}:${port}`] });
  try {
    return await use(client);
  } finally {
    await client.close();
  }
}

/** Runs the command, which must fail with a one-line error and leave nothing behind. */
async function refusal(...args: string[]): Promise<{ code: number | null; line: string }> {
  const program = local(...args);
  const { code } = await program.ended;
  expect(program.stdout).not.toContain("ready");
  const lines = program.stderr.trimEnd().split("\n");
  const line = lines.at(-1) ?? "";
  expect(line).toMatch(/^quorumfs-local: /);
  expect(lines.filter((said) => said.startsWith("quorumfs-local: "))).toHaveLength(1);
  expect(program.stderr).not.toMatch(/\n\s+at /);
  return { code, line };
}

describe("quorumfs-local", () => {
  test("passes settings in the environment on to its processes, and warns of those that it ignores", async () => {
    const origin = "https://app.example.com";
    const environment = { QUORUMFS_CORS_ORIGIN: origin, QUORUMFS_TLS: "required" };
    const ports = ["--port", String(port), "--s3-port", String(port + 7)];
    await using program = new Program(binary("local"), [...ports, ...oneNode("environment")], environment);
    await program.said("ready");
    const headers = { origin, "access-control-request-method": "GET" };
    const answer = await fetch(`http://${host}:${port + 7}/files/a`, { method: "OPTIONS", headers });
    expect(answer.headers.get("access-control-allow-origin")).toBe(origin);
    expect(program.stderr).toContain("warning: QUORUMFS_TLS does not apply");
  });

  test("starts, prints its addresses and `ready`, stores files, and exits with 0 on SIGTERM", async () => {
    const dataDir = join(directory.path, "main");
    await using program = local("--data-dir", dataDir);
    await program.said(/^ready /m);
    const pids = pidsOf(program);
    expect(pids).toHaveLength(4);
    for (let index = 0; index < 4; index += 1) expect(program.stdout).toContain(`${host}:${port + index}`);
    expect(program.stdout).toContain(dataDir);
    expect(program.stdout.trimEnd().split("\n").at(-1)).toMatch(/^ready /);
    for (const name of ["supernode", "datanode-1", "datanode-2", "datanode-3", "logs"]) {
      expect(existsSync(join(dataDir, name))).toBe(true);
    }
    await withClient((client) => client.put("files/kept", "from the first start"));
    program.signal("SIGTERM");
    expect(await program.ended).toEqual({ code: 0, signal: null });
    await allGone(pids);
    await portsAreFree();
  });

  test("starts even if the gateway's metrics port is in use", async () => {
    const s3Port = await localPorts(101);
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(s3Port + 100, host, resolve));
    try {
      await using program = local("--ephemeral", "--nodes", "1", "--s3-port", String(s3Port));
      await program.said(/^ready /m);
      program.signal("SIGTERM");
      expect(await program.ended).toEqual({ code: 0, signal: null });
    } finally {
      server.close();
    }
  });

  test("with --s3-port 0, prints the address at which the gateway really listens", async () => {
    await using program = local("--ephemeral", "--nodes", "1", "--s3-port", "0");
    await program.said(/^ready /m);
    const [url] = /(?<=^S3  )\S+/m.exec(program.stdout);
    expect((await fetch(`${url}/minio/health/live`)).status).toBe(200);
    program.signal("SIGTERM");
    await program.ended;
  });

  test("keeps its data across a restart", async () => {
    await using program = local("--data-dir", join(directory.path, "main"), ...noGateway);
    await program.said(/^ready /m);
    const content = await withClient(async (client) => (await client.get("files/kept")).content);
    expect(new TextDecoder().decode(content)).toBe("from the first start");
    program.signal("SIGINT");
    expect(await program.ended).toEqual({ code: 0, signal: null });
  });

  test("restarts a killed child and reports both events", async () => {
    const nodes = isSoak ? 3 : 1;
    await using program = local("--nodes", String(nodes), "--data-dir", join(directory.path, "killed"), ...noGateway);
    await program.said(/^ready /m);
    const pids = pidsOf(program);
    process.kill(pids[1] ?? 0, "SIGKILL");
    await program.said(/DataNode 1 exited \(SIGKILL\); restarting it/);
    await program.said(/DataNode 1 is back/);
    await withClient(async (client) => {
      let file = 0;
      await waitUntil("the restarted DataNode votes", () =>
        client.put(`files/a-${file++}`, "x").then(
          ({ acknowledged }) => acknowledged.includes(1),
          () => false,
        ),
      );
    });
    process.kill(pids[0] ?? 0, "SIGKILL");
    await program.said(/the SuperNode exited \(SIGKILL\); restarting it/);
    await program.said(/the SuperNode is back/);
    await waitUntil("the SuperNode sees all nodes as up", () =>
      withClient(async (client) => (await client.nodes()).every(({ state }) => state === "up")),
    );
  });

  test("a verified workload has no failed operation when a DataNode is killed by its printed pid", async () => {
    await using program = local("--ephemeral", ...noGateway);
    await program.said(/^ready /m);
    await using workload = new VerifiedWorkload(`${host}:${port}`, ["--files", "64"]);
    await workload.performed(200);
    process.kill(Number(/kill -9 (\d+)/.exec(program.stdout)?.[1]), "SIGKILL");
    await program.said(/DataNode 3 .*SIGKILL/);
    await workload.performed(500);
    await workload.expectNoFailure();
    program.signal("SIGINT");
    expect(await program.ended).toEqual({ code: 0, signal: null });
    await portsAreFree();
  }, 180_000);

  test("its children exit when it is killed with SIGKILL", async () => {
    await using program = local(...oneNode("small"));
    await program.said(/^ready /m);
    const pids = pidsOf(program);
    program.signal("SIGKILL");
    await allGone(pids);
    await portsAreFree();
  });

  test("a second signal stops it and all its children at once", async () => {
    await using program = local(...oneNode("small"), ...noGateway);
    await program.said(/^ready /m);
    const pids = pidsOf(program);
    // An unresponsive DataNode delays the graceful shutdown.
    process.kill(pids[1] ?? 0, "SIGSTOP");
    program.signal("SIGINT");
    await program.said("stopping");
    program.signal("SIGINT");
    expect(await program.ended).toEqual({ code: 130, signal: null });
    await allGone(pids);
  });

  test("a signal during startup stops it and all its children", async () => {
    await using program = local("--data-dir", join(directory.path, "interrupted"));
    await program.said(/starting/);
    program.signal("SIGTERM");
    await program.ended;
    await portsAreFree();
  });

  test("--ephemeral runs as many DataNodes as asked for, and leaves no data behind", async () => {
    const { nodes, replicas } = isSoak ? { nodes: 5, replicas: 3 } : { nodes: 1, replicas: 1 };
    const parent = join(directory.path, "ephemeral");
    await using program = local("--ephemeral", "--nodes", String(nodes), "--data-dir", parent, ...noGateway);
    await program.said(/^ready /m);
    const dataDir = /^data +(\S+)/m.exec(program.stdout)?.[1] ?? "";
    expect(dirname(dataDir)).toBe(parent);
    expect(existsSync(dataDir)).toBe(true);
    await withClient(async (client) => {
      expect((await client.status()).replicas).toBe(replicas);
      expect(await client.nodes()).toHaveLength(nodes);
      await client.put("files/a", "x");
    });
    program.signal("SIGTERM");
    expect((await program.ended).code).toBe(0);
    expect(existsSync(dataDir)).toBe(false);
  });
});

describe("quorumfs-local refuses", () => {
  test("a port in use", async () => {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(port + 2, host, resolve));
    try {
      const dataDir = join(directory.path, "never-made");
      const { code, line } = await refusal("--data-dir", dataDir);
      expect(code).toBe(5);
      expect(line).toContain(`port ${port + 2}`);
      expect(line).toContain("DataNode 2");
      expect(existsSync(dataDir)).toBe(false);
    } finally {
      await new Promise((resolve) => server.close(resolve));
    }
  });

  test("a directory that holds unrelated files", async () => {
    const dataDir = join(directory.path, "photos");
    await mkdir(dataDir);
    await writeFile(join(dataDir, "cat.jpg"), "");
    const { code, line } = await refusal("--data-dir", dataDir);
    expect(code).toBe(2);
    expect(line).toContain(dataDir);
    expect(existsSync(join(dataDir, "supernode"))).toBe(false);
  });

  test("the data of a cluster of a different size", async () => {
    const dataDir = join(directory.path, "main");
    expect(await refusal("--data-dir", dataDir, "--nodes", "2")).toMatchObject({
      code: 2,
      line: expect.stringContaining("--nodes 3"),
    });
    expect(await refusal("--data-dir", dataDir, "--nodes", "5", "--replicas", "5")).toMatchObject({
      code: 2,
      line: expect.stringContaining("--replicas 3"),
    });
  });

  test("a DataNode that belongs to another cluster", async () => {
    const mixed = join(directory.path, "mixed");
    await cp(join(directory.path, "main"), mixed, { recursive: true });
    await rm(join(mixed, "datanode-1"), { recursive: true });
    await cp(join(directory.path, "small", "datanode-1"), join(mixed, "datanode-1"), { recursive: true });
    const { code, line } = await refusal("--data-dir", mixed, ...noGateway);
    expect(code).toBe(8);
    expect(line).toContain("DataNode 1");
    expect(line).toContain("cluster");
    await portsAreFree();
  });

  test("DataNodes without their SuperNode", async () => {
    const dataDir = join(directory.path, "headless");
    await cp(join(directory.path, "main", "datanode-1"), join(dataDir, "datanode-1"), { recursive: true });
    expect((await refusal("--data-dir", dataDir)).code).toBe(2);
  });

  test("a data directory in use", async () => {
    await using program = local(...oneNode("small"), ...noGateway);
    await program.said(/^ready /m);
    const second = await localPorts(4);
    const { code, line } = await refusal(...oneNode("small"), "--port", String(second));
    expect(code).toBe(5);
    expect(line).toContain("in use");
    await withClient((client) => client.put("files/still", "x"));
  });

  test.each([
    [["--nodes", "0"]],
    [["--nodes", "many"]],
    [["--replicas", "4"]],
    [["--port", "70000"]],
    [["--unknown"]],
    [["surplus"]],
  ])("%j", async (args) => {
    expect((await refusal(...args)).code).toBe(2);
  });

  test("a disk that is nearly full", () => {
    const path = join(directory.path, "full");
    const prepare = () => prepareDataDirectory({ path, nodes: 3, replicas: 3, freeBytesMin: 2 ** 60 });
    expect(prepare).toThrow(/only .* are free .* needs 1 EiB|needs/);
    expect(prepare).toThrow(expect.objectContaining({ code: "resource_exhausted" }));
  });
});

describe("settings", () => {
  test("--print-config shows that flags override the environment, which overrides defaults", async () => {
    const program = new Program(binary("local"), ["--print-config", "--nodes", "5"], {
      QUORUMFS_NODES: "4",
      QUORUMFS_PORT: "9000",
    });
    expect((await program.ended).code).toBe(0);
    expect(JSON.parse(program.stdout)).toMatchObject({ nodes: 5, port: 9000, replicas: 3, host });
  });

  test("--help and --version print usage and version", async () => {
    const help = new Program(binary("local"), ["--help"]);
    expect((await help.ended).code).toBe(0);
    for (const flag of ["--nodes", "--port", "--data-dir", "--ephemeral", "--replicas"])
      expect(help.stdout).toContain(flag);
    const version = new Program(binary("local"), ["--version"]);
    expect((await version.ended).code).toBe(0);
    expect(version.stdout.trim()).toMatch(/^\d+\.\d+\.\d+$/);
  });
});
