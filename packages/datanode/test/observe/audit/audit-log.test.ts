import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { systemRandom } from "@quorumfs/platform";
import { AuditChainReader, firstAuditPoint, type SealedBlock } from "@quorumfs/security";
import { KeyRing } from "@quorumfs/storage";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { openAuditFiles } from "../../../src/observe/audit/adapters/open-audit-files.js";
import type { AuditFiles } from "../../../src/observe/audit/audit-files.js";
import { AuditLog, type AuditLogOptions } from "../../../src/observe/audit/audit-log.js";
import { InheritedLogs } from "../../../src/observe/audit/inherited-logs.js";
import { headAt, type StoredLog } from "../../../src/observe/audit/stored-log.js";

const dayMs = 24 * 60 * 60 * 1000;

let root: string;
let directory: string;
let clock: VirtualClock;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "quorumfs-audit-"));
  directory = join(root, "audit");
  clock = new VirtualClock();
});

afterEach(() => rmSync(root, { recursive: true, force: true }));

const onDisk = (): AuditFiles => openAuditFiles({ directory, log: silentLog });

function open(files: AuditFiles = onDisk(), more: Partial<AuditLogOptions> = {}): Promise<AuditLog> {
  const ports = { clock, random: systemRandom(), log: silentLog };
  return AuditLog.open({ files, keepMs: 90 * dayMs, bytesMax: 1e9, ...ports, ...more });
}

async function blocksOf(audit: AuditLog): Promise<readonly SealedBlock[]> {
  const reader = new AuditChainReader(firstAuditPoint.hash);
  const blocks: SealedBlock[] = [];
  for await (const { content } of audit.read()) blocks.push(...reader.read(content));
  return blocks;
}

async function linesOf(audit: StoredLog): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const segment of audit.segmentsBetween(0, Infinity)) {
    for await (const some of audit.lines(segment)) lines.push(...some);
  }
  return lines;
}

const entry = (number: number): string => `{"at":${number}}`;

test("no files are created if nothing is recorded", async () => {
  const audit = await open();
  await audit.close();
  expect(audit.position).toBeUndefined();
  expect(readdirSync(root)).toEqual([]);
});

test("entries reach the disk promptly, and the chain continues after a restart", async () => {
  const first = await open();
  first.append(entry(1));
  first.append(entry(2));
  await clock.advance(500);
  await first.flush();
  expect(first.position?.entries).toBe(2);
  expect(readFileSync(join(directory, "audit-000000000000000.log"), "utf8")).toContain(`${entry(1)}\n${entry(2)}\n`);
  await first.close();

  const second = await open();
  expect(second.position).toEqual(first.position);
  second.append(entry(3));
  await second.flush();
  expect(await linesOf(second)).toEqual([entry(1), entry(2), entry(3)]);
  expect((await blocksOf(second)).every(({ isWhole }) => isWhole)).toBe(true);
});

test("after a torn write, the chain continues from the last seal and notes a possible gap", async () => {
  for (const lost of [1, 40, 100]) {
    rmSync(directory, { recursive: true, force: true });
    const first = await open();
    for (const number of [1, 2]) {
      first.append(entry(number));
      await first.flush();
    }
    const path = join(directory, "audit-000000000000000.log");
    truncateSync(path, readFileSync(path).length - lost);

    const second = await open();
    second.append(entry(3));
    await second.flush();
    const lines = await linesOf(second);
    expect(lines).toEqual([entry(1), expect.stringContaining("ended without closing this log"), entry(3)]);
    expect((await blocksOf(second)).every(({ isWhole }) => isWhole)).toBe(true);
  }
});

test("a partly written last block is discarded even if its seal is present", async () => {
  const first = await open();
  for (const number of [1, 2]) {
    first.append(entry(number));
    await first.flush();
  }
  const path = join(directory, "audit-000000000000000.log");
  writeFileSync(path, readFileSync(path, "latin1").replace(entry(2), "\0".repeat(entry(2).length)), "latin1");
  const second = await open();
  expect(second.position?.entries).toBe(1);
});

test("an edit in the middle is left in place for verification to find", async () => {
  const first = await open();
  for (const number of [1, 2, 3]) {
    first.append(entry(number));
    await first.flush();
  }
  await first.close();
  const path = join(directory, "audit-000000000000000.log");
  writeFileSync(path, readFileSync(path, "latin1").replace(entry(2), entry(7)), "latin1");
  const second = await open();
  expect((await blocksOf(second)).map(({ isWhole }) => isWhole)).toEqual([true, false, true, true]);
});

test("a file that began in the future does not stop expiry", async () => {
  const audit = await open(onDisk(), { keepMs: 3 * dayMs });
  for (const day of [0, 730, 2, 4, 9]) {
    clock.wallMs = () => day * dayMs;
    audit.append(entry(day));
    await audit.flush();
  }
  expect(audit.expired).toBe(3);
});

test("files expire by age and by size, except the last one", async () => {
  const audit = await open(onDisk(), { keepMs: 3 * dayMs });
  for (let day = 0; day < 6; day += 1) {
    audit.append(entry(day));
    await audit.flush();
    await clock.advance(dayMs + 1);
  }
  expect(readdirSync(directory)).toHaveLength(6);
  clock.isInDoubt = true;
  expect(audit.expired).toBe(0);
  clock.isInDoubt = false;
  expect(audit.expired).toBe(3);
  await audit.removeExpired(audit.expired);
  expect(await linesOf(audit)).toEqual([3, 4, 5].map(entry));

  const small = await open(onDisk(), { bytesMax: 1 });
  expect(small.expired).toBe(5);
});

