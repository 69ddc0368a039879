import { expect, test } from "@jest/globals";
import { type Principal, QuorumError } from "@quorumfs/core";
import { AuditMode } from "@quorumfs/proto";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { bucketView } from "../../../src/cluster/cluster-view.js";
import type { AuditLog } from "../../../src/observe/audit/audit-log.js";
import { AuditedCaller } from "../../../src/serve/audit/audited-caller.js";
import { FileAudit } from "../../../src/serve/audit/file-audit.js";
import type { FileOperationMessage, FileResult } from "../../../src/serve/files/call.js";

const noBytes = new Uint8Array(0);
const requestId = Buffer.alloc(16, 0xab);
const modes: Readonly<Record<string, AuditMode | undefined>> = {
  silent: undefined,
  changes: AuditMode.AUDIT_MODE_WRITES,
  everything: AuditMode.AUDIT_MODE_ALL,
};

function fixture(refusal?: string) {
  const entries: unknown[] = [];
  const append = (entry: string): void => void entries.push(JSON.parse(entry));
  const audit = { refusal, append, appendIfRoom: append } as unknown as AuditLog;
  const bucketNamed = (name: string) =>
    Object.hasOwn(modes, name)
      ? bucketView({
          id: 1,
          name,
          readQuorum: 2,
          writeQuorum: 2,
          durability: 1,
          createdAtMs: 0,
          deleting: false,
          audit: modes[name],
        })
      : undefined;
  const sources = { userOf: (key: string) => (key === "app" ? "alice" : undefined), authority: () => undefined };
  return {
    entries,
    files: new FileAudit({ audit, view: () => ({ bucketNamed }), ...sources, clock: new VirtualClock() }),
  };
}

const callerOf = (principal: Principal): AuditedCaller =>
  new AuditedCaller({ principal, peer: "10.0.0.7:4711", identity: new Map() });
const ci = callerOf({ kind: "key", name: "ci", rules: [] });

const remove = (bucket: string): FileOperationMessage => {
  const mutation = { requestId, mayHaveRun: false, seenVersion: 0, condition: undefined, mayBeRepeated: false };
  return { $case: "delete", value: { bucket, path: 'a "b"\n', mutation } };
};
const get = (bucket: string): FileOperationMessage => ({
  $case: "get",
  value: { bucket, path: "a", consistency: 0, acceptManifest: false },
});
const deleted: FileResult = { $case: "delete", value: { version: 7, vote: undefined } };

test("an audit entry records the caller, address, operation, file and outcome", () => {
  const { entries, files } = fixture();
  files.begin(ci, remove("changes"), { operationId: noBytes })?.(undefined, deleted);
  const code = "precondition_failed";
  files.begin(ci, remove("changes"), { operationId: noBytes })?.(new QuorumError({ code, message: "" }), undefined);
  const entry = {
    at: 1_700_000_000_000,
    key: "ci",
    from: "10.0.0.7:4711",
    op: "delete",
    bucket: "changes",
    path: 'a "b"\n',
    request: "ab".repeat(16),
  };
  expect(entries).toEqual([
    { ...entry, outcome: "ok", version: 7 },
    { ...entry, outcome: code },
  ]);
});

test("the bucket's audit mode decides what is recorded, but every audited bucket records refusals", () => {
  const { entries, files } = fixture();
  const isRecorded = (operation: FileOperationMessage) => files.begin(ci, operation, { operationId: noBytes });
  expect(isRecorded(remove("silent"))).toBeUndefined();
  expect(isRecorded(get("changes"))).toBeUndefined();
  expect(isRecorded(get("everything"))).toBeDefined();
  for (const bucket of ["silent", "changes", "unknown"]) files.recordRefusedOperation(ci, get(bucket));
  expect(entries).toEqual([expect.objectContaining({ bucket: "changes", op: "get", outcome: "permission_denied" })]);
});

test("a gateway can name its client's key and address, but an access key cannot", () => {
  const names = { operationId: noBytes, actsFor: "app", clientAddress: "192.0.2.7" };
  const by = (principal: Principal): unknown => {
    const { entries, files } = fixture();
    files.begin(callerOf(principal), remove("changes"), names)?.(undefined, deleted);
    return entries[0];
  };
  expect(by({ kind: "gateway", certificateId: "" })).toMatchObject({
    key: "app",
    user: "alice",
    by: "gateway",
    from: "192.0.2.7",
  });
  expect(by({ kind: "trusted" })).toMatchObject({ key: "app", from: "192.0.2.7" });
  expect(by({ kind: "key", name: "mallory", rules: [] })).toMatchObject({ key: "mallory", from: "10.0.0.7:4711" });
});

test("refuses audited operations when the log is unavailable, and serves the rest", () => {
  const { files } = fixture("no space left on device");
  const begin = (operation: FileOperationMessage) => () => files.begin(ci, operation, { operationId: noBytes });
  expect(begin(remove("changes"))).toThrow(expect.objectContaining({ code: "unavailable" }));
  expect(begin(get("changes"))).not.toThrow();
  expect(begin(remove("silent"))).not.toThrow();
});
