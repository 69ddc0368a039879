/** `2026-03-01T09:30:00Z`, rounded down. */
export function timeText(wallMs: number): string {
  return new Date(wallMs).toISOString().replace(/\.\d+Z$/, "Z");
}
