/** ISO 8601 and the like, in ms since 1970; NaN if it cannot be parsed. */
export function parseTimeMs(text: string): number {
  return Date.parse(text);
}

/** `YYYY-MM-DD`, in UTC. */
export function dayText(atMs: number): string {
  return new Date(atMs).toISOString().split("T")[0] ?? "";
}
