import { type Clock, invalidArgument, parseDuration, parseKeepDuration } from "@quorumfs/core";
import { wallDate } from "@quorumfs/platform";
import { parseTimeMs } from "../adapters/parse-time.js";

/**
 * Parses an age (`10m`) or a time (`2026-11-20T16:00:00Z`) into ms since 1970.
 *
 * @throws QuorumError `invalid_argument`
 */
export function parseMoment(flag: string, text: string, clock: Clock, parseAge = parseDuration): number {
  // Dates contain dashes; durations do not.
  const atMs = text.includes("-") ? parseTimeMs(text) : clock.wallMs() - parseAge(text);
  if (!Number.isNaN(atMs)) return atMs;
  throw invalidArgument(
    `--${flag} ${JSON.stringify(text)} is not a duration like 2h or a time like 2026-11-20T16:00:00Z`,
  );
}

/** As {@link parseMoment}, where the moment chooses what is deleted. */
export function parseCutOff(flag: string, text: string, clock: Clock): number {
  return parseMoment(flag, text, clock, parseKeepDuration);
}

/**
 * Parses when something expires: a duration from now (`1h`), a time, or `never`.
 *
 * @throws QuorumError `invalid_argument`
 */
export function parseExpiry(text: string, clock: Clock): ReturnType<typeof wallDate> | "never" {
  if (text === "never") return text;
  const atMs = /^\d{4}-/.test(text) ? parseTimeMs(text) : clock.wallMs() + parseDuration(text);
  if (!Number.isNaN(atMs)) return wallDate(atMs);
  throw invalidArgument(
    `${JSON.stringify(text)} is not a duration like 2h, a time like 2026-11-20T16:00:00Z, or never`,
  );
}

/** Parses the end of a lock. @throws QuorumError `invalid_argument` unless it is in the future */
export function parseEnd(flag: string, text: string, clock: Clock): ReturnType<typeof wallDate> {
  // Dates contain dashes; durations do not.
  const atMs = text.includes("-") ? parseTimeMs(text) : clock.wallMs() + parseKeepDuration(text);
  if (atMs > clock.wallMs()) return wallDate(atMs);
  throw invalidArgument(
    `--${flag} ${JSON.stringify(text)} is not a future time like 2030-01-01 or a duration like 90d`,
  );
}

const intervalMsMin = 100;

/** The time between repetitions, in ms. @throws QuorumError `invalid_argument` */
export function parseInterval(flag: string, text: string): number {
  const intervalMs = parseDuration(text);
  if (intervalMs >= intervalMsMin) return intervalMs;
  throw invalidArgument(`--${flag} must be at least ${intervalMsMin}ms`);
}
