import { afterEach, expect, test } from "@jest/globals";
import type { AuditCheck, AuditEntry, AuditQuery, QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import { CliBench } from "@quorumfs/test-support/cli";
import { MemoryCluster } from "../fakes/memory-cluster.js";
import { MemoryLayout } from "../fakes/memory-layout.js";

const entry: AuditEntry = {
  node: 2,
  at: new Date(0),
  operation: "put",
  key: "ci",
  by: undefined,
  address: "10.0.0.7:4711",
  bucket: "builds",
  path: "a\u001b[2J",
  outcome: "ok",
  version: 3,
  size: 2048,
  requestId: undefined,
  note: undefined,
};

const unavailable = new QuorumError({ code: "unavailable", message: "node 3 does not answer" });
const sound: AuditCheck = { node: 1, entries: 5, since: new Date(0), provedUntil: new Date(1000), findings: [] };

const missing = { kind: "removed", after: undefined, before: undefined, message: "its log is missing" } as const;

/** Returns the given entries, then throws `failure` if it is set. */
class AuditedCluster extends MemoryCluster {
  queries: AuditQuery[] = [];
  entries: readonly AuditEntry[] = [entry];
  failure: QuorumError | undefined;
  checks: readonly AuditCheck[] = [sound];

  override get audit(): QuorumFs["audit"] {
    const told = async function* (this: AuditedCluster, query: AuditQuery = {}) {
      this.queries.push(query);
      yield* this.entries;
      if (this.failure) throw this.failure;
    };
    const unused = () => Promise.reject(new Error("not used here"));
    return {
      entries: told.bind(this),
      gap: async () => undefined,
      verify: async () => this.checks,
      accept: async () => [missing],
      recordRefusals: unused,
    };
  }
}

let bench: CliBench | undefined;

afterEach(() => bench?.close());

function run(given: Partial<AuditedCluster>, ...args: readonly string[]) {
  const cluster = Object.assign(new AuditedCluster(), given);
  bench = new CliBench(cluster);
  return bench.run(["audit", ...args]).then((outcome) => ({ ...outcome, query: cluster.queries[0] }));
}

test("show prints the key, operation, file and outcome, and escapes control characters", async () => {
  const { code, out, query } = await run({}, "show", "--bucket", "builds", "--path", "a", "--key", "ci");
  expect(code).toBe(0);
  expect(out).toBe(
    "1970-01-01 00:00:00Z  ci                     put     builds/a\\u001b[2J  ok  version 3, 2 KiB, from 10.0.0.7\n",
  );
  expect(query).toMatchObject({ bucket: "builds", prefix: "a", key: "ci", newest: 50 });
});

test("show names a caller without an access key by its address, and prints notes that a DataNode logged", async () => {
  const note = { ...entry, operation: "note", path: undefined, outcome: undefined, note: "something is missing" };
  const { out } = await run({ entries: [{ ...entry, key: undefined }, note] }, "show", "--since", "1h");
  expect(out).toContain("Z  10.0.0.7:4711          put");
  expect(out).toContain("Z  (DataNode 2)           bucket builds: something is missing");
});

test("show names a key as the console does, and the user of a service account", async () => {
  const entries = [
    { ...entry, key: "root", keyLabel: "admin" },
    { ...entry, key: "a1", keyLabel: "backup", user: "ada" },
  ];
  expect((await run({ entries }, "show")).out).toMatch(/Z {2}admin +put.*\n.*Z {2}backup \(of ada\) +put/);
});

test("show prints the entries that it received, then reports unreachable nodes", async () => {
  expect(await run({ failure: unavailable }, "show")).toMatchObject({
    code: 9,
    out: expect.stringContaining("put"),
    err: expect.stringContaining("node 3 does not answer"),
  });
  expect(await run({ failure: unavailable, entries: [] }, "show")).toMatchObject({ code: 5, out: "" });
});

test("show rejects an unknown --outcome", async () => {
  expect(await run({}, "show", "--outcome", "denied")).toMatchObject({
    code: 2,
    err: expect.stringContaining("permission_denied"),
  });
});

test("verify's exit code shows whether a log was changed and whether all nodes answered", async () => {
  expect(await run({}, "verify")).toMatchObject({ code: 0, out: expect.stringContaining("as written") });
  expect(await run({ checks: [sound, { node: 3, error: unavailable }] }, "verify")).toMatchObject({ code: 9 });
  const finding = { kind: "edited", after: undefined, before: new Date(0), message: "entry 4 was changed" } as const;
  const changed = { ...sound, node: 2, findings: [finding] };
  expect(await run({ checks: [changed, { node: 3, error: unavailable }] }, "verify")).toMatchObject({
    code: 7,
    out: expect.stringContaining("node 2: entry 4 was changed (before 1970-01-01 00:00:00Z)"),
  });
});

test("verify fails on a missing log until it is accepted, and still lists it afterwards", async () => {
  const left = { node: 4, entries: 0, since: undefined, provedUntil: undefined };
  expect(await run({ checks: [sound, { ...left, findings: [missing] }] }, "verify")).toMatchObject({
    code: 7,
    out: expect.stringMatching(/MISSING\nnode 4: its log is missing/),
    err: expect.stringContaining("quorumfs audit accept"),
  });
  expect(await run({}, "accept", "4")).toMatchObject({ code: 2, err: expect.stringContaining("--reason") });
  expect(await run({}, "accept", "4", "--reason", "disk failed")).toMatchObject({
    code: 0,
    out: "accepted for node 4: its log is missing\n",
  });
  const accepted = [{ message: missing.message, at: new Date(0), by: "access key ada", reason: "disk failed" }];
  expect(await run({ checks: [sound, { ...left, findings: [], accepted }] }, "verify")).toMatchObject({
    code: 0,
    out: expect.stringContaining("its log is missing (accepted 1970-01-01 00:00:00Z by access key ada: disk failed)"),
  });
});

test("show, verify and accept name the machine of a member", async () => {
  const layout = Object.assign(new MemoryLayout(), { known: [{ id: 2, address: "n3:7100" }] });
  const entries = [{ ...entry, note: "something is missing" }];
  expect((await run({ layout, entries }, "show")).out).toContain("(DataNode 2 on n3)");
  const checks = [{ ...sound, node: 4, keptBy: 2, findings: [missing] }];
  expect((await run({ layout, checks }, "verify")).out).toContain("node 2 on n3 keeps its log\nnode 4: its log");
  expect((await run({ layout }, "accept", "2", "--reason", "lost")).out).toContain("accepted for node 2 on n3: ");
});
