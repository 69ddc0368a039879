import { noop } from "@quorumfs/core";

// The longest possible timer; it never needs to fire.
const longestMs = 2 ** 31 - 1;

/**
 * Keeps the process alive until the returned function is called. Neither the clock's timers nor a lost connection keep
 * it alive, so a program that awaits an operation during an outage would otherwise exit early.
 */
export function holdProcess(): () => void {
  const timer = setInterval(noop, longestMs);
  return () => clearInterval(timer);
}
