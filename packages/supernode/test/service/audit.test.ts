import { afterEach, beforeEach, expect, test } from "@jest/globals";
import {
  AdminServiceService as admin,
  AuditMode,
  AuditServiceService as audit,
  ListAuditHeadsResponse,
} from "@quorumfs/proto";
import { Fixture } from "./fixture.js";

const log = Buffer.alloc(16, 1);

let fixture: Fixture;

beforeEach(async () => {
  fixture = new Fixture({ partitions: 24 });
  await fixture.start();
  await fixture.startNodes(3);
});

afterEach(() => fixture.stop());

const record = (entries: number, more: { hash?: number; expiredEntries?: number } = {}) => {
  const { hash = entries, expiredEntries = 0 } = more;
  const head = { node: 1, log, entries, hash: Buffer.alloc(32, hash), atMs: 0 };
  return fixture.channel.unary(audit.recordAuditHead, { head, expiredEntries }, {});
};
async function list(): Promise<ListAuditHeadsResponse> {
  const all = ListAuditHeadsResponse.fromPartial({});
  for await (const { heads, expired } of fixture.channel.serverStream(audit.listAuditHeads, {}, {})) {
    all.heads.push(...heads);
    all.expired.push(...expired);
  }
  return all;
}
const entries = async () => (await list()).heads.map((head) => head.entries);

test("reported heads of audit logs survive restarts, and never replace each other", async () => {
  await record(5);
  await fixture.clock.advance(10_000);
  await record(5, { hash: 99 });
  await fixture.restart();
  expect((await list()).heads.map(({ node, entries: count, hash }) => [node, count, hash[0]])).toEqual([
    [1, 5, 5],
    [1, 5, 99],
  ]);
});

test("remembers how far a log has expired, and deletes the heads before that point", async () => {
  for (const count of [3, 7, 9]) {
    await record(count);
    await fixture.clock.advance(10_000);
  }
  await record(10, { expiredEntries: 7 });
  expect(await entries()).toEqual([7, 9, 10]);
  await record(11, { expiredEntries: 2 });
  await fixture.restart();
  expect((await list()).expired).toEqual([expect.objectContaining({ node: 1, entries: 7 })]);
});

test("a bucket's audit mode can be set and changed, survives restarts, and is published", async () => {
  await fixture.createBucket("builds");
  const mode = async () => (await fixture.cluster()).buckets.find(({ name }) => name === "builds")?.audit;
  expect(await mode()).toBe(AuditMode.AUDIT_MODE_OFF);
  await fixture.channel.unary(admin.setBucketAudit, { name: "builds", audit: AuditMode.AUDIT_MODE_WRITES }, {});
  expect(await mode()).toBe(AuditMode.AUDIT_MODE_WRITES);
  await fixture.restart();
  expect(await mode()).toBe(AuditMode.AUDIT_MODE_WRITES);
  const { events } = await fixture.channel.unary(
    admin.listEvents,
    { filter: { kinds: ["bucket.audit-changed"], node: 0, severity: 0 }, beforeId: 0, limit: 10 },
    {},
  );
  expect(events.map(({ message }) => message)).toEqual([
    "the audit mode of bucket builds was changed from off to writes by a caller without an access key",
  ]);
  await expect(
    fixture.channel.unary(admin.setBucketAudit, { name: "nowhere", audit: AuditMode.AUDIT_MODE_ALL }, {}),
  ).rejects.toMatchObject({ code: "not_found" });
  await expect(
    fixture.channel.unary(admin.setBucketAudit, { name: "builds", audit: 9 as 0 }, {}),
  ).rejects.toMatchObject({ code: "invalid_argument" });
});
