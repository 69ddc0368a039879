/** The light, dark or system theme, saved in the browser. */
import { effect, signal } from "alien-signals";
import { h } from "./h.js";
import { icon, type IconName } from "./icons.js";
import { type Signal, untracked } from "./scope.js";

type Theme = "auto" | "light" | "dark";

const themes: readonly { theme: Theme; icon: IconName; label: string }[] = [
  { theme: "light", icon: "sun", label: "Light" },
  { theme: "auto", icon: "auto", label: "Same as system" },
  { theme: "dark", icon: "moon", label: "Dark" },
];

const storageKey = "quorumfs-theme";

const selectedTheme: Signal<Theme> = signal(loadTheme());
const systemIsDark = matchMedia("(prefers-color-scheme: dark)");

/** Changes whenever the colours do, so that canvas charts can redraw. */
export const themeChanges = signal(0);

export function startTheme(): void {
  effect(() => {
    const theme = selectedTheme();
    if (theme === "auto") delete document.documentElement.dataset["theme"];
    else document.documentElement.dataset["theme"] = theme;
    saveTheme(theme);
    themeChanges(untracked(themeChanges) + 1);
  });
  systemIsDark.addEventListener("change", () => themeChanges(untracked(themeChanges) + 1));
}

export function themeToggle(): HTMLFieldSetElement {
  return h(
    "fieldset",
    { class: "theme" },
    h("legend", { class: "visually-hidden" }, "Colours"),
    themes.map(({ theme, icon: name, label }) =>
      h(
        "label",
        { title: label },
        h("input", {
          type: "radio",
          name: "theme",
          value: theme,
          "aria-label": label,
          checked: () => selectedTheme() === theme,
          onchange: () => selectedTheme(theme),
        }),
        icon(name),
      ),
    ),
  );
}

// The browser may block storage; then the default applies.
function loadTheme(): Theme {
  try {
    const theme = localStorage.getItem(storageKey);
    return theme === "light" || theme === "dark" ? theme : "auto";
  } catch {
    return "auto";
  }
}

function saveTheme(theme: Theme): void {
  try {
    if (theme === "auto") localStorage.removeItem(storageKey);
    else localStorage.setItem(storageKey, theme);
  } catch {
    return;
  }
}