test("an idle log starts a new file, so that the old one can expire", async () => {
  const audit = await open(onDisk(), { keepMs: 2 * dayMs });
  audit.append(entry(1));
  await audit.flush();
  for (let day = 0; day < 4; day += 1) {
    await clock.advance(dayMs + 1);
    audit.rotateIfIdle();
    await audit.flush();
  }
  expect(audit.expired).toBe(1);
  expect(readdirSync(directory)).toHaveLength(2);
});

test("while the disk fails, audited operations are refused and pending entries are kept", async () => {
  const files = onDisk();
  let isFull = false;
  const audit = await open({
    ...files,
    write: async (name, offset, bytes) => {
      if (!isFull) return files.write(name, offset, bytes);
      await files.write(name, offset, bytes.subarray(0, 5));
      throw new Error("no space left on device");
    },
  });
  audit.append(entry(1));
  await audit.flush();
  isFull = true;
  audit.append(entry(2));
  await audit.flush();
  expect(audit.refusal).toBe("no space left on device");
  expect(audit.position?.entries).toBe(1);
  audit.append(entry(3));
  audit.appendIfRoom(entry(4));
  isFull = false;
  await audit.flush();
  expect(audit.refusal).toBeUndefined();
  await audit.flush();
  expect(await linesOf(audit)).toEqual([
    entry(1),
    entry(2),
    entry(3),
    expect.stringContaining("1 refused operations were not recorded"),
  ]);
  expect((await blocksOf(audit)).every(({ isWhole }) => isWhole)).toBe(true);
});

test("a node with encryption hides names in the log, even after a key rotation", async () => {
  const ring = (key: number, oldKey?: number) =>
    KeyRing.open({
      dataDirectory: root,
      isEncrypted: false,
      key: Buffer.alloc(32, key),
      oldKey: oldKey === undefined ? undefined : Buffer.alloc(32, oldKey),
      log: silentLog,
    });
  const before = ring(1);
  const first = await open(openAuditFiles({ directory, keys: before.keys, log: silentLog }));
  first.append('{"at":1,"path":"secret/plan"}');
  await first.close();
  before.close();
  expect(readFileSync(join(directory, "audit-000000000000000.log"), "latin1")).not.toContain("secret");

  const after = ring(2, 1);
  await (await open(openAuditFiles({ directory, keys: after.keys, log: silentLog }))).close();
  after.complete();
  const last = await open(openAuditFiles({ directory, keys: after.keys, log: silentLog }));
  after.close();
  expect(await linesOf(last)).toEqual(['{"at":1,"path":"secret/plan"}']);
  expect((await blocksOf(last)).every(({ isWhole }) => isWhole)).toBe(true);
});

test("an inherited log stays encrypted, counts only when it is complete, survives a restart, and expires", async () => {
  const filesOf = (name: string, key: number) => {
    const dataDirectory = mkdtempSync(join(root, name));
    const ring = KeyRing.open({ dataDirectory, isEncrypted: false, key: Buffer.alloc(32, key), log: silentLog });
    const files = openAuditFiles({ directory: join(root, name), keys: ring.keys, log: silentLog });
    ring.close();
    return files;
  };
  const leaving = await open(filesOf("leaving", 1));
  leaving.append('{"at":1,"path":"secret/plan"}');
  await leaving.close();
  const ports = { clock, random: systemRandom(), log: silentLog };
  const heirOptions = { files: filesOf("heir", 2), keepMs: 90 * dayMs, bytesMax: 1e9, ...ports };
  const head = headAt(7, leaving.position);
  const [{ file, content }] = await Array.fromAsync(leaving.read());
  const end = { bytes: content.length, untilMs: clock.wallMs(), key: leaving.key };

  await (await InheritedLogs.open(heirOptions)).store(head, { file, offset: 0, content });
  const restarted = await InheritedLogs.open(heirOptions);
  await expect(restarted.complete(head, end)).rejects.toThrow("incomplete");
  await expect(restarted.store(head, { file: "../key", offset: 0, content })).rejects.toThrow("not the name");
  await restarted.store(head, { file, offset: 0, content });
  await restarted.complete(head, end);
  const stored = readdirSync(join(root, "heir")).map((name) => readFileSync(join(root, "heir", name), "latin1"));
  expect(stored.join()).not.toMatch(new RegExp(`secret|${leaving.key.toHex()}`));

  const inherited = await InheritedLogs.open(heirOptions);
  const [copy] = inherited.all;
  expect([copy.node, copy.expired, await linesOf(copy)]).toEqual([7, 0, ['{"at":1,"path":"secret/plan"}']]);
  await clock.advance(91 * dayMs);
  await copy.removeExpired(copy.expired);
  await inherited.removeObsolete();
  expect(readdirSync(join(root, "heir"))).toEqual(["key"]);
});

test("other users of the machine cannot read the log", async () => {
  const audit = await open();
  audit.append(entry(1));
  await audit.close();
  expect(statSync(directory).mode & 0o777).toBe(0o700);
  expect(statSync(join(directory, "audit-000000000000000.log")).mode & 0o777).toBe(0o600);
});
