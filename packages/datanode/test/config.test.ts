import { describe, expect, it } from "@jest/globals";
import { parseSettings } from "@quorumfs/service/settings";
import { binaryConfigOf, flags } from "../src/config.js";
import { dataNodeConfig } from "../src/index.js";

async function configOf(args: string[], environment = {}) {
  const options = { name: "quorumfs-datanode", description: "", version: "0", settings: flags, examples: [] };
  const parsed = await parseSettings(options, args, environment);
  if (parsed.kind !== "settings") throw new Error(parsed.text);
  return binaryConfigOf(parsed.values);
}

describe("DataNode configuration", () => {
  it("needs only the SuperNode's address", () => {
    expect(dataNodeConfig({ supernode: "127.0.0.1:7000" })).toMatchObject({ host: "127.0.0.1", nodeId: 0 });
  });

  it("scrubs every two weeks by default, and lets the operator turn scrubbing off", () => {
    const supernode = "127.0.0.1:7000";
    expect(dataNodeConfig({ supernode }).scrubPeriodMs).toBe(14 * 86_400_000);
    expect(dataNodeConfig({ supernode, scrubPeriodMs: 0 }).scrubPeriodMs).toBe(0);
  });

  it("by default keeps uploads for a day and retired chunks for ten minutes, and leaves 5% of the disk free", () => {
    const config = dataNodeConfig({ supernode: "127.0.0.1:7000" });
    expect(config).toMatchObject({ uploadLeaseMs: 86_400_000, retireAfterMs: 600_000, fullBelow: 0.05 });
  });

  it("keeps journal writes off the main thread if a flag or an environment variable requests it", async () => {
    expect(await configOf([])).toMatchObject({ blockingJournal: true });
    expect(await configOf(["--no-blocking-journal"])).toMatchObject({ blockingJournal: false });
    expect(await configOf([], { QUORUMFS_BLOCKING_JOURNAL: "false" })).toMatchObject({ blockingJournal: false });
  });

  it("refuses --disks together with --processes", async () => {
    await expect(configOf(["--disks", "/mnt/a", "--processes", "2"])).rejects.toThrow("leave out --processes");
  });

  it.each([
    ["a SuperNode address without a port", { supernode: "localhost" }],
    ["a SuperNode address with port 0", { supernode: "localhost:0" }],
    ["a port above 65535", { supernode: "localhost:7000", port: 70_000 }],
    ["a fractional node id", { supernode: "localhost:7000", nodeId: 1.5 }],
    ["a zone with spaces", { supernode: "localhost:7000", zone: "a b" }],
    ["a wildcard host without an advertised address", { supernode: "localhost:7000", host: "0.0.0.0" }],
    ["a scrub period below a second", { supernode: "localhost:7000", scrubPeriodMs: 999 }],
    ["an upload lease of zero", { supernode: "localhost:7000", uploadLeaseMs: 0 }],
    ["a negative retirement time", { supernode: "localhost:7000", retireAfterMs: -1 }],
    ["a free-space reserve of the whole disk", { supernode: "localhost:7000", fullBelow: 1 }],
    ["an advertised address without port", { supernode: "localhost:7000", advertise: "n1" }],
  ])("rejects %s", (_name, given) => {
    expect(() => dataNodeConfig(given)).toThrow(expect.objectContaining({ code: "invalid_argument" }));
  });
});
