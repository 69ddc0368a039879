import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import { binary, buildOnce, buildTimeoutMs, localPorts, Program, waitUntil } from "@quorumfs/test-support";
import { TestAuthority } from "@quorumfs/test-support/certificates";
import { ask, askJson } from "@quorumfs/test-support/console-requests";
import type { About, ClusterView } from "../../src/api/index.js";
import { EventStream } from "../support/event-stream.js";

const token = "a-token-of-some-length";
let directory: TemporaryDirectory;

beforeAll(async () => {
  buildOnce();
  directory = await temporaryDirectory("quorumfs-console-");
}, buildTimeoutMs);

afterAll(() => directory.remove());

let runs = 0;

function superNode(args: readonly string[], environment: Readonly<Record<string, string>> = {}): Program {
  runs += 1;
  const own = join(directory.path, `run-${runs}`);
  const where = ["--port", "0", "--data-dir", own, "--log-dir", join(own, "logs"), "--log-format", "none"];
  return new Program(binary("supernode"), [...where, ...args], environment);
}

const urlIn = ({ stdout }: Program) => /^console +(http:\S+)$/m.exec(stdout)?.[1] ?? "";

describe("quorumfs-supernode", () => {
  let program: Program;

  beforeAll(async () => {
    program = superNode(["--console-port", "0", "--replicas", "2"]);
    await program.said(/^ready /m);
  });
  afterAll(() => program[Symbol.asyncDispose]());

  test("serves the console and metrics, and prints the URL", async () => {
    const url = urlIn(program);
    expect((await ask(url, "/api/about")).json as About).toMatchObject({ tokenNeeded: false, authorised: true });
    expect((await ask(url, "/")).text).toContain("<!doctype html>");
    const { text } = await ask(url, "/metrics");
    expect(text).toMatch(/^quorumfs_build_info\{process="quorumfs-supernode"/m);
    expect(text).toMatch(/^# HELP quorumfs_supernode_/m);
    const cluster = (await ask(url, "/api/cluster")).json as ClusterView;
    expect(cluster).toMatchObject({ connected: true, ready: false, layout: null });
  });

  test("the console's checks show which machine reaches which", async () => {
    const dataNode = (host: string) => {
      const own = join(directory.path, host);
      return new Program(binary("datanode"), [
        ...["--supernode", /^ready (\S+)/m.exec(program.stdout)[1], "--host", host, "--machine", host],
        ...["--port", "0", "--metrics-port", "off", "--data-dir", own, "--log-dir", join(own, "logs")],
      ]);
    };
    await using first = dataNode("127.0.0.1");
    await using second = dataNode("127.0.0.2");
    await Promise.all([first, second].map((node) => node.said(/^ready /m)));
    const says = async (words: string) =>
      (await askJson(urlIn(program), "/api/doctor", "POST", {})).text.includes(words);
    await waitUntil("the links work", () => says("2 machines reach each other"));
    second.signal("SIGKILL");
    await waitUntil("the broken link is named", () => says("127.0.0.1 cannot reach 127.0.0.2"));
  });

  test("shuts down cleanly with tabs open", async () => {
    await using _tab = await EventStream.open(urlIn(program));
    program.signal("SIGTERM");
    expect(await program.ended).toEqual({ code: 0, signal: null });
  });
});

describe("quorumfs-supernode, with the console's flags", () => {
  test("hides the token in --print-config", async () => {
    await using program = superNode(["--print-config"], { QUORUMFS_CONSOLE_TOKEN: token });
    expect(await program.ended).toEqual({ code: 0, signal: null });
    expect(program.stdout).toContain('"token": "(secret)"');
    expect(program.stdout + program.stderr).not.toContain(token);
  });

  test("exits with 2 and a one-line error if the token file is missing", async () => {
    await using program = superNode(["--console-token-file", "/nowhere/token"]);
    expect(await program.ended).toEqual({ code: 2, signal: null });
    expect(program.stderr.trimEnd().split("\n")).toHaveLength(1);
  });

  test("serves HTTPS with a certificate and a token from files, and rejects an invalid key file", async () => {
    const authority = await TestAuthority.create();
    const { chain, privateKey } = await authority.issue({ role: "gateway", id: "page" });
    const files = { cert: join(directory.path, "fullchain.pem"), key: join(directory.path, "privkey.pem") };
    await writeFile(files.cert, chain);
    await writeFile(files.key, privateKey);
    const tokenFile = join(directory.path, "token");
    await writeFile(tokenFile, `${token}\n`);
    const args = [
      "--console-port",
      "0",
      "--console-token-file",
      tokenFile,
      "--console-cert",
      files.cert,
      "--console-key",
    ];
    await using program = superNode([...args, files.key]);
    await program.said(/^ready /m);
    const secure = urlIn(program).replace("http:", "https:");
    const ca = authority.source().authority;
    expect((await ask(secure, "/api/cluster", { ca })).status).toBe(401);
    const headers = { Authorization: `Bearer ${token}` };
    expect((await ask(secure, "/api/cluster", { ca, headers })).status).toBe(200);
    await using wrong = superNode([...args, files.cert]);
    expect(await wrong.ended).toEqual({ code: 2, signal: null });
    expect(wrong.stderr).toMatch(/fullchain\.pem does not contain a private key/);
  });
});

describe("quorumfs-local", () => {
  test("prints the console's URL, and lists every DataNode as a metrics target", async () => {
    const port = await localPorts(2);
    const args = [
      "--nodes",
      "1",
      "--port",
      String(port),
      "--console-port",
      "0",
      "--data-dir",
      directory.path,
      "--ephemeral",
    ];
    await using program = new Program(binary("local"), args);
    await program.said(/^ready /m);
    const url = urlIn(program);
    expect((await ask(url, "/api/cluster")).json as ClusterView).toMatchObject({ connected: true, ready: true });
    const targets = (await ask(url, "/metrics/targets")).json as {
      targets: string[];
      labels: Record<string, string>;
    }[];
    expect(targets.map(({ labels }) => labels["process"])).toEqual(["supernode", "datanode"]);
    for (const { targets: addresses } of targets) {
      expect((await ask(`http://${addresses[0]}`, "/metrics")).text).toMatch(/^quorumfs_build_info\{/m);
    }
  });
});
