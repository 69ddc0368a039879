/** `npm run jest` must not start commands from an old `dist/`. */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, test } from "@jest/globals";
import { clone, ownEnvironment } from "@quorumfs/test-support";

const hook = "scripts/test-build.mjs";
const root = mkdtempSync(join(tmpdir(), "quorumfs-stale-build-"));

afterAll(() => rmSync(root, { recursive: true }));

function write(path: string, text: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text, { mode: 0o755 });
}

test("Jest runs the hook before the projects that start our commands", () => {
  const args = ["node_modules/jest/bin/jest.js", "--showConfig"];
  const { stdout } = spawnSync(process.execPath, args, { cwd: clone, env: ownEnvironment(), encoding: "utf8" });
  const projects = JSON.parse(stdout).configs.filter(({ globalSetup }) => globalSetup === join(clone, hook));
  expect(projects.map(({ displayName }) => displayName.name)).toEqual(["load", "soak", "processes", "faults"]);
});

test("the hook builds when a source has changed, and ends the run if that fails", () => {
  // A clone with nothing to install, whose build runs its only source.
  for (const script of [hook, "scripts/setup.mjs", "packages/platform/bin/check-node.cjs"])
    write(script, readFileSync(join(clone, script), "utf8"));
  const source = "packages/one/src/index.mjs";
  write("scripts/build.mjs", `import "../${source}";`);
  write("node_modules/npx", "#!/bin/sh\n");
  write("package.json", "{}");
  const runHook = () =>
    spawnSync(process.execPath, ["-e", `import("./${hook}").then((hook) => hook.default())`], {
      cwd: root,
      env: { PATH: join(root, "node_modules") },
      encoding: "utf8",
    });

  write(source, "");
  expect(runHook()).toMatchObject({ status: 0, stderr: expect.stringContaining("building: done") });
  expect(runHook()).toMatchObject({ status: 0, stderr: "" });
  write(source, "not code");
  expect(runHook()).toMatchObject({ status: 1, stderr: expect.stringContaining("building failed") });
});
