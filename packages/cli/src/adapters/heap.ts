import { setV8Flag } from "@quorumfs/platform";

/**
 * A command starts with the heap for large transfers: a tiny young one, and rare full collections. With many small
 * requests, what they allocate outlives that young heap, and the old heap then grows to four times what is in use.
 */
export function tuneHeap(load: "small requests" | "large transfers"): void {
  setV8Flag(`--semi-space-growth-factor=${load === "small requests" ? 16 : 1}`);
  setV8Flag(`--heap-growing-percent=${load === "small requests" ? 50 : 300}`);
}
