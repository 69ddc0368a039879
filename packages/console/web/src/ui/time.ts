import { formatRoughly, formatTime } from "./format.js";
import { h } from "./h.js";

export const hourMs = 3_600_000;
export const dayMs = 24 * hourMs;

/** `3 hours ago`, or `in 2 days`, with the exact time as a tooltip. */
export function relativeTime(atMs: number): HTMLElement {
  const aheadMs = atMs - Date.now();
  const span = formatRoughly(Math.abs(aheadMs));
  const text = aheadMs > 5_000 ? `in ${span}` : aheadMs > -5_000 ? "just now" : `${span} ago`;
  return h("time", { datetime: new Date(atMs).toISOString(), title: formatTime(atMs) }, text);
}

/** The value of an input of type `datetime-local`. `Date.parse` reads it back. */
export function localTimeText(atMs: number): string {
  return new Date(atMs - new Date(atMs).getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
}
