import { expect, test } from "@jest/globals";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { startRenewalGrace } from "../src/authority/renewal-grace.js";

const minuteMs = 60_000;
const dayMs = 24 * 60 * minuteMs;

test.each([0, 9, 35])(
  "a certificate that a step in minute %i ends can be renewed for 10 to 20 minutes",
  async (minute) => {
    const clock = new VirtualClock();
    const stop = new AbortController();
    let stepMs = 0;
    const stepping = { after: (ms, action) => clock.after(ms, action), wallMs: () => clock.wallMs() + stepMs };
    const expiredAfterMs = startRenewalGrace(stepping, stop.signal);
    const expiresAtMs = clock.wallMs() + 30 * dayMs;
    await clock.advance(minute * minuteMs);
    stepMs = 40 * dayMs;
    await clock.advance(10 * minuteMs);
    expect(expiredAfterMs()).toBeLessThan(expiresAtMs);
    await clock.advance(10 * minuteMs);
    expect(expiredAfterMs()).toBeGreaterThan(expiresAtMs);
    stop.abort();
  },
);
