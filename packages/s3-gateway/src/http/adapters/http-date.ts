/** @returns seconds since 1970; undefined if the text is not a date */
export function secondsOfDate(text: string): number | undefined {
  const atMs = Date.parse(text);
  return Number.isNaN(atMs) ? undefined : Math.floor(atMs / 1000);
}

/** @returns undefined unless the text is a time in ISO 8601 with a zone, such as `2030-01-01T00:00:00Z` */
export function isoDateOf(text: string): Date | undefined {
  const date = new Date(text);
  const isIso = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/.test(text);
  return isIso && !Number.isNaN(date.getTime()) ? date : undefined;
}

const secondsPerDay = 86_400;
const twoDigits = Array.from({ length: 60 }, (_, number) => String(number).padStart(2, "0"));
/**
 * Caches the last result: `toISOString` takes longer than the rest of a listing entry, and neighboring objects are
 * often from the same day.
 */
let last = { day: Number.NaN, date: "", second: Number.NaN, text: "" };

/** Formats a time for XML in whole seconds, because clients compare it with headers, which have no fractions. */
export function isoSecondsOf(time: Date): string {
  const second = Math.floor(time.getTime() / 1000);
  if (second === last.second) return last.text;
  const day = Math.floor(second / secondsPerDay);
  const date = day === last.day ? last.date : time.toISOString().slice(0, -"00:00:00.000Z".length);
  const secondOfDay = second - day * secondsPerDay;
  const clock = [Math.floor(secondOfDay / 3600), Math.floor(secondOfDay / 60) % 60, secondOfDay % 60].map(
    (part) => twoDigits[part],
  );
  last = { day, date, second, text: `${date}${clock.join(":")}.000Z` };
  return last.text;
}

export function httpDateOf(atMs: number): string {
  return new Date(atMs).toUTCString();
}
