/** A panel's load error. If the error is transient, the panel retries whenever the page is connected. */
import { computed, effect, signal } from "alien-signals";
import { describeError, isTransient } from "../api.js";
import { connection } from "../store.js";
import { slot } from "./dynamic.js";
import { h } from "./h.js";
import { onCleanup } from "./scope.js";
import { toneIcon } from "./state.js";
import { isVisible } from "./visibility.js";

const retryMs = 1_500;

export interface Failure {
  /** Empty if there is no error. */
  readonly text: () => string;
  /** Sets the error; undefined clears it. */
  set(error: unknown): void;
}

export function retryingFailure(retry: () => void): Failure {
  const error = signal<unknown>(undefined);
  const text = computed(() => (error() === undefined ? "" : describeError(error())));
  effect(() => {
    if (!isTransient(error()) || connection() !== "live" || !isVisible()) return;
    const timer = setTimeout(retry, retryMs);
    onCleanup(() => clearTimeout(timer));
  });
  return { text: () => text(), set: (next) => error(next) };
}

/** An error message, with a "Try again" button if `retry` is given. Shows nothing while the text is empty. */
export function errorNote(text: () => string, retry?: () => void): DocumentFragment {
  return slot(() =>
    text() === ""
      ? undefined
      : h(
          "div",
          { class: "note tone-error", role: "alert" },
          toneIcon("error"),
          h("span", {}, text()),
          retry && h("button", { type: "button", class: "button", onclick: retry }, "Try again"),
        ),
  );
}
