import { invalidArgument } from "../errors/invalid-argument.js";

const factors = new Map([
  ["ms", 1],
  ["s", 1000],
  ["m", 60_000],
  ["min", 60_000],
  ["h", 3_600_000],
  ["d", 86_400_000],
]);

/**
 * Reads `500ms`, `30s`, `5m`, `1h30m`, in milliseconds. A bare number has no unit and is refused.
 *
 * @throws QuorumError `invalid_argument`
 */
export function parseDuration(text: string): number {
  const parts = [...text.trim().matchAll(/(\d+(?:\.\d+)?)(ms|min|s|m|h|d)/g)];
  const covered = parts.reduce((length, [part]) => length + part.length, 0);
  if (parts.length > 0 && covered === text.trim().length) {
    return parts.reduce((sum, [, amount, unit]) => sum + Number(amount) * (factors.get(unit ?? "") ?? NaN), 0);
  }
  throw invalidArgument(`${JSON.stringify(text)} is not a duration; write it as 500ms, 30s, 5m or 1h30m`);
}

/**
 * Reads a duration that decides what is deleted, or how long it is protected. For restic and others, `1m` is a month, so
 * `m` is taken only after hours, as in `1h30m`.
 *
 * @throws QuorumError `invalid_argument`
 */
export function parseKeepDuration(text: string): number {
  const ms = parseDuration(text);
  const [, amount] = /^[^h]*?([\d.]+)m(?!s|in)/.exec(text) ?? [];
  if (amount === undefined) return ms;
  throw invalidArgument(
    `${amount}m could mean minutes or months; write ${amount}min, or ${Math.ceil(Number(amount) * 30)}d`,
  );
}

/** For a duration in which `m` is known to mean minutes, so that {@link parseKeepDuration} takes it. */
export function withMinutesSpelledOut(text: string): string {
  return text.replace(/m(?!s|in)/g, "min");
}

/** Formats a duration: `9 s`, `3 min 20 s`, `2 h 5 min`, `13 days 4 h`. */
export function durationText(seconds: number): string {
  const whole = Math.ceil(seconds);
  if (whole < 60) return `${whole} s`;
  if (whole < 3600) return `${Math.floor(whole / 60)} min ${whole % 60} s`;
  if (whole >= 48 * 3600) return `${Math.floor(whole / 86_400)} days ${Math.floor((whole % 86_400) / 3600)} h`;
  return `${Math.floor(whole / 3600)} h ${Math.floor((whole % 3600) / 60)} min`;
}
