import { setV8Flag } from "@quorumfs/platform";

let isTuned = false;

/**
 * A command starts with the heap for large transfers: a tiny young one, and rare full collections. With many small
 * requests, what they allocate outlives that young heap, and the old heap then grows to four times what is in use.
 */
export function tuneHeap(load: "small requests" | "large transfers"): void {
  isTuned = true;
  setV8Flag(`--semi-space-growth-factor=${load === "small requests" ? 16 : 1}`);
  setV8Flag(`--heap-growing-percent=${load === "small requests" ? 50 : 300}`);
}

/**
 * Tunes for large transfers after a delay, unless the command has chosen by then. Tuning makes V8 reject the bytecode
 * of Node.js's own modules, and compiling them takes several times as long. So it waits until most are loaded.
 */
export function tuneHeapSoon(delayMs = 100): void {
  setTimeout(() => {
    if (!isTuned) tuneHeap("large transfers");
  }, delayMs).unref();
}
