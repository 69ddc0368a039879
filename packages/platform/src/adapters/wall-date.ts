/** Only adapters may construct dates. These convert a time in ms since 1970, and never read the current one. */

export function wallDate(wallMs: number): Date {
  return new Date(wallMs);
}

/** `2026-03-01T09:30:00.000Z` */
export function isoTime(wallMs: number): string {
  return new Date(wallMs).toISOString();
}
