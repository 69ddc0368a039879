import { expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import type { RecordAuditHeadRequest } from "@quorumfs/proto";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { AuditHeads } from "../../../src/observe/audit/audit-heads.js";
import type { AuditLog } from "../../../src/observe/audit/audit-log.js";

function fixture() {
  const clock = new VirtualClock();
  const told: RecordAuditHeadRequest[] = [];
  const removed: number[] = [];
  const audit = {
    position: { log: "0a".repeat(16), entries: 5, hash: "0b".repeat(32) },
    expired: 0,
    rotateIfIdle: () => undefined,
    removeExpired: async (entries: number) => void removed.push(entries),
  };
  const superNode = { isUp: true };
  const record = async (request: RecordAuditHeadRequest) => {
    if (!superNode.isUp) throw new Error("no SuperNode answers");
    told.push(request);
  };
  const others = { inherited: { all: [], removeObsolete: async () => undefined }, hasLeft: () => false };
  const heads = new AuditHeads({
    audit: audit as unknown as AuditLog,
    ...others,
    node: () => 2,
    record,
    clock,
    log: silentLog,
  });
  return { clock, told, removed, audit, superNode, heads };
}

test("the log's head is reported to the SuperNode every 10 seconds if it has changed", async () => {
  const { clock, told, audit, heads } = fixture();
  heads.start();
  await clock.advance(30_000);
  expect(told).toHaveLength(1);
  expect(told[0]?.head).toMatchObject({ node: 2, entries: 5, hash: Buffer.alloc(32, 0x0b) });
  audit.position = { ...audit.position, entries: 6, hash: "0c".repeat(32) };
  await clock.advance(10_000);
  expect(told.map(({ head }) => head?.entries)).toEqual([5, 6]);
  await heads.close();
  expect(clock.timers).toBe(0);
});

test("expired entries are deleted only once the SuperNode knows of the expiry", async () => {
  const { clock, removed, audit, superNode, heads } = fixture();
  audit.expired = 3;
  superNode.isUp = false;
  heads.start();
  await clock.advance(30_000);
  expect(removed).toEqual([]);
  superNode.isUp = true;
  await clock.advance(10_000);
  expect(removed).toEqual([3]);
  await heads.close();
});
