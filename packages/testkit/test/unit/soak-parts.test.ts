import { spawnSync } from "node:child_process";
import { relative } from "node:path";
import { expect, test } from "@jest/globals";
import { clone, filesOfParts, ownEnvironment, soakFiles, soakParts } from "@quorumfs/test-support";

const node = (line: string) =>
  spawnSync(process.execPath, line.split(" "), { cwd: clone, env: ownEnvironment(), encoding: "utf8" });

test("every file of the soak suite is in exactly one part", () => {
  expect(filesOfParts(Object.keys(soakParts)).sort()).toEqual(soakFiles().sort());
});

test("every path of a part leads to a file of the suite", () => {
  const [starts, files] = [Object.values(soakParts).flat(), soakFiles()];
  expect(starts.filter((start) => !files.some((file) => file.startsWith(start)))).toEqual([]);
});

test("the suite has every file that Jest keeps out of the other suites", () => {
  const { stdout } = node("node_modules/jest/bin/jest.js --selectProjects soak --listTests --json");
  const listed = JSON.parse(stdout).map((path) => relative(clone, path));
  expect(listed).not.toEqual([]);
  expect(soakFiles()).toEqual(expect.arrayContaining(listed));
});

test.each([
  ["--suite soak --part none", 'there is no part "none"'],
  ["--part storage", "only the soak suite has parts"],
  ["--suite soak --part storage packages/core", "either parts or paths"],
])("%s is refused with the list of parts", (flags, mistake) => {
  expect(node(`scripts/test.mjs ${flags}`)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining(mistake),
    stdout: expect.stringContaining(Object.keys(soakParts).join(", ")),
  });
});
