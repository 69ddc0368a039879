import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import type { AuditSetting, BucketInfo, Buckets } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { CliBench } from "@quorumfs/test-support/cli";
import { MemoryCluster } from "../fakes/memory-cluster.js";

const files: BucketInfo = {
  name: "files",
  id: 1,
  replicas: 3,
  readQuorum: 2,
  writeQuorum: 2,
  durability: "fsync",
  createdAt: new Date(0),
  audit: "off",
};

/** A new cluster, which starts with the bucket `files`. */
class NewCluster extends MemoryCluster {
  override get buckets(): Buckets {
    const unused = async (): Promise<never> => {
      throw new Error("not asked for");
    };
    const setAudit = async (name: string, audit: AuditSetting) => ({ ...files, name, audit });
    const create = async (name: string): Promise<BucketInfo> => {
      if (name !== files.name) return { ...files, name };
      throw new QuorumError({ code: "precondition_failed", message: "bucket files already" });
    };
    return {
      create,
      info: async () => files,
      list: unused,
      known: () => [files],
      delete: unused,
      setFeed: unused,
      setAudit,
    };
  }
}

let bench: CliBench;

beforeEach(() => {
  bench = new CliBench(new NewCluster());
});

afterEach(() => bench.close());

describe("bucket create --if-absent", () => {
  it.each([
    ["creates a missing bucket", ["other"], 0, /^other\n/, ""],
    ["accepts an existing bucket", ["files"], 0, /^files already exists\n$/, ""],
    [
      "accepts an existing bucket with the same settings",
      ["files", "-R", "2", "-W", "2", "--durability", "fsync"],
      0,
      /^files already exists\n$/,
      "",
    ],
    ["fails if --audit differs", ["files", "--audit", "writes"], 4, /^$/, "quorumfs bucket audit files writes"],
    [
      "fails if the existing bucket has other quorums",
      ["files", "-W", "3"],
      4,
      /^$/,
      "already exists, with R=2, W=2 and durability fsync",
    ],
  ])("%s", async (_, args, code, out, err) => {
    expect(await bench.run(["bucket", "create", ...args, "--if-absent"])).toEqual({
      code,
      out: expect.stringMatching(out),
      err: expect.stringContaining(err),
    });
  });

  it("fails on an existing bucket without the flag", async () => {
    expect(await bench.run(["bucket", "create", "files"])).toMatchObject({ code: 4 });
  });
});
