/** The services of compose.from-minio.yaml, run as processes on a directory that a real MinIO has left behind. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, expect, jest, test } from "@jest/globals";
import { freePorts } from "@quorumfs/local-cluster";
import { systemRandom } from "@quorumfs/platform";
import { binary, buildOnce, buildTimeoutMs, clone, fastStart } from "@quorumfs/test-support";
import { describeWith } from "@quorumfs/test-support/needs";
import { addUser } from "@quorumfs/test-support/s3";

jest.setTimeout(buildTimeoutMs + 300_000);

const yaml = createRequire(`${clone}packages/cli/package.json`)("yaml");
const settings = { MINIO_ROOT_USER: "admin", MINIO_ROOT_PASSWORD: "old password", OLD_VOLUME: "old" };

describeWith("minio")("compose.from-minio.yaml", () => {
  const directory = mkdtempSync(join(tmpdir(), "quorumfs-old-volume-"));
  const stops: (() => Promise<unknown>)[] = [];

  afterAll(async () => {
    await Promise.all(stops.map((stop) => stop()));
    rmSync(directory, { recursive: true, force: true });
  });

  test("it imports and verifies a volume, whose users then find their objects", async () => {
    buildOnce();
    const port = await freePorts({ host: "127.0.0.1", count: 183, random: systemRandom() });
    const addresses = { old: `127.0.0.1:${port + 181}`, new: `127.0.0.1:${port + 182}` };
    const { services } = yaml.parse(
      readFileSync(`${clone}deploy/docker/compose.from-minio.yaml`, "utf8")
        .replaceAll(/\$\{(\w+)(?::-([^}]*))?[^}]*\}/g, (_, name, otherwise) => settings[name] ?? otherwise)
        .replaceAll("old:9000", addresses.old)
        .replaceAll("localhost:9000", addresses.new)
        .replaceAll("localhost:7000", `127.0.0.1:${port}`),
    );
    mkdirSync(join(directory, "bin"));
    symlinkSync(`${clone}packages/cli/bin/quorumfs.js`, join(directory, "bin/quorumfs"));
    symlinkSync(`${clone}deploy/docker/bin/mc`, join(directory, "bin/mc"));
    const common = {
      ...fastStart,
      PATH: `${directory}/bin:${process.env["PATH"]}`,
      HOME: directory,
      MINIO_UPDATE: "off",
    };
    const start = (name: "old" | "new", program: string) => {
      const { command, environment } = services[name];
      const args = [
        ...command.map((word) => word.replace("/data", join(directory, name))),
        "--address",
        addresses[name],
      ];
      const env = { ...common, ...environment, MINIO_BROWSER: "off", QUORUMFS_PORT: String(port) };
      const child = spawn(program, args, { env, stdio: "ignore" });
      const ended = once(child, "close");
      const stop = () => (child.kill(), ended);
      stops.push(stop);
      return stop;
    };
    const run = async ([program, ...args]: readonly string[], environment = {}) =>
      (await promisify(execFile)(program, args, { env: { ...common, ...environment }, cwd: directory })).stdout;

    const stopFirstLife = start("old", "minio");
    start("new", binary("server"));
    const fill = `mc ready old; mc alias set m http://${addresses.old} admin "old password"
      mc mb --with-versioning m/notes; echo "Bring milk." | mc pipe m/notes/a`;
    await run(["sh", "-ec", fill], services.import.environment);
    const old = { url: `http://${addresses.old}`, environment: services.import.environment };
    await addUser(old, { accessKey: "app", secretKey: "app-secret" }, "readonly");
    await stopFirstLife();

    start("old", "minio");
    expect(await run(services.import.command, services.import.environment)).toMatch(/^compared .*: no differences/m);
    const MC_HOST_app = `http://app:app-secret@${addresses.new}`;
    expect(await run(["mc", "cat", "app/notes/a"], { MC_HOST_app })).toBe("Bring milk.\n");
    const { settings: imported } = JSON.parse(await run(["quorumfs", "bucket", "settings", "notes", "-o", "json"]));
    expect(imported).toMatchObject({ leadingSlash: "drop", policyMeaning: "minio" });
  });
});
