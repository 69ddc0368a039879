/** The current theme's CSS colours, for drawing on a canvas. */
import { untracked } from "../ui/scope.js";
import { themeChanges } from "../ui/theme.js";

export const seriesColours = [
  "--series-1",
  "--series-2",
  "--series-3",
  "--series-4",
  "--series-5",
  "--series-6",
  "--series-7",
  "--series-8",
] as const;

export type Colour =
  | (typeof seriesColours)[number]
  | "--text"
  | "--text-2"
  | "--text-3"
  | "--line"
  | "--line-strong"
  | "--surface"
  | "--surface-3"
  | "--accent"
  | "--good"
  | "--warning"
  | "--error";

const cache = new Map<Colour, string>();
let cachedTheme = -1;

/** @returns the colour in a form that a canvas accepts */
export function colour(name: Colour): string {
  const theme = untracked(() => themeChanges());
  if (theme !== cachedTheme) {
    cache.clear();
    cachedTheme = theme;
  }
  let value = cache.get(name);
  if (value === undefined) {
    value = resolve(name);
    cache.set(name, value);
  }
  return value;
}

// A custom property's value is unresolved text, like `light-dark(...)`; assigning it to a real property resolves it.
function resolve(name: Colour): string {
  const probe = document.createElement("i");
  probe.hidden = true;
  probe.style.color = `var(${name})`;
  document.body.append(probe);
  const value = getComputedStyle(probe).color;
  probe.remove();
  return value;
}

/** The colour with the given opacity. */
export function faded(name: Colour, alpha: number): string {
  return colour(name)
    .replace(/^rgb\(/, "rgba(")
    .replace(/\)$/, `, ${alpha})`);
}

/** The colour for the nth of several similar things, such as nodes or zones. */
export function nthColour(index: number): (typeof seriesColours)[number] {
  return seriesColours[index % seriesColours.length] ?? "--series-1";
}
