import { every } from "./every.js";
import { type Loadable, loadable } from "./loadable.js";

const checkEveryMs = 5_000;
/** A large bucket may have to be scanned, so an open page spends at most 2 % of its time counting. */
const pauseFactor = 50;

/** Counts now, and again while the page is visible. */
export function recounted<T>(count: (abort: AbortSignal) => Promise<T>): Loadable<T> {
  let dueAtMs = Infinity;
  const result = loadable(async (abort) => {
    const beganAtMs = performance.now();
    dueAtMs = Infinity;
    try {
      return await count(abort);
    } finally {
      dueAtMs = performance.now() + pauseFactor * (performance.now() - beganAtMs);
    }
  });
  result.load();
  every(checkEveryMs, () => {
    if (performance.now() >= dueAtMs) result.load();
  });
  return result;
}
