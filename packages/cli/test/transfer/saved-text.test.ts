/** Text files as editors and shells save them mean what their author has typed, or are refused. */
import { mkdirSync, writeFileSync } from "node:fs";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { CliBench } from "@quorumfs/test-support/cli";
import { MemoryCluster } from "../fakes/memory-cluster.js";

const rules = "*.log\nVerträge/\n";
const excluded = { "files/Verträge/a.pdf": "1", [`files/${"Verträge".normalize("NFD")}/b.pdf`]: "2" };
let cluster;
let bench;

beforeEach(() => {
  cluster = new MemoryCluster();
  cluster.seed({ ...excluded, "files/stale": "3" });
  bench = new CliBench(cluster);
  mkdirSync(bench.path("site"));
  writeFileSync(bench.path("site/index.html"), "4");
});

afterEach(() => bench.close());

const sync = (...flags) => bench.run(["sync", bench.path("site"), "files", "--delete", ...flags]);

function syncIgnoring(bytes) {
  writeFileSync(bench.path("rules"), bytes);
  return sync("--ignore-file", bench.path("rules"));
}

test.each([
  ["UTF-8", rules],
  ["UTF-8 with a mark", `\uFEFF${rules}`],
  ["UTF-16", Buffer.from(`\uFEFF${rules}`, "utf16le")],
  ["big-endian UTF-16", Buffer.from(`\uFEFF${rules}`, "utf16le").swap16()],
  ["decomposed accents", rules.normalize("NFD")],
  ["CR LF", rules.replaceAll("\n", "\r\n")],
  ["CR", rules.replaceAll("\n", "\r")],
])("an ignore file in %s protects its folder, in either Unicode form", async (_, bytes) => {
  expect(await syncIgnoring(bytes)).toMatchObject({ code: 0 });
  expect(cluster.contents).toEqual({ ...excluded, "files/index.html": "4" });
});

test.each([
  ["Windows-1252", Buffer.from(rules, "latin1"), /rules is not valid UTF-8.*Windows-1252; save it as UTF-8/],
  ["UTF-16 without a mark", Buffer.from("*.log\n", "utf16le"), /rules has zero bytes.*save it as UTF-8/],
])("an ignore file in %s is refused, and nothing changes", async (_, bytes, message) => {
  expect(await syncIgnoring(bytes)).toMatchObject({ code: 2, err: expect.stringMatching(message) });
  expect(cluster.contents).toEqual({ ...excluded, "files/stale": "3" });
});

test("a pattern from a script in Windows-1252 is refused", async () => {
  expect(await sync("--exclude", "Vertr\udfffge/")).toMatchObject({ code: 2, err: expect.stringMatching(/UTF-8/) });
  expect(cluster.contents).toEqual({ ...excluded, "files/stale": "3" });
});

test.each([["policy", "set", "staff"], ["apply"]])(
  "the command %s refuses a file in Windows-1252",
  async (...command) => {
    writeFileSync(bench.path("document"), Buffer.from('{"Id": "Verträge"}', "latin1"));
    expect(await bench.run([...command, bench.path("document")])).toMatchObject({
      code: 2,
      err: expect.stringContaining("document is not valid UTF-8"),
    });
  },
);
