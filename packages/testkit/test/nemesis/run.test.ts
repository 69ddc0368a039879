import { expect, test } from "@jest/globals";
import { testOnLoopDevice } from "@quorumfs/test-support/disks";
import { testOnLinux } from "@quorumfs/test-support/needs";
import { nemesisConfig, settings } from "../../src/nemesis/options.js";
import { reportAsMarkdown } from "../../src/nemesis/report/table.js";
import { runTimeoutMs, seed, survive } from "./program.js";

// The simulator pauses nodes and moves partitions, network.test.ts cuts a link, daily.test.ts fills a disk, and the
// DataNode's scrub/damage.test.ts flips bits.
testOnLinux(
  `with TLS, encryption, three SuperNodes and S3, faults break no guarantee (seed ${seed})`,
  async () => {
    const cluster = "--tls --encrypt --supernodes 3 --gateways 1 --nodes 3";
    // Enough operations for an upload in parts, which only three in a hundred are.
    const load = "--clients 1 --ops-rate 21 --minutes 0.2";
    const report = await survive(`${cluster} ${load} --faults kill,scheme,supernode,gateway`);
    expect(Object.keys(report.answeredByS3)).toEqual(expect.arrayContaining(["get", "put", "list", "put in parts"]));
    expect(report.control?.layouts).toBeGreaterThan(0);
    expect(report.versions?.operations).toBeGreaterThan(0);
    expect(report.snapshots?.reads).toBeGreaterThan(0);
    expect(report.copies?.shards).toBeGreaterThan(0);
    expect(report.copies?.chunks).toBeGreaterThan(report.copies?.shards);
    expect(reportAsMarkdown(report)).toContain(
      "3 SuperNodes, 1 S3 gateway, TLS and access keys on, encryption at rest on",
    );
  },
  runTimeoutMs,
);

// The DataNode's foreign-disks.test.ts starts a clone, and the server's health.test.ts freezes a disk.
testOnLoopDevice(
  `a single machine keeps its files, and its health checks tell the truth (seed ${seed})`,
  async () => {
    await survive("--servers 1 --clients 1 --ops-rate 6 --minutes 0.05 --faults power-loss,no-volume");
  },
  runTimeoutMs,
);

test.each([
  [{ faults: "kill,flood" }, /^unknown fault "flood"; the faults are kill, /],
  [{ faults: "gateway" }, /^the fault gateway needs --gateways/],
  [{ faults: "partition", servers: 1 }, /^with --servers, the faults are kill, .*, and not partition/],
])("%j is refused with the reason", (flags, reason) => {
  const defaults = Object.fromEntries(Object.entries(settings).map(([name, setting]) => [name, setting.default]));
  expect(() => nemesisConfig({ ...defaults, ...flags }, 1)).toThrow(reason);
});
