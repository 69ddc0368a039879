/** Whether the page is visible. A hidden tab skips drawing. */
import { signal } from "alien-signals";

export const isVisible = signal(!document.hidden);

document.addEventListener("visibilitychange", () => isVisible(!document.hidden));
