import { spawnSync } from "node:child_process";
import { accessSync, constants } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "@jest/globals";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { clone } from "@quorumfs/test-support";
import { testWith } from "@quorumfs/test-support/needs";
import { composeServices, readText, type Service, unitService, valueIn } from "../../src/services.js";
import { type Binary, run, settingsOf } from "../../src/settings-reference.js";

const units = [
  "quorumfs-server.service",
  "quorumfs-supernode.service",
  "quorumfs-datanode@.service",
  "quorumfs-s3.service",
];
const services: readonly Service[] = [
  ...composeServices(),
  { ...unitService({ unit: "quorumfs-server.service", settings: "server.env" }), args: ["--host", "10.0.0.11"] },
  unitService({ unit: "quorumfs-supernode.service", settings: "supernode.env" }),
  unitService({ unit: "quorumfs-datanode@.service", settings: "datanode.env", instance: "7001" }),
  unitService({ unit: "quorumfs-s3.service", settings: "s3.env" }),
];

/** The script that an installed unit's command runs. */
function scriptOf(unit: string): string {
  const { bin } = JSON.parse(readText("package.json")) as { bin: Readonly<Record<string, string>> };
  return clone + (bin[valueIn(unit, "ExecStart")] ?? "no such command");
}

const variables = new Map<Binary, readonly string[]>();

beforeAll(() => {
  for (const binary of new Set(services.map((service) => service.binary))) {
    const names = settingsOf(binary).map(({ flag }) => `QUORUMFS_${flag.replaceAll("-", "_").toUpperCase()}`);
    variables.set(binary, names);
  }
});

describe("deploy", () => {
  test.each(services)("$name: its binary accepts all the configured settings", ({ binary, args, environment }) => {
    const config: unknown = JSON.parse(run(binary, [...args, "--print-config"], environment));
    expect(config).toEqual(expect.any(Object));
    expect(variables.get(binary)).toEqual(expect.arrayContaining(Object.keys(environment)));
  });

  test("compose: the image's server listens on all addresses, and the health check uses its port", () => {
    const [{ binary, args, environment, healthPort }] = composeServices();
    const image = [...readText("deploy/docker/Dockerfile").matchAll(/(QUORUMFS_\w+)=(\S+)/g)].map(
      ([, ...pair]) => pair,
    );
    const config = JSON.parse(
      run(binary, [...args, "--print-config"], { ...Object.fromEntries(image), ...environment }),
    );
    expect(config).toMatchObject({ listen: "0.0.0.0", self: { host: "quorumfs", port: healthPort - 90 } });
  });

  test("compose: ports are published only on loopback, and no password has a default", () => {
    const text = readText("deploy/docker/compose.yaml");
    expect(text.match(/^ +- \S*\d+:\d+$/gm)).toEqual(Array(4).fill(expect.stringContaining("- 127.0.0.1:")));
    expect(text).toMatch(/^ +QUORUMFS_SECRET_KEY:$/m);
    expect(text).toContain('GF_AUTH_DISABLE_LOGIN_FORM: "true"');
    expect(text).toContain('GF_AUTH_BASIC_ENABLED: "false"');
  });

  test("compose: no command requires a variable that may be unset", () => {
    expect(readText("deploy/docker/compose.yaml")).not.toMatch(/\$\{\w+(:?\?[^}]*)?\}/);
  });

  test.each(units)("%s runs an existing command and allows enough time for shutdown", (unit) => {
    const text = readText(`deploy/systemd/${unit}`);
    accessSync(scriptOf(text), constants.X_OK);
    expect(Number(valueIn(text, "TimeoutStopSec"))).toBeGreaterThan(15);
    const settings = valueIn(text, "EnvironmentFile").replace("/etc/quorumfs/", "deploy/systemd/");
    expect(readText(settings)).toContain("QUORUMFS_");
  });

  // The data directory lock checks the process that holds it, which may belong to another user.
  test.each(units)("%s lets the service see the processes of other users", (unit) => {
    expect(readText(`deploy/systemd/${unit}`)).not.toMatch(/^(ProtectProc|ProcSubset|PrivatePIDs)=/m);
  });

  testWith("systemd-analyze")("systemd accepts the units", async () => {
    const directory = await temporaryDirectory("quorumfs-units-");
    try {
      for (const unit of [...units, "quorumfs-backup.service", "quorumfs-backup.timer"]) {
        const path = join(directory.path, unit.replace("@", "@7001"));
        const text = readText(`deploy/systemd/${unit}`);
        await writeFile(path, text.replaceAll(/(?<=^ExecStart=)quorumfs\S*/gm, process.execPath));
        const { status, stderr } = spawnSync("systemd-analyze", ["verify", path], { encoding: "utf8" });
        // systemd-analyze also checks this machine's own units, so ignore its complaints about those.
        expect(stderr.split("\n").filter((line) => line.includes("quorumfs"))).toEqual([]);
        expect(status).toBe(0);
      }
    } finally {
      await directory.remove();
    }
  });
});
