import { beforeAll, expect, test } from "@jest/globals";
import { isSoak } from "@quorumfs/test-support/suite";
import { reportAsMarkdown } from "../../src/nemesis/report/table.js";
import { allOptions, build, faultsIn, reportIn, run, seed } from "./program.js";

beforeAll(build, 180_000);

// Faults that move partitions take too long for this run; run.soak.test.ts covers them.
// In CI, the simulator pauses nodes, network.test.ts cuts a link, daily.test.ts fills a disk, and the DataNode's
// scrub/damage.test.ts flips bits.
const furtherFaults = isSoak ? ["pause", "partition", "disk-full", "bit-flip"] : [];
const faults = ["kill", "scheme", "supernode", "gateway", ...furtherFaults];

test(`with TLS, encryption, three SuperNodes and S3, faults break no guarantee (seed ${seed})`, async () => {
  // Enough operations for an upload in parts, which only three in a hundred are.
  const size = ["--nodes", "3", "--clients", "1", "--ops-rate", isSoak ? "30" : "15", "--minutes", "0.3"];
  // Time out before Jest does, which would discard the output.
  const limit = ["--timeout-minutes", "12"];
  const result = await run([...allOptions, ...size, ...limit, "--faults", faults.join(","), "--seed", seed, "--json"]);
  const report = reportIn(result);
  expect(report).toMatchObject({ violations: [], complete: true, verification: { linearizable: true } });
  expect(result.code).toBe(0);
  expect(faultsIn(report)).toEqual(expect.arrayContaining(faults));
  expect(Object.keys(report.answeredByS3)).toEqual(expect.arrayContaining(["get", "put", "list", "put in parts"]));
  expect(report.control?.layouts).toBeGreaterThan(0);
  expect(report.versions?.operations).toBeGreaterThan(0);
  expect(report.snapshots?.reads).toBeGreaterThan(0);
  expect(report.copies?.shards).toBeGreaterThan(0);
  expect(report.copies?.chunks).toBeGreaterThan(report.copies?.shards);
  expect(reportAsMarkdown(report)).toContain(
    "3 SuperNodes, 2 S3 gateways, TLS and access keys on, encryption at rest on",
  );
}, 780_000);

test(`a single machine keeps its files, and its health checks tell the truth (seed ${seed})`, async () => {
  // In CI, the DataNode's foreign-disks.test.ts starts a clone.
  const machineFaults = ["power-loss", "freeze", "no-volume", ...(isSoak ? ["clone"] : [])];
  const rate = isSoak ? "20" : "10";
  const size = ["--servers", "1", "--clients", "1", "--ops-rate", rate, "--minutes", "0.05", "--timeout-minutes", "12"];
  const report = reportIn(await run([...size, "--faults", machineFaults.join(","), "--seed", seed, "--json"]));
  expect(report).toMatchObject({ violations: [], complete: true, verification: { linearizable: true } });
  expect(faultsIn(report)).toEqual(expect.arrayContaining(machineFaults));
  for (const { name, why } of report.skipped) console.warn(`SKIPPED: the fault ${name}: ${why}`);
}, 780_000);

test.each([
  ["kill,flood", /^nemesis: unknown fault "flood"; the faults are kill, /],
  ["gateway", /^nemesis: the fault gateway needs --gateways/],
  ["partition --servers 1", /^nemesis: with --servers, the faults are kill, .*, and not partition/],
])("--faults %s is refused with one line that says why", async (args, line) => {
  const { code, stderr } = await run(["--faults", ...args.split(" ")]);
  expect([code, stderr]).toEqual([2, expect.stringMatching(line)]);
});
