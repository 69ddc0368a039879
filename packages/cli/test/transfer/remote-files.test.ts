import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import { CliBench } from "@quorumfs/test-support/cli";
import { MemoryCluster } from "../fakes/memory-cluster.js";

let cluster: MemoryCluster;

let bench: CliBench;

beforeEach(() => {
  cluster = new MemoryCluster();
  bench = new CliBench(cluster);
});

afterEach(() => bench.close());

const left = (): readonly string[] => Object.keys(cluster.contents).sort();

describe("names with wildcards and backslashes", () => {
  it.each(["a\\b", "a\\\\b", "a*", "a?", "a\\*", "**"])(
    "%s refers to the file with exactly that name, with --literal or with escapes",
    async (path) => {
      cluster.seed({ "files/ab": "other", "files/a\\c": "other", "files/a": "other" });
      for (const name of [[`files/${path}`, "--literal"], [`files/${path.replace(/[*?\\]/g, "\\$&")}`]]) {
        expect(await bench.run(["put", "-", `files/${path}`], { input: ["1"] })).toMatchObject({ code: 0 });
        expect(await bench.run(["cat", ...name])).toMatchObject({ code: 0, out: "1" });
        expect(await bench.run(["ls", ...name, "-o", "jsonl"])).toMatchObject({
          code: 0,
          out: expect.stringMatching(/^[^\n]*\n$/),
        });
        expect(await bench.run(["get", ...name, bench.path("d/x")])).toMatchObject({ code: 0 });
        expect(await bench.run(["rm", ...name])).toMatchObject({ code: 0 });
        expect(left()).toEqual(["files/a", "files/a\\c", "files/ab"]);
      }
    },
  );

  it("are patterns also if a file has that name", async () => {
    cluster.seed({ "files/a*": "1", "files/ab": "2" });
    expect(await bench.run(["cat", "files/a*"])).toMatchObject({ code: 0, out: "12" });
  });

  it("are no patterns with --literal", async () => {
    cluster.seed({ "files/ab": "1", "files/b": "2" });
    for (const name of ["cat", "stat", "rm", "ls", "get"]) {
      expect(await bench.run([name, "files/a*", "--literal"])).toMatchObject({
        code: 3,
        out: name === "cat" ? "" : expect.anything(),
      });
    }
    expect(left()).toEqual(["files/ab", "files/b"]);
  });

  it("refer to the directory with exactly that name, if --literal and -r are given", async () => {
    cluster.seed({ "files/a*/1": "1", "files/ab/1": "1" });
    expect(await bench.run(["rm", "-r", "--literal", "files/a*"])).toMatchObject({ code: 0 });
    expect(left()).toEqual(["files/ab/1"]);
  });
});
