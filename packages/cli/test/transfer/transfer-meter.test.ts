import { describe, expect, it } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { TransferMeter } from "../../src/transfer/transfer-meter.js";

const mebibyte = 1024 * 1024;

describe("transfer meter", () => {
  it("measures the rate over recent seconds, without resumed bytes", async () => {
    const clock = new VirtualClock();
    const meter = new TransferMeter(clock);
    meter.expect(100 * mebibyte);
    meter.closeTotal();
    const file = meter.begin(100 * mebibyte);
    file.progress({ bytes: 40 * mebibyte, resumedBytes: 40 * mebibyte });
    for (let second = 1; second <= 4; second += 1) {
      await clock.advance(1000);
      file.progress({ bytes: (40 + 10 * second) * mebibyte, resumedBytes: 40 * mebibyte });
      meter.read();
    }
    expect(meter.read()).toMatchObject({
      bytes: 80 * mebibyte,
      bytesTotal: 100 * mebibyte,
      bytesPerSecond: 10 * mebibyte,
      secondsLeft: 2,
      files: 0,
      filesTotal: 1,
    });
    await clock.advance(60_000);
    expect(meter.read().bytesPerSecond).toBeLessThan(mebibyte);
  });

  it("learns a size from the first progress report, and drops failed files from the total", () => {
    const meter = new TransferMeter(new VirtualClock());
    meter.expect(undefined);
    meter.expect(1000);
    meter.closeTotal();
    expect(meter.read()).toMatchObject({ bytesTotal: 1000, isTotalOpen: true, secondsLeft: undefined });
    const [unknown, known] = [meter.begin(undefined), meter.begin(1000)];
    unknown.progress({ bytes: 10, totalBytes: 500 });
    expect(meter.read()).toMatchObject({ bytesTotal: 1500, isTotalOpen: false });
    known.progress({ bytes: 100 });
    known.end();
    expect(meter.read()).toMatchObject({ bytesTotal: 600, files: 1 });
  });
});
