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

describe("cp", () => {
  it.each([
    ["files/d/b", "files/d/b"],
    ["files/d/", "files/d/a*"],
    ["backups", "backups/a*"],
    ["backups/b", "backups/b"],
  ])("copies a file to %s", async (target, name) => {
    cluster.seed({ "files/a*": "1", "files/ab": "2" });
    const { code, out } = await bench.run(["cp", "files/a\\*", target, "-o", "json"]);
    expect(code).toBe(0);
    expect(JSON.parse(out)).toMatchObject([{ name, from: "files/a*", size: 1 }]);
    expect(cluster.contents).toEqual({ "files/a*": "1", "files/ab": "2", [name]: "1" });
  });

  it("keeps the file's attributes, and streams its content", async () => {
    await bench.write({ a: "x".repeat(1_000_000) });
    await bench.run(["put", bench.path("a"), "files/a", "--attribute", "kind=text"]);
    expect(await bench.run(["cp", "files/a", "files/b"])).toMatchObject({ code: 0, err: "" });
    expect(cluster.files.get("files/b")).toMatchObject({ attributes: { kind: "text" } });
    expect(cluster.contents["files/b"]).toBe(cluster.contents["files/a"]);
  });

  it("leaves the target unchanged if the source does not exist", async () => {
    cluster.seed({ "files/b": "b" });
    expect(await bench.run(["cp", "files/missing", "files/b"])).toEqual({
      code: 3,
      out: "",
      err: "quorumfs: files/missing does not exist\n",
    });
    expect(cluster.contents).toEqual({ "files/b": "b" });
  });

  it("rejects an unmet condition, and a copy onto itself", async () => {
    cluster.seed({ "files/a": "a", "files/b": "b" });
    expect(await bench.run(["cp", "files/a", "files/b", "--if-absent"])).toMatchObject({ code: 4 });
    expect(await bench.run(["cp", "files/a", "files/b", "--if-version", "9"])).toMatchObject({ code: 4 });
    expect(await bench.run(["cp", "files/a", "files/"])).toMatchObject({ code: 2 });
    expect(cluster.contents).toEqual({ "files/a": "a", "files/b": "b" });
    expect(await bench.run(["cp", "files/a", "files/b", "--if-version", "2"])).toMatchObject({ code: 0 });
  });
});
