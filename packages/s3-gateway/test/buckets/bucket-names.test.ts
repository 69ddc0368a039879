import { beforeEach, describe, expect, test } from "@jest/globals";
import type { BucketInfo, QuorumFs } from "@quorumfs/client";
import { Notifier, QuorumError } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { BucketNames, checkS3BucketName } from "../../src/buckets/bucket-names.js";

const bucket = (id: number, name: string) => ({ id, name }) as unknown as BucketInfo;

let clock: VirtualClock;
/** The buckets that this gateway knows about. */
let known: readonly BucketInfo[];
/** The buckets that exist according to the SuperNode. */
let existing: readonly BucketInfo[];
let asked: number;
let names: BucketNames;
const views = new Notifier();

beforeEach(() => {
  clock = new VirtualClock();
  known = existing = [bucket(1, "photos"), bucket(2, ".s3-uploads")];
  asked = 0;
  const info = async (name: string): Promise<BucketInfo> => {
    asked += 1;
    const found = existing.find((each) => each.name === name);
    if (found) return found;
    throw new QuorumError({ code: "not_found", message: `there is no bucket ${name}` });
  };
  const nextView = (revision, signal) => views.next(signal).then(() => revision + 1);
  names = new BucketNames(
    { buckets: { known: () => known, info }, gateways: { nextView } } as unknown as QuorumFs,
    clock,
  );
});

function publishAfter(delayMs: number): void {
  clock.after(delayMs, () => {
    known = existing;
    views.announce();
  });
}

const none = { code: "NoSuchBucket" };

describe("bucket lookup", () => {
  test("finds known buckets without asking the SuperNode", async () => {
    expect((await names.require("photos")).id).toBe(1);
    expect(asked).toBe(0);
  });

  test("hides internal buckets", async () => {
    await expect(names.require(".s3-uploads")).rejects.toMatchObject(none);
    expect((await names.list()).map(({ name }) => name)).toEqual(["photos"]);
    expect(() => checkS3BucketName(".s3-uploads")).toThrow(expect.objectContaining({ code: "InvalidBucketName" }));
  });

  test("waits for a bucket that another gateway has just created", async () => {
    existing = [...existing, bucket(3, "new")];
    publishAfter(50);
    expect((await clock.settle(names.require("new"))).id).toBe(3);
    await expect(names.require("newer")).rejects.toMatchObject(none);
  });

  test("a deletion is answered as soon as the view has it", async () => {
    const startMs = clock.nowMs();
    existing = [];
    publishAfter(1);
    await clock.settle(names.untilGone("photos"));
    expect(clock.nowMs() - startMs).toBe(1);
  });

  test("the wait for a view that never comes ends", async () => {
    expect(await clock.settle(names.untilSeen({ name: "photos", settingsRevision: "gone" }))).toBe(false);
  });

  test("returns the new bucket after one is recreated under the same name", async () => {
    await names.require("photos");
    known = [bucket(4, "photos")];
    expect((await names.require("photos")).id).toBe(4);
  });
});
