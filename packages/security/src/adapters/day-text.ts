const dayMs = 24 * 60 * 60 * 1000;

/** Formats days since 1970, UTC, as `20261223`. */
export function dayText(day: number): string {
  return new Date(day * dayMs).toISOString().slice(0, 10).replaceAll("-", "");
}
