import { beforeEach, expect, test } from "@jest/globals";
import { bucketId, silentLog } from "@quorumfs/core";
import { MemoryDisk, VirtualClock } from "@quorumfs/test-support/fakes";
import { ballot, live } from "@quorumfs/test-support/register-values";
import { Jobs } from "../../../src/jobs/jobs.js";
import { ChangeLogTrimmer } from "../../../src/store/feed/change-log-trimmer.js";
import { ChangeLog } from "../../../src/store/feed/change-log.js";
import { changeKey, decodeChange } from "../../../src/store/feed/change-row.js";
import { recordKey } from "../../../src/store/records/record-key.js";
import { encodeRecord } from "../../../src/store/records/record.js";

const bucket = bucketId(1);
const feed = { bucket, epoch: 1 };
let disk: MemoryDisk;
let clock: VirtualClock;
let changeLog: ChangeLog;

const reopen = () => (changeLog = new ChangeLog({ disk, clock, feedOf: (id) => (id === bucket ? feed : undefined) }));

beforeEach(() => {
  [disk, clock] = [new MemoryDisk(), new VirtualClock({ wallMs: 1_000_000, manualTurns: true })];
  reopen();
});

function recordOf(path: string, accepted = ballot(1)) {
  return encodeRecord(recordKey(bucket, path), { promised: accepted, accepted, value: live({ version: ballot(1) }) })
    .record;
}

/** @returns the position of the last one */
async function vote(...paths: readonly string[]): Promise<number> {
  await disk.commit(
    paths.flatMap((path) => changeLog.append({ bucket, path, record: recordOf(path) }, undefined) ?? []),
  );
  return changeLog.head(feed);
}

async function read(after: number) {
  const { entries, gap } = await changeLog.page(feed, { prefix: "", after, head: changeLog.head(feed) });
  return { paths: entries.map(({ path }) => path), gap };
}

function trim(keepMs: number | undefined, entriesMax = 100): Promise<void> {
  return new ChangeLogTrimmer({
    changeLog,
    keepMsOf: () => keepMs,
    entriesMax,
    disk,
    jobs: new Jobs({ clock, log: silentLog }),
    clock,
  }).trim();
}

test("nothing is logged without a feed, or for another vote on the same version", () => {
  expect(changeLog.append({ bucket: bucketId(2), path: "a", record: recordOf("a") }, undefined)).toBeUndefined();
  expect(changeLog.append({ bucket, path: "a", record: recordOf("a", ballot(2)) }, recordOf("a"))).toBeUndefined();
});

test("new attributes are marked, but not a put that is proposed again", () => {
  const recordAt = (version, attributes) => {
    const value = { ...live({ version }), etag: new Uint8Array(32), attributes };
    return encodeRecord(recordKey(bucket, "a"), { promised: version, accepted: version, value }).record;
  };
  const isMarked = (attributes: Map<string, string>) => {
    const file = { bucket, path: "a", record: recordAt(ballot(2), attributes) };
    const row = changeLog.append(file, recordAt(ballot(1), new Map()));
    return decodeChange(row.key, row.value).attributesOnly;
  };
  expect([isMarked(new Map([["a", "b"]])), isMarked(new Map())]).toEqual([true, undefined]);
});

test("trimming leaves a gap only for readers that had not yet read the trimmed entries", async () => {
  const [first, second] = [await vote("a"), await vote("b")];
  clock.advanceSync(2000);
  await vote("c");
  await trim(1000);
  expect(await read(first)).toEqual({ paths: ["c"], gap: true });
  expect(await read(second)).toEqual({ paths: ["c"], gap: false });
});

test("an emptied log keeps its position across a restart, even if the clock goes back", async () => {
  const head = await vote("a");
  clock.advanceSync(2000);
  await trim(1000);
  clock.setWallMs(5);
  reopen();
  expect(await read(0)).toEqual({ paths: [], gap: true });
  await vote("b");
  expect(await read(head)).toEqual({ paths: ["b"], gap: false });
});

test("trims the oldest entries early when there are too many, and all when the feed is off", async () => {
  await vote("a", "b", "c", "d");
  await trim(1000, 2);
  expect((await read(0)).paths).toEqual(["c", "d"]);
  await trim(undefined);
  expect(changeLog.table.count()).toBe(0);
});

test.each([0, 1, 2])("damage to entry %i of three shows as a gap", async (index) => {
  const positions = [await vote("a"), await vote("b"), await vote("c")];
  disk.table("changes").put(changeKey(feed, positions[index] ?? 0), new Uint8Array(30));
  reopen();
  expect(await read(0)).toEqual({ paths: ["a", "b", "c"].toSpliced(index, 1), gap: true });
});

test("an entry in the stored format can still be decoded", () => {
  const key = Buffer.from("000000010000000140a0000000000000", "hex");
  const value = Buffer.from("a5cab8c80100000000000090400000000000001c400000000000000040c3a9", "hex");
  expect(changeKey(feed, 2048)).toEqual(key);
  expect(decodeChange(key, value)).toEqual({
    position: 2048,
    previous: 1024,
    path: "é",
    version: 7,
    deleted: true,
    modifiedAtMs: 2,
  });
});
