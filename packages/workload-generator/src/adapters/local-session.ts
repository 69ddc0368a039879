import { LocalSession } from "../run/local-session.js";
import type { Share } from "../run/share.js";
import { connectTarget } from "./connect-target.js";
import { machineClock } from "./machine-clock.js";

/** A session in this process, on the real network and clock. */
export function localSession(share: Share): LocalSession {
  return new LocalSession({
    share,
    connect: () => connectTarget(share.config),
    clock: machineClock(),
  });
}
