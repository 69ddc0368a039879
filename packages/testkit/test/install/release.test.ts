/** Tests `npm run release` and its archive. image.test.ts tests its image. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { buildOnce, isInstalled, localPorts, lowestNode, pathOf } from "@quorumfs/test-support";
import { describeIf } from "@quorumfs/test-support/needs";
import { version } from "../containers/engine.js";
import { repository } from "./manual/blocks.js";
import { unpackArchive } from "./manual/release-blocks.js";
import { bash, Job, timeoutMs, withoutRegistry } from "./shell.js";

const name = `quorumfs-${version}-${process.platform}-${process.arch}`;
// The Node.js of this machine may have come without its license, so ours stands in for it.
const release = `NODE_LICENSE=${repository}LICENSE node ${repository}scripts/release.mjs`;
const standIns = fileURLToPath(new URL("stand-ins", import.meta.url));
const run = (script: string, cwd = repository, variables = {}) =>
  new Job(bash[0], [...bash.slice(1), script], {
    cwd,
    env: { ...process.env, INIT_CWD: cwd, NODE_OPTIONS: "", ...withoutRegistry, ...variables },
  });

const isNodeShared = /node_shared\w*: true/.test(execFileSync("node", ["-p", "process.config"], { encoding: "utf8" }));
const programs = ["helm", "curl", "jq", lowestNode];
const canRun = !isNodeShared && programs.every(isInstalled);

describeIf(canRun, `${programs.join(", ")}, and a Node.js without shared libraries`)("a release", () => {
  let home: string;
  beforeAll(async () => {
    buildOnce();
    home = mkdtempSync(join(tmpdir(), "quorumfs-release-"));
    // The fastest compression will do here.
    const variables = { GZIP: "-1", PATH: `${standIns}:${process.env.PATH}` };
    await run(`${release} --only npm,chart,archive release`, home, variables).succeed();
  }, timeoutMs);
  afterAll(() => rmSync(home, { recursive: true, force: true }));

  test("has the packages, the chart, the archive, its components, and their checksums", async () => {
    const files = [
      `${name}.cdx.json`,
      `${name}.tar.gz`,
      ...["", "chart-", "client-"].map((part) => `quorumfs-${part}${version}.tgz`),
    ];
    expect(readdirSync(join(home, "release")).sort()).toEqual(["SHA256SUMS", ...files].sort());
    expect(
      readFileSync(join(home, "release/SHA256SUMS"), "utf8")
        .match(/quorumfs-.*/g)
        ?.sort(),
    ).toEqual(files.sort());
    expect(await run(`helm template release/quorumfs-chart-*`, home).succeed()).toContain(`quorumfs:${version}`);

    const { components } = JSON.parse(readFileSync(join(home, "release", `${name}.cdx.json`), "utf8"));
    const names = components.map((component) => component.name);
    // The runtime, a library in the bundles, one beside them, and one in the console's page.
    expect(names).toEqual(expect.arrayContaining(["node", "yargs", "lmdb", "alien-signals"]));
    const isPermissive = ({ licenses }) =>
      /^(\(?(MIT|ISC|0BSD|BSD-\d-Clause|Apache-2\.0|BlueOak-1\.0\.0|Zlib)\)?( AND | OR )?)+$/.test(
        licenses[0].expression,
      );
    expect(components.filter((component) => !isPermissive(component))).toEqual([]);
  });

  test(
    "the archive stores an object with no Node.js on the PATH",
    async () => {
      const port = await localPorts(182);
      const ports = { QUORUMFS_PORT: String(port), QUORUMFS_S3_PORT: String(port + 181) };
      expect(await run(`${repository}scripts/smoke-test.sh release`, home, ports).succeed()).toContain(
        `${name}.tar.gz works`,
      );
    },
    timeoutMs,
  );

  test(
    "docs/guides/OPERATIONS.md: install the archive, which has the libraries that are loaded only on demand",
    async () => {
      mkdirSync(join(home, "bin"));
      await run(
        unpackArchive.fill({ "/opt/quorumfs": `${home}/opt`, "/usr/local/bin": `${home}/bin` }).text,
        join(home, "release"),
      ).succeed();
      await run("ls opt/docs/guides/ONE-MACHINE.md opt/deploy/systemd/quorumfs-backup.timer", home).succeed();
      // A release has this version. It cannot make the archive here, because conda-forge's has shared libraries.
      await run(`ln -sf ${pathOf(lowestNode)} opt/libexec/node`, home).succeed();
      expect(await run("bin/quorumfs --version", home).succeed()).toContain(version);
      const program = `
        const { readdirSync, readFileSync } = require("node:fs");
        const bundles = readdirSync("packages", { recursive: true }).filter((path) => /bundle.*js$/.test(path));
        const text = bundles.map((path) => readFileSync("packages/" + path, "utf8")).join();
        const imported = Array.from(text.matchAll(/(?:[}; ]from|import\\()\\s*"(@[\\w-]+\\/[\\w-]+|[a-z][\\w-]+)"[;)]/g), ([, name]) => name);
        for (const name of new Set(imported)) import(name).then(() => console.log(name));
        require("fs-native-extensions");
        for (const file of ["uPlot.iife.min.js", "uPlot.min.css"]) require.resolve("uplot/dist/" + file);
        new (require("@grpc/reflection").ReflectionService)({}).addToServer({ addService() {} });
        new (require("grpc-health-check").HealthImplementation)().addToServer({ addService() {} });`;
      const loaded = await run("libexec/node", join(home, "opt")).succeed(program);
      expect(loaded.split("\n")).toEqual(
        expect.arrayContaining(["pg", "hash-wasm", "@opentelemetry/exporter-trace-otlp-http"]),
      );
    },
    timeoutMs,
  );

  test.each([
    ["--only archive release", "is not empty"],
    ["--only binary other", 'there is no part "binary"'],
    ["--force", "parts: npm"],
  ])("%s is refused", async (args, message) => {
    expect(await run(`${release} ${args}`, home).finish()).toMatchObject({
      code: 2,
      stderr: expect.stringContaining(message),
    });
  });
});
