import { expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { MemoryDisk, VirtualClock } from "@quorumfs/test-support/fakes";
import { AuditHeads } from "../../src/audit/audit-heads.js";

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const everyMs = 20_000;

test("keeps all heads of the last hour, the first of each minute for a day, and the first of each hour", async () => {
  const startMs = 1_700_000_000_000;
  let nowMs = startMs;
  const clock = Object.assign(new VirtualClock(), { wallMs: () => nowMs });
  const disk = new MemoryDisk();
  let heads = new AuditHeads({ disk, clock, log: silentLog });
  for (; nowMs < startMs + 30 * hourMs; nowMs += everyMs) {
    // Restarts must not affect the result.
    if ((nowMs - startMs) % (7 * hourMs) === 0) heads = new AuditHeads({ disk, clock, log: silentLog });
    await heads.record({ node: 1, log: Buffer.alloc(16), entries: 1, hash: Buffer.alloc(32), atMs: 0 }, 0);
  }
  const lastMs = nowMs - everyMs;
  const isFirst = (atMs: number, periodMs: number): boolean => atMs === startMs || atMs % periodMs < everyMs;
  const expected: number[] = [];
  for (let atMs = startMs; atMs <= lastMs; atMs += everyMs) {
    const ageMs = lastMs - atMs;
    if (ageMs <= hourMs || isFirst(atMs, ageMs <= 24 * hourMs ? minuteMs : hourMs)) expected.push(atMs);
  }
  expect(heads.list().heads.map(({ atMs }) => atMs)).toEqual(expected);
});

test("keeps a node's last audit head before a gap in its reports, since no other covers its entries", async () => {
  let nowMs = 1_700_000_040_000;
  const clock = Object.assign(new VirtualClock(), { wallMs: () => nowMs });
  const heads = new AuditHeads({ disk: new MemoryDisk(), clock, log: silentLog });
  const record = async (entries: number, thenMs: number): Promise<void> => {
    await heads.record({ node: 1, log: Buffer.alloc(16), entries, hash: Buffer.alloc(32), atMs: 0 }, 0);
    nowMs += thenMs;
  };
  for (const entries of [1, 2]) await record(entries, 10_000);
  await record(3, 5 * hourMs);
  for (const entries of [4, 5]) await record(entries, 24 * hourMs);
  await record(6, 0);
  expect(heads.list().heads.map(({ entries }) => entries)).toEqual([1, 3, 4, 5, 6]);
});

test("replaces a damaged count of a log's expired entries with the node's next report", async () => {
  const disk = new MemoryDisk();
  const heads = new AuditHeads({ disk, clock: new VirtualClock(), log: silentLog });
  const head = { node: 1, log: Buffer.alloc(16), entries: 9, hash: Buffer.alloc(32), atMs: 0 };
  await heads.record(head, 5);
  const table = disk.table("audit-expired");
  const [{ key }] = table.range({ start: new Uint8Array(1) });
  await disk.commit([{ table, key, value: Buffer.from("garbage") }]);
  await heads.record(head, 5);
  expect(heads.list().expired).toMatchObject([{ node: 1, entries: 5 }]);
});

test("forgets the heads of a log that has been silent for 400 days, but not the old heads of one in use", async () => {
  let nowMs = 1_700_000_000_000;
  const clock = Object.assign(new VirtualClock(), { wallMs: () => nowMs });
  const heads = new AuditHeads({ disk: new MemoryDisk(), clock, log: silentLog });
  const record = (node: number, entries: number, expired = 0) =>
    heads.record({ node, log: Buffer.alloc(16, node), entries, hash: Buffer.alloc(32), atMs: 0 }, expired);
  for (const node of [1, 2, 3]) await record(node, 10);
  nowMs += 500 * 24 * hourMs;
  await record(2, 20);
  await record(3, 20, 5);
  expect(heads.list().heads.map(({ node, entries }) => `${node}:${entries}`)).toEqual(["2:10", "2:20", "3:10", "3:20"]);
});
