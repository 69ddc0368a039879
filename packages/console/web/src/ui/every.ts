import { onCleanup } from "./scope.js";
import { isVisible } from "./visibility.js";

/** Repeats an action while the page is visible, until the surrounding scope ends. */
export function every(intervalMs: number, action: () => void): void {
  const timer = setInterval(() => isVisible() && action(), intervalMs);
  onCleanup(() => clearInterval(timer));
}
