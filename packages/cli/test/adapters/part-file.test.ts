import { chmod, readdir, stat } from "node:fs/promises";
import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import { CliBench } from "@quorumfs/test-support/cli";
import { MemoryCluster } from "../fakes/memory-cluster.js";
import { putInPlace } from "../../src/adapters/part-file.js";
import { PartialDownload } from "../../src/adapters/partial-download.js";
import { writeLocal } from "../../src/adapters/write-local.js";

let bench: CliBench;

beforeEach(() => {
  bench = new CliBench(new MemoryCluster());
});

afterEach(() => bench.close());

describe("putInPlace", () => {
  it("overwrites a bind-mounted file in place", async () => {
    await bench.write({ "d/.a.part": "new", "d/a": "older" });
    const { ino } = await stat(bench.path("d/a"));
    // The error that rename gives for a mount point.
    const busy = async (): Promise<never> => {
      throw Object.assign(new Error("busy"), { code: "EBUSY" });
    };
    await putInPlace(bench.path("d/.a.part"), bench.path("d/a"), busy);
    expect(await bench.read("d")).toEqual({ a: "new" });
    expect((await stat(bench.path("d/a"))).ino).toBe(ino);
  });
});

describe("new content for a private file", () => {
  beforeEach(async () => {
    await bench.write({ "d/a": "old" });
    await chmod(bench.path("d/a"), 0o600);
  });

  async function modeOfPartFile() {
    const name = (await readdir(bench.path("d"))).find((entry) => entry.endsWith(".part"));
    return (await stat(bench.path(`d/${name}`))).mode & 0o777;
  }

  it("is private while it is downloaded", async () => {
    let mode;
    async function writeTo(sink) {
      await sink(Buffer.from("new"));
      mode = await modeOfPartFile();
    }
    await writeLocal(bench.path("d/a"), { writeTo });
    expect(mode).toBe(0o600);
  });

  it("is private while it waits to be resumed", async () => {
    const part = await PartialDownload.open(bench.path("d/a"), { etag: "ab".repeat(32), size: 3 });
    await part.close();
    expect(await modeOfPartFile()).toBe(0o600);
  });
});
