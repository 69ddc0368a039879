import { afterEach, beforeEach, describe, expect, jest, test } from "@jest/globals";
import { s3UploadRecords, type S3UploadTarget, silentLog } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { BucketNames } from "../../src/buckets/bucket-names.js";
import { UploadRecords } from "../../src/multipart/upload-records.js";
import { UploadUpkeep } from "../../src/multipart/upload-upkeep.js";
import { MemoryFiles } from "../fakes/memory-files.js";

const hourMs = 3_600_000;
const abandonedAfterMs = 1000;
const content = { number: 1, size: 1, etag: "", chunks: "" };
const part = { number: 1, size: 1, md5: "", checksum: undefined, content };

let files: MemoryFiles;
let uploads: UploadRecords;
let clock: VirtualClock;
let upkeep: UploadUpkeep;

beforeEach(() => {
  files = new MemoryFiles();
  files.buckets.set(1, "photos");
  clock = new VirtualClock();
  uploads = new UploadRecords(files.fs);
  const buckets = new BucketNames(files.fs, clock);
  const random = systemRandom();
  upkeep = new UploadUpkeep({ fs: files.fs, buckets, uploads, abandonedAfterMs, clock, random, log: silentLog });
});
afterEach(() => upkeep.close());

async function begin(target: S3UploadTarget, uploadId: string): Promise<void> {
  const { key } = target;
  await uploads.open(target, { key, uploadId, attributes: {}, checksum: undefined, initiatedAtMs: 0 });
  await uploads.putPart(uploadId, part);
}

/** Advances the clock, so that later writes get a different timestamp. */
async function after(ms: number): Promise<void> {
  await clock.settle(new Promise<void>((resolve) => void clock.after(ms, resolve)));
  files.nowMs = clock.wallMs();
}

const records = () => [...files.files.keys()].filter((name) => name.startsWith(s3UploadRecords.bucket));

describe("upkeep of uploads", () => {
  test("renews uploads soon after the start, and then only every few hours", async () => {
    await begin({ bucketId: 1, key: "a" }, "upload-a");
    // A part with a later date keeps the upload from being abandoned during the test.
    files.nowMs = 6 * hourMs;
    await uploads.putPart("upload-a", part);
    await clock.advance(120_000);
    expect(files.renewed).toHaveLength(1);
    await clock.advance(2 * hourMs);
    expect(files.renewed).toHaveLength(1);
    await clock.advance(3 * hourMs);
    expect(files.renewed.length).toBeGreaterThan(1);
  });

  test("repeats the first round within minutes if it fails", async () => {
    await begin({ bucketId: 1, key: "a" }, "upload-a");
    const listing = jest.spyOn(uploads, "all").mockImplementationOnce(() => {
      throw new Error("the cluster is starting");
    });
    await clock.advance(300_000);
    expect(listing).toHaveBeenCalledTimes(2);
  });

  test.each([
    ["the gateway's clock is years ahead", () => undefined],
    ["the time is not agreed", () => jest.spyOn(files.time, "now").mockRejectedValue(new Error("disputed"))],
  ])("renews an upload instead of aborting it if %s", async (_, arrange) => {
    await begin({ bucketId: 1, key: "a" }, "upload-a");
    jest.spyOn(clock, "wallMs").mockReturnValue(clock.wallMs() + 20_000 * hourMs);
    arrange();
    await upkeep.run();
    expect(files).toMatchObject({ aborted: [], renewed: ["photos/a"] });
  });

  test("makes no requests if no upload has ever been started", async () => {
    const listing = jest.spyOn(uploads, "all");
    await clock.advance(6 * hourMs);
    expect(listing).not.toHaveBeenCalled();
  });

  test("renews all open uploads, even if one has lost its parts", async () => {
    for (const key of ["a", "b", "c"]) await begin({ bucketId: 1, key }, `upload-${key}`);
    files.onRenew = (name) => {
      if (name === "photos/a") throw new Error("part 1 is not stored any more");
    };
    await upkeep.run();
    expect(files.renewed).toEqual(["photos/b", "photos/c"]);
  });

  test("aborts an idle upload and leaves nothing behind", async () => {
    await begin({ bucketId: 1, key: "old" }, "upload-old");
    await begin({ bucketId: 1, key: "slow" }, "upload-slow");
    await after(abandonedAfterMs / 2);
    await uploads.putPart("upload-slow", { ...part, number: 2 });
    await after(abandonedAfterMs / 2 + 1);
    await upkeep.run();
    expect([files.renewed, files.aborted]).toEqual([["photos/slow"], ["photos/old"]]);
    expect(records().filter((name) => name.includes("upload-old"))).toEqual([]);
    expect(records()).toHaveLength(3);
  });

  test("aborts uploads whose bucket is gone without renewing them", async () => {
    await begin({ bucketId: 2, key: "a" }, "upload-gone");
    await upkeep.run();
    expect(files.renewed).toEqual([]);
    expect(records()).toHaveLength(2);
    await after(abandonedAfterMs + 1);
    await upkeep.run();
    expect(records()).toEqual([]);
  });

  test("removes parts orphaned by a crash once they are too old to be in use", async () => {
    await uploads.putPart("upload-crashed", part);
    await upkeep.run();
    expect(records()).toHaveLength(1);
    await after(abandonedAfterMs + 1);
    await begin({ bucketId: 1, key: "new" }, "upload-new");
    await upkeep.run();
    expect(records().filter((name) => name.includes("crashed"))).toEqual([]);
    expect(records()).toHaveLength(2);
  });
});
