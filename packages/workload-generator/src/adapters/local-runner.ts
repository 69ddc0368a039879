import { LocalRunner } from "../run/local-runner.js";
import type { Share } from "../run/share.js";
import { connectTarget } from "./connect-target.js";
import { machineClock } from "./machine-clock.js";

/** A runner in this process, on the real network and clock. */
export function localRunner(share: Share): LocalRunner {
  return new LocalRunner({
    share,
    connect: () => connectTarget(share.config),
    clock: machineClock(),
  });
}
