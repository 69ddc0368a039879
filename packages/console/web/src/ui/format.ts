/** Formats figures for people. Widths stay similar between updates, so that the layout does not jump. */

const integerFormat = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const clockTime = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit", second: "2-digit" });
const fullTime = new Intl.DateTimeFormat("en-GB", {
  year: "numeric",
  month: "short",
  day: "2-digit",
  hour: "2-digit",
  minute: "2-digit",
  second: "2-digit",
});

/** The placeholder for a missing value. */
export const noValue = "–";

export function formatCount(value: number): string {
  return integerFormat.format(value);
}

/** Three significant digits: 0.05, 1.25, 12.5, 125, 1,250, 12.5 k. */
export function formatShort(value: number): string {
  const magnitude = Math.abs(value);
  if (magnitude >= 1e9) return `${threeDigits(value / 1e9)} G`;
  if (magnitude >= 1e6) return `${threeDigits(value / 1e6)} M`;
  if (magnitude >= 1e4) return `${threeDigits(value / 1e3)} k`;
  if (magnitude >= 1e3) return integerFormat.format(value);
  return threeDigits(value);
}

function threeDigits(value: number): string {
  const magnitude = Math.abs(value);
  if (value === 0) return "0";
  if (magnitude >= 99.95) return value.toFixed(0);
  if (magnitude >= 9.995) return trimZeroes(value.toFixed(1));
  return trimZeroes(value.toFixed(2));
}

function trimZeroes(text: string): string {
  return text.replace(/\.?0+$/, "");
}

export function formatRate(perSecond: number): string {
  return `${formatShort(perSecond)}/s`;
}

const byteUnits = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];

export function formatBytes(bytes: number): string {
  let value = bytes;
  let unit = 0;
  while (Math.abs(value) >= 1024 && unit < byteUnits.length - 1) {
    value /= 1024;
    unit += 1;
  }
  return `${threeDigits(value)} ${byteUnits[unit] ?? "B"}`;
}

export function formatMs(ms: number | undefined): string {
  if (ms === undefined) return noValue;
  if (ms < 1) return `${integerFormat.format(ms * 1000)} µs`;
  if (ms < 1000) return `${threeDigits(ms)} ms`;
  return formatDuration(ms);
}

/** A duration: 850 ms, 4.2 s, 3 min 20 s, 2 h 5 min, 4 d 3 h. */
export function formatDuration(ms: number): string {
  if (ms < 1000) return `${integerFormat.format(ms)} ms`;
  if (ms < 60_000) return `${threeDigits(ms / 1000)} s`;
  const seconds = Math.floor(ms / 1000);
  const parts: readonly [number, string, number, string] =
    seconds < 3600
      ? [Math.floor(seconds / 60), "min", seconds % 60, "s"]
      : seconds < 86_400
        ? [Math.floor(seconds / 3600), "h", Math.floor((seconds % 3600) / 60), "min"]
        : [Math.floor(seconds / 86_400), "d", Math.floor((seconds % 86_400) / 3600), "h"];
  return parts[2] === 0 ? `${parts[0]} ${parts[1]}` : `${parts[0]} ${parts[1]} ${parts[2]} ${parts[3]}`;
}

export function formatPercent(fraction: number): string {
  return `${(fraction * 100).toFixed(fraction < 0.0995 && fraction > 0 ? 1 : 0)} %`;
}

export function formatClock(ms: number): string {
  return clockTime.format(ms);
}

export function formatTime(ms: number): string {
  return fullTime.format(ms);
}

/** Formats a count with its noun: `1 node`, `3 nodes`. */
export function plural(count: number, one: string, many = `${one}s`): string {
  return `${formatCount(count)} ${count === 1 ? one : many}`;
}

/** Joins items as in a sentence: `a`, `a and b`, `a, b and c`. */
export function formatList(items: readonly (string | number)[]): string {
  if (items.length <= 1) return items.join("");
  return `${items.slice(0, -1).join(", ")} and ${String(items.at(-1))}`;
}

/** Formats an estimated duration in a single unit: 40 minutes, 5 hours, 12 days, 7 months. */
export function formatRoughly(ms: number): string {
  const units = [
    ["month", 30 * 86_400_000],
    ["day", 86_400_000],
    ["hour", 3_600_000],
    ["minute", 60_000],
  ] as const;
  const [name, unitMs] = units.find(([, length]) => ms >= 2 * length) ?? ["second", 1000];
  return plural(Math.max(1, Math.round(ms / unitMs)), name);
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
