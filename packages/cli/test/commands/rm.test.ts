import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import type { DeleteOptions } from "@quorumfs/client";
import { CliBench } from "@quorumfs/test-support/cli";
import { MemoryCluster } from "../fakes/memory-cluster.js";

let cluster: MemoryCluster;

let bench: CliBench;

beforeEach(() => {
  cluster = new MemoryCluster();
  bench = new CliBench(cluster);
});

afterEach(() => bench.close());

describe("rm", () => {
  it("deletes the other files and exits with 9 if some fail", async () => {
    cluster.seed({ "files/a": "1", "files/c": "1" });
    expect(await bench.run(["rm", "files/a", "files/b*", "files/c", "--yes"])).toMatchObject({ code: 9 });
    expect(cluster.contents).toEqual({});
  });

  it("succeeds if another client deletes a file after it was matched by a pattern", async () => {
    const contested = new ContestedCluster();
    contested.seed({ "files/a.log": "1", "files/b.log": "1" });
    const own = new CliBench(contested);
    const outcome = await own.run(["rm", "files/*.log", "--yes"]);
    own.close();
    expect(outcome).toMatchObject({ code: 0, err: "" });
  });

  const seedMany = (count: number): void => {
    for (let index = 0; index < count; index += 1) cluster.seed({ [`files/d/${index}`]: "" });
  };

  it("rejects -r files/ (an unset $DIR) in a script, unless --yes is given", async () => {
    cluster.seed({ "files/a": "1" });
    expect(await bench.run(["rm", "-r", "files/"])).toEqual({
      code: 2,
      out: "",
      err: "quorumfs: files/ has no path; to delete the whole bucket, write files or add --yes\n",
    });
    expect(cluster.contents).toEqual({ "files/a": "1" });
    expect(await bench.run(["rm", "-r", "files/", "--yes"])).toMatchObject({ code: 0 });
    expect(cluster.contents).toEqual({});
  });

  it("asks before emptying a bucket on a terminal, but not in a script", async () => {
    cluster.seed({ "files/a": "1" });
    const refused = await bench.run(["rm", "-r", "files"], { answer: false });
    expect(refused.err).toBe("Delete all files in files?\nquorumfs: nothing was deleted\n");
    expect(refused.code).not.toBe(0);
    expect(cluster.contents).toEqual({ "files/a": "1" });
    expect(await bench.run(["rm", "-r", "files"])).toMatchObject({ code: 0, err: "" });
    expect(cluster.contents).toEqual({});
  });

  it.each([
    [99, ""],
    [100, "Delete 100 files or more?\nquorumfs: nothing was deleted\n"],
  ])("asks for confirmation only for 100 files or more (%d files)", async (count, err) => {
    seedMany(count);
    expect(await bench.run(["rm", "-r", "files/d"], { answer: false })).toMatchObject({ err });
    expect(Object.keys(cluster.contents)).toHaveLength(count === 100 ? 100 : 0);
  });

  it("deletes many files if the user confirms, or if there is no terminal to ask on", async () => {
    for (const options of [{ answer: true }, {}]) {
      seedMany(250);
      expect(await bench.run(["rm", "-r", "files/d"], options)).toMatchObject({ code: 0 });
      expect(cluster.contents).toEqual({});
    }
  });

  it.each([
    ["rm", "files/report?.pdf"],
    ["mv", "files/report?.pdf", "files/old/"],
  ])("%s by a pattern needs --yes in a script, whether or not a file has that name", async (...command) => {
    const others = { "files/report1.pdf": "1", "files/report2.pdf": "2" };
    cluster.seed({ ...others, "files/report?.pdf": "3" });
    const refusal = { code: 2, err: expect.stringMatching(/is a pattern.*add --yes.*add --literal/) };
    expect(await bench.run(command)).toMatchObject(refusal);
    expect(await bench.run(["rm", "files/report?.pdf", "--literal"])).toMatchObject({ code: 0 });
    expect(await bench.run(command)).toMatchObject(refusal);
    expect((await bench.run(command, { answer: false })).err).toMatch(/all files that match files\/report\?.pdf\?/);
    expect(await bench.run([...command, "--dry-run"])).toMatchObject({ code: 0 });
    expect(cluster.contents).toEqual(others);
    expect(await bench.run(command, { answer: true })).toMatchObject({ code: 0 });
    expect(cluster.contents).not.toHaveProperty(["files/report1.pdf"]);
  });

  it("--dry-run lists the files without asking or deleting", async () => {
    cluster.seed({ "files/d/a": "1", "files/d/b": "1", "files/c": "1" });
    const before = cluster.contents;
    expect(await bench.run(["rm", "-r", "files/d", "--dry-run"])).toEqual({
      code: 0,
      out: "would delete  files/d/a\nwould delete  files/d/b\n",
      err: "",
    });
    expect(await bench.run(["rm", "-r", "files", "-n"], { answer: false })).toMatchObject({ code: 0, err: "" });
    expect(await bench.run(["rm", "files/none", "-n"])).toMatchObject({ code: 3, out: "" });
    expect(await bench.run(["rm", "files/c", "-n", "--if-version", "9"])).toMatchObject({
      code: 4,
      err: "quorumfs: files/c is at version 3, not 9\n",
    });
    expect(cluster.contents).toEqual(before);
  });

  it.each([
    [[], 64],
    [["--parallel", "3"], 3],
  ])("with %j, runs %d deletions at once", async (flags, expected) => {
    const busy = new BusyCluster();
    for (let index = 0; index < 600; index += 1) busy.seed({ [`files/d/${index}`]: "" });
    const own = new CliBench(busy);
    expect(await own.run(["rm", "-r", "files/d", ...flags])).toMatchObject({ code: 0, err: "" });
    own.close();
    expect([busy.contents, busy.underWayMax]).toEqual([{}, expected]);
  });
});

/** Counts the deletions that are under way at once; each takes a few turns of the event loop. */
class BusyCluster extends MemoryCluster {
  underWayMax = 0;
  #underWay = 0;

  override async delete(name: string, options: DeleteOptions = {}) {
    this.#underWay += 1;
    this.underWayMax = Math.max(this.underWayMax, this.#underWay);
    for (let turn = 0; turn < 3; turn += 1) await new Promise((resolve) => void setImmediate(resolve));
    this.#underWay -= 1;
    return super.delete(name, options);
  }
}

/** Another client always deletes the file first. */
class ContestedCluster extends MemoryCluster {
  override async delete(name: string, options: DeleteOptions = {}) {
    await super.delete(name);
    return super.delete(name, options);
  }
}
