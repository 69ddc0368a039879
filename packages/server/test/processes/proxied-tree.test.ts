/** The two usual ways to start, behind the manual's nginx and HAProxy, with rclone as the client. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, jest, test } from "@jest/globals";
import {
  binary,
  buildOnce,
  buildTimeoutMs,
  clone,
  localPorts,
  mebibyte,
  Program,
  sample,
  waitUntil,
} from "@quorumfs/test-support";
import { describeWith } from "@quorumfs/test-support/needs";

jest.setTimeout(400_000);

const run = promisify(execFile);
const oddNames = ["grün/日本語.txt", "a b+c&d=e;f", "100%/what?#", "empty"];
let directory: string;

const starts = {
  "npm start": async (port: number) => {
    const program = new Program(binary("local"), [`--port=${port}`, `--s3-port=${port + 181}`], {}, directory);
    await program.said(/^ready /m);
    const [user, password] = /access key (\S+) +secret key (\S+)/.exec(program.stdout).slice(1);
    return { program, user, password };
  },
  "MinIO's command": async (port: number) => {
    const [user, password] = ["admin", "change-me-please"];
    const variables = {
      HOME: directory,
      MINIO_ROOT_USER: user,
      MINIO_ROOT_PASSWORD: password,
      QUORUMFS_PORT: String(port),
    };
    const program = new Program(
      binary("server"),
      ["server", "drive", `--address=127.0.0.1:${port + 181}`],
      variables,
      directory,
    );
    await program.said(/^ready /m);
    return { program, user, password };
  },
};

/** The manual's configuration, for one gateway and without TLS. */
function documented(heading: string, { port, gatewayPort }: Record<string, number>): string {
  const page = readFileSync(join(clone, "docs/guides/S3.md"), "utf8");
  return new RegExp(`### ${heading}\n[^]*?\`\`\`\\w+\n([^]*?)\`\`\``)
    .exec(page)[1]
    .replaceAll(/.*(10\.0\.0\.12|ssl_certificate).*/g, "")
    .replace("10.0.0.11:9000", `127.0.0.1:${gatewayPort}`)
    .replace(/:?443 ssl[^;\n]*/, `127.0.0.1:${port}`);
}

/** Each writes its configuration, and returns its arguments. */
const proxies = {
  nginx: (file: string, ports: Record<string, number>) => {
    const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
      (name) => `${name}_temp_path ${file}.${name};`,
    );
    const http = `http {\naccess_log off; ${paths.join(" ")}\n${documented("nginx", ports)}}`;
    writeFileSync(file, `daemon off; master_process off; pid ${file}.pid; events {}\n${http}`);
    return ["-e", "stderr", "-c", file];
  },
  haproxy: (file: string, ports: Record<string, number>) => {
    // With its default check, as it stands before many a MinIO. It logs the first result.
    const checked = documented("HAProxy", ports).replace(/http-check .*/, "option log-health-checks");
    writeFileSync(file, checked);
    return ["-db", "-n", "100", "-f", file];
  },
};

describeWith(
  "nginx",
  "haproxy",
  "rclone",
)("a directory tree", () => {
  beforeAll(() => {
    buildOnce();
    directory = mkdtempSync(join(tmpdir(), "quorumfs-proxied-"));
    cpSync(join(clone, "packages/server/src"), join(directory, "tree"), { recursive: true });
    for (const name of oddNames) {
      mkdirSync(dirname(join(directory, "tree", name)), { recursive: true });
      writeFileSync(join(directory, "tree", name), name === "empty" ? "" : name);
    }
    writeFileSync(join(directory, "tree/in-parts"), sample(6 * mebibyte, 1));
  }, buildTimeoutMs);

  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  describe.each(Object.keys(starts))("with %s", (way) => {
    let port: number;
    let store: Awaited<ReturnType<(typeof starts)["npm start"]>>;

    beforeAll(async () => {
      port = await localPorts(183);
      store = await starts[way](port);
    });

    afterAll(() => store?.program.stop());

    test.each(Object.keys(proxies))("is stored and returned through %s", async (name) => {
      const home = mkdtempSync(join(directory, name));
      const ports = { port: port + 182, gatewayPort: port + 181 };
      const proxy = spawn(name, proxies[name](join(home, "config"), ports), { stdio: ["ignore", "ignore", "pipe"] });
      const ended = once(proxy, "close");
      await using _stopped = { [Symbol.asyncDispose]: async () => void (proxy.kill(), await ended) };
      let log = "";
      proxy.stderr.on("data", (text) => (log += text));
      const endpoint = `http://localhost:${ports.port}`;
      const hasChecked = () => name !== "haproxy" || log.includes("Health check");
      await waitUntil(`${name} listens`, async () => hasChecked() && (await fetch(endpoint, { method: "HEAD" })));
      expect(log).not.toMatch(/failed|DOWN/);

      const env = {
        PATH: process.env["PATH"],
        HOME: home,
        AWS_ACCESS_KEY_ID: store.user,
        AWS_SECRET_ACCESS_KEY: store.password,
      };
      const remote = `:s3,provider=Other,env_auth,upload_cutoff=5M,endpoint='${endpoint}':${name}`;
      const copy = (from: string, to: string) =>
        run("rclone", ["copy", "--retries=1", from, to], { cwd: directory, env });
      await copy("tree", remote);
      await copy(remote, join(home, "returned"));
      await run("diff", ["-r", join(directory, "tree"), join(home, "returned")]);
    });
  });
});
