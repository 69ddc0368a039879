import { describe, expect, test } from "@jest/globals";
import { formatBytes, parseBytes } from "../src/units/bytes.js";
import { parseDuration, parseKeepDuration, withMinutesSpelledOut } from "../src/units/duration.js";
import { parsePercentage } from "../src/units/percentage.js";

describe("sizes", () => {
  test.each([
    ["0", 0],
    ["4096", 4096],
    ["4KiB", 4096],
    ["4 kib", 4096],
    ["1.5MiB", 1_572_864],
    ["2GB", 2_000_000_000],
    ["1TiB", 2 ** 40],
    ["10b", 10],
  ])("%s is %d bytes", (text, bytes) => expect(parseBytes(text)).toBe(bytes));

  test.each(["", "KiB", "-1", "4 KiBs", "1e3", "9999999TiB", "4K"])("rejects %j", (text) => {
    expect(() => parseBytes(text)).toThrow("is not a size");
  });

  test.each([
    [0, "0 B"],
    [1023, "1023 B"],
    [1024, "1 KiB"],
    [1536, "1.5 KiB"],
    [300 * 1024 + 100, "300 KiB"],
    [5 * 2 ** 40, "5 TiB"],
  ])("formats %d as %s", (bytes, text) => expect(formatBytes(bytes)).toBe(text));
});

describe("durations", () => {
  test.each([
    ["250ms", 250],
    ["30s", 30_000],
    ["1.5s", 1500],
    ["5m", 300_000],
    ["5min", 300_000],
    ["1h30m", 5_400_000],
    ["2d", 172_800_000],
  ])("%s is %d ms", (text, ms) => expect(parseDuration(text)).toBe(ms));

  test.each(["", "30", "s", "1x", "-1s", "1s 2", "1 s"])("rejects %j", (text) => {
    expect(() => parseDuration(text)).toThrow("is not a duration");
  });

  test("where data is at stake, an m that could be a month is refused", () => {
    expect(() => parseKeepDuration("1m")).toThrow("write 1min, or 30d");
    for (const text of ["2m3d", "1d6m", "1.5m", "1m12h"]) expect(() => parseKeepDuration(text)).toThrow("months");
    for (const text of ["1min", "1h30m", "500ms", "30d"]) expect(parseKeepDuration(text)).toBe(parseDuration(text));
    for (const text of ["90m", "1m500ms", "5min"])
      expect(parseKeepDuration(withMinutesSpelledOut(text))).toBe(parseDuration(text));
  });
});

describe("percentages", () => {
  test.each([
    ["5%", 0.05],
    ["0%", 0],
    ["0.5 %", 0.005],
    ["100%", 1],
  ])("%s is %d", (text, share) => expect(parsePercentage(text)).toBeCloseTo(share, 10));

  test.each(["", "5", "0.05", "-1%", "101%", "%", "5%%"])("rejects %j", (text) => {
    expect(() => parsePercentage(text)).toThrow("is not a percentage");
  });
});
