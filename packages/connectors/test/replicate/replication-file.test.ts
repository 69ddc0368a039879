import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "@jest/globals";
import { ReplicationFile } from "../../src/replicate/adapters/replication-file.js";

const directory = mkdtempSync(join(tmpdir(), "quorumfs-replication-"));
afterAll(() => rmSync(directory, { recursive: true }));

test("a state file of 0.2.0 is read in today's form, and today's is read as it is", async () => {
  const file = new ReplicationFile(join(directory, "state"));
  const work = { pass: { after: "", sinceMs: 1 }, pending: [{ path: "a", sinceMs: 1 }] };
  const old = { format: 1, source: "s", target: "t", cursor: "c", readUntilMs: 1, lastPassMs: 1, ...work };
  await file.write(old);
  expect(await file.read()).toMatchObject({ seen: "c", pass: { proof: "missed" }, pending: [{ proof: "missed" }] });
  await file.write({ ...old, seen: "d" });
  expect(await file.read()).toEqual({ ...old, seen: "d" });
});
