/** Runs the workflow's publishing jobs with stand-ins for GitHub and the registries. The testkit tests what it builds. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runInNewContext } from "node:vm";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { clone, isInstalled } from "@quorumfs/test-support";
import { describeIf, testWith } from "@quorumfs/test-support/needs";
import { parse } from "yaml";
import { readText } from "../../src/services.js";

interface Job {
  readonly if?: string;
  readonly needs: string | readonly string[];
  readonly permissions?: object;
  readonly env: Record<string, string>;
  readonly steps: readonly { readonly uses?: string; readonly run?: string }[];
}

const workflow = parse(readText(".github/workflows/release.yml"));
const { build, test: _test, ...jobs }: Record<string, Job> = workflow.jobs;
const nothingSet = { vars: { REGISTRY: "", PUBLISH_TO_NPM: "" }, secrets: {} };
const allSet = {
  vars: { REGISTRY: "docker.io/team", PUBLISH_TO_NPM: "true" },
  secrets: { REGISTRY_USER: "team", REGISTRY_PASSWORD: "password" },
};
const allPassed = { files: "passed", ghcr: "passed", "other-registry": "passed", npm: "passed" };
const filesOf = (version: string) => [
  ...["x64", "arm64"].flatMap((arch) =>
    ["tar.gz", "image.tar"].map((end) => `quorumfs-${version}-linux-${arch}.${end}`),
  ),
  ...["", "chart-", "client-"].map((part) => `quorumfs-${part}${version}.tgz`),
];

let home: string;
const list = (path: string) => readdirSync(join(home, "world", path)).sort();
const read = (path: string) => readFileSync(join(home, "world", path), "utf8");

/** @returns for each job that has run, `passed` or its errors */
function runWorkflow({
  version = "1.0.0",
  settings = nothingSet,
  event = "push",
  refused = "",
  content = "",
  tests = "passed",
} = {}) {
  const context = { ...settings, github: { event_name: event, token: "token", actor: "Owner" } };
  // As far as the workflow uses them, GitHub's expressions are JavaScript.
  const evaluate = (expression: string) => runInNewContext(expression.replace(/^\$\{\{|\}\}$/g, ""), context);
  const results: Record<string, string> = {};
  for (const [name, job] of Object.entries(jobs)) {
    const earlier = { ...results, build: "passed", test: tests };
    if ([job.needs].flat().some((need) => earlier[need] !== "passed") || !evaluate(job.if ?? "true")) continue;
    const cwd = mkdtempSync(join(home, name));
    const uses = (action: string) => job.steps.some((step) => step.uses?.startsWith(`actions/${action}@`));
    if (uses("checkout")) symlinkSync(`${clone}scripts`, join(cwd, "scripts"));
    if (uses("download-artifact")) {
      for (const file of filesOf(version)) writeFileSync(join(cwd, file), content || file);
      writeFileSync(join(cwd, "linux.sums"), execFileSync("sha256sum", filesOf(version), { cwd }));
    }
    const env = {
      ...Object.fromEntries(Object.entries(job.env).map(([variable, value]) => [variable, evaluate(value)])),
      PATH: `${home}/bin:${process.env.PATH}`,
      GITHUB_REF_NAME: `v${version}`,
      GITHUB_REPOSITORY_OWNER: "Owner",
      WORLD: join(home, "world"),
      PERMISSIONS: JSON.stringify(job.permissions ?? {}),
      REFUSED: refused,
    };
    const script = job.steps.map((step) => step.run ?? "").join("\n");
    const { status, stderr } = spawnSync("bash", ["--norc", "-ec", script], { cwd, env, encoding: "utf8" });
    results[name] = status === 0 ? "passed" : stderr;
  }
  return results;
}

test("the archive and the image get the same Node.js", () => {
  expect(build?.steps).toContainEqual(expect.objectContaining({ with: { "node-version": 26 } }));
  expect(new Set(readText("deploy/docker/Dockerfile").match(/(?<=^FROM node:)\d+/gm))).toEqual(new Set(["26"]));
});

testWith("actionlint")("actionlint accepts the workflows", () => {
  const paths = readdirSync(`${clone}.github/workflows`).map((name) => `.github/workflows/${name}`);
  expect(spawnSync("actionlint", paths, { cwd: clone, encoding: "utf8" })).toMatchObject({ status: 0, stdout: "" });
});

describeIf(process.platform === "linux" && isInstalled("jq"), "Linux and jq")("publishing", () => {
  beforeEach(() => {
    home = mkdtempSync(join(tmpdir(), "quorumfs-workflow-"));
    mkdirSync(join(home, "bin"));
    for (const name of ["gh", "docker", "helm", "npm"])
      symlinkSync(`${clone}deploy/test/processes/publishing-stand-in.sh`, join(home, "bin", name));
  });
  afterEach(() => rmSync(home, { recursive: true }));

  const wholeRelease = ["SHA256SUMS", ...filesOf("1.0.0")].sort();

  test("with no secret, a tag yields the files, and the image and the chart in GitHub's registry", () => {
    expect(runWorkflow()).toEqual({ files: "passed", ghcr: "passed" });
    expect(list("releases/v1.0.0")).toEqual(wholeRelease);
    for (const tag of ["1.0.0", "latest"]) expect(read(`ghcr.io/owner/quorumfs:${tag}`)).toMatch(/x64.*arm64/);
    expect(list("ghcr.io/owner/charts")).toEqual(["quorumfs:1.0.0"]);
  });

  test("nothing is published unless the tests have passed", () => {
    expect(workflow.jobs.test).toEqual({ uses: "./.github/workflows/test.yml" });
    expect(runWorkflow({ settings: allSet, tests: "failed" })).toEqual({});
  });

  test("a run that is started by hand publishes nothing", () => {
    expect(runWorkflow({ settings: allSet, event: "workflow_dispatch" })).toEqual({});
  });

  test.each([
    ["ghcr", "push ghcr.io.*arm64"],
    ["other-registry", "login docker.io"],
    ["npm", "publish ./quorumfs-client"],
  ])("if %s fails, the rest is published, and a second run adds the same files", (job, refused) => {
    const failure = expect.stringContaining("refused");
    expect(runWorkflow({ settings: allSet, refused })).toEqual({ ...allPassed, [job]: failure });
    expect(list("releases/v1.0.0")).toEqual(wholeRelease);
    expect(runWorkflow({ settings: allSet, content: "built again" })).toEqual(allPassed);
    for (const path of ["ghcr.io/owner", "docker.io/team"])
      expect(read(`${path}/quorumfs:latest`)).toMatch(/x64.*arm64/);
    for (const file of ["quorumfs-1.0.0.tgz", "quorumfs-client-1.0.0.tgz"]) expect(read(`npm/${file}`)).toBe(file);
  });

  test("if `gh release upload` or `edit` fails, nothing is public until a later run", () => {
    for (const refused of ["upload", "edit"]) {
      expect(runWorkflow({ settings: allSet, refused })).toEqual({ files: expect.stringContaining("refused") });
      expect(list("releases/v1.0.0")).toContain("draft");
    }
    expect(runWorkflow({ settings: allSet })).toEqual(allPassed);
    expect(list("releases/v1.0.0")).toEqual(wholeRelease);
  });

  test("neither a prerelease nor a repeated older release moves `latest`", () => {
    for (const version of ["1.0.0", "1.1.0", "1.2.0-rc.1", "1.0.0"])
      expect(runWorkflow({ settings: allSet, version })).toEqual(allPassed);
    expect(read("ghcr.io/owner/quorumfs:latest")).toContain("1.1.0");
  });
});
