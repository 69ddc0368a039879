import { describe, expect, test } from "@jest/globals";
import { type SettingValues, workloadConfig } from "../src/config.js";

const defaults: SettingValues = {
  mode: "balanced",
  concurrency: 64,
  files: 1000,
  size: "1KiB",
  distribution: "uniform",
  bucket: "files",
  processes: 1,
  endpoint: ["127.0.0.1:7000"],
  timeout: "30s",
  "stop-grace": "2s",
  "pin-writes": true,
  verify: false,
  keep: false,
  output: "table",
  progress: "auto",
  "metrics-port": "off",
  "metrics-host": "127.0.0.1",
};

describe("configuration", () => {
  test("serves metrics only if a port is given", () => {
    const at = (port: string) => workloadConfig({ ...defaults, "metrics-port": port }, 0).metrics;
    expect(at("off")).toBeUndefined();
    expect(at("0")).toEqual({ host: "127.0.0.1", port: 0 });
    for (const port of ["70000", "-1", "", "on"]) {
      expect(() => at(port)).toThrow("--metrics-port must be a number from 0 to 65535, or off");
    }
  });

  test("--no-pin-writes turns write pinning off", () => {
    expect(workloadConfig(defaults, 0).pinWrites).toBe(true);
    expect(workloadConfig({ ...defaults, "pin-writes": false }, 0).pinWrites).toBe(false);
  });

  test("applies the defaults", () => {
    expect(workloadConfig(defaults, 42)).toMatchObject({
      operations: 10_000,
      durationMs: undefined,
      readRatio: 0.5,
      seed: 42,
      timeoutMs: 30_000,
      stopGraceMs: 2_000,
      size: { minBytes: 1024, maxBytes: 1024 },
    });
  });

  test("runs without an operation limit if only a duration is given, and applies both limits if both are", () => {
    expect(workloadConfig({ ...defaults, duration: "2m" }, 0)).toMatchObject({
      operations: undefined,
      durationMs: 120_000,
    });
    expect(workloadConfig({ ...defaults, duration: "2m", ops: 5 }, 0).operations).toBe(5);
    // A history must fit into memory.
    expect(workloadConfig({ ...defaults, duration: "2m", verify: true }, 0).operations).toBe(2_000_000);
  });

  test("accepts several SuperNodes, comma-separated or repeated", () => {
    const endpoint = ["a:1, b:2", "c:3"];
    expect(workloadConfig({ ...defaults, endpoint }, 0).endpoints).toEqual(["a:1", "b:2", "c:3"]);
  });

  test.each<[string, Partial<SettingValues>]>([
    ["a read ratio above 1", { "read-ratio": 1.5 }],
    ["a read ratio for state queries", { mode: "state-query", "read-ratio": 0.5 }],
    ["--verify for state queries", { mode: "state-query", verify: true }],
    ["zero operations", { ops: 0 }],
    ["a fractional number of operations", { ops: 0.5 }],
    ["a duration of zero", { duration: "0s" }],
    ["a concurrency of zero", { concurrency: 0 }],
    ["more processes than concurrency", { concurrency: 2, processes: 3 }],
    ["zero files", { files: 0 }],
    ["a file size above the limit", { size: "1KiB..1MiB" }],
    ["a file size too small for unique contents", { size: "16", verify: true }],
    ["a history too large for memory", { ops: 3_000_000, verify: true }],
    ["a rate of zero", { rate: 0 }],
    ["a negative seed", { seed: -1 }],
    ["a comparison of no pairs", { compare: "two" }],
    ["a comparison in one mode", { compare: "all", mode: "read-heavy" }],
    ["an invalid bucket name", { bucket: "UPPER" }],
  ])("rejects %s", (_name, overrides) => {
    expect(() => workloadConfig({ ...defaults, ...overrides }, 0)).toThrow(
      expect.objectContaining({ code: "invalid_argument" }),
    );
  });
});
