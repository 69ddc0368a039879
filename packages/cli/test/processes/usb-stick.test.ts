/** Downloads to a file system that ignores case. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { afterEach, beforeEach, expect } from "@jest/globals";
import { NameGuard } from "@quorumfs/platform";
import { CliBench } from "@quorumfs/test-support/cli";
import { testOnUsbStick, usbStick } from "@quorumfs/test-support/disks";
import { MemoryCluster } from "../fakes/memory-cluster.js";

let cluster;
let bench;

beforeEach(() => {
  cluster = new MemoryCluster();
  bench = new CliBench(cluster);
});

afterEach(() => bench.close());

function filesIn(directory) {
  const entries = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = entries.map(({ parentPath, name }) => join(parentPath, name));
  return Object.fromEntries(paths.map((path) => [relative(directory, path), readFileSync(path, "utf8")]));
}

for (const command of [["get", "-r"], ["sync"]]) {
  testOnUsbStick(`${command.join(" ")} reports names that differ only in case, and overwrites none`, async () => {
    using _stick = usbStick(bench.path("usb"));
    const kept = { "Docs/a": "1", "README.md": "2", other: "3" };
    const files = { ...kept, "Readme.md": "4", "docs/a": "5" };
    for (const [path, content] of Object.entries(files)) cluster.seed({ [`files/t/${path}`]: content });
    for (const _run of ["first", "repeated"]) {
      const { code, err } = await bench.run([...command, "files/t", bench.path("usb/t")]);
      expect(code).toBe(9);
      expect(err).toMatch(/Readme\.md: \S+README\.md is already there/);
      expect(err).toMatch(/docs\/a: \S+Docs is already there/);
      expect(filesIn(bench.path("usb/t"))).toEqual(kept);
    }
  });
}

testOnUsbStick("sync --delete does not download into a folder of another case, and then delete the file", async () => {
  using _stick = usbStick(bench.path("usb"));
  cluster.seed({ "files/t/Docs/new": "1", "files/t/docs/old": "2" });
  mkdirSync(bench.path("usb/docs"));
  writeFileSync(bench.path("usb/docs/old"), "2");
  expect(await bench.run(["sync", "files/t", bench.path("usb"), "--delete"])).toMatchObject({
    code: 9,
    err: expect.stringContaining("cannot tell the two names apart"),
  });
});

testOnUsbStick("a slow download is not overwritten because a quicker one has created its folder", async () => {
  using _stick = usbStick(bench.path("usb"));
  const guard = new NameGuard(bench.path("usb"));
  const write = async (path) => {
    mkdirSync(dirname(bench.path(`usb/${path}`)), { recursive: true });
    writeFileSync(bench.path(`usb/${path}`), path);
  };
  await guard.write("Docs/x", async () => {
    await guard.write("docs/a", () => write("docs/a")).catch(() => undefined);
    await write("Docs/x");
  });
  await expect(guard.write("docs/x", () => write("docs/x"))).rejects.toThrow("Docs is already there");
  expect(filesIn(bench.path("usb"))).toEqual({ "Docs/x": "Docs/x" });
});

testOnUsbStick("a download replaces its own earlier files", async () => {
  using _stick = usbStick(bench.path("usb"));
  for (const content of ["old", "new"]) {
    cluster.seed({ "files/t/Verträge/Ärger.txt": content });
    expect(await bench.run(["get", "-r", "files/t", bench.path("usb")])).toMatchObject({ code: 0 });
    expect(filesIn(bench.path("usb"))).toEqual({ "Verträge/Ärger.txt": content });
  }
});
