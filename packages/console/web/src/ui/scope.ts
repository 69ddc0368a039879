/**
 * Lifetimes on top of alien-signals. Calling a signal reads it, and calling it with a value sets it. An effect belongs
 * to the effect or scope that created it, so leaving a view ends everything that the view started.
 */
import { effect, effectScope, endBatch, setActiveSub, startBatch } from "alien-signals";

export type Computed<T> = () => T;

export interface Signal<T> {
  (): T;
  (value: T): void;
}

/** Reads signals without subscribing to them. */
export function untracked<T>(read: Signal<T>): T;
export function untracked<T>(read: () => T): T;
export function untracked<T>(read: () => T): T {
  const outer = setActiveSub(undefined);
  try {
    return read();
  } finally {
    setActiveSub(outer);
  }
}

/** Effects run once after all changes in `change`, instead of after each. */
export function batch(change: () => void): void {
  startBatch();
  try {
    change();
  } finally {
    endBatch();
  }
}

/**
 * Runs `body` in a new scope, detached from the surrounding effect.
 *
 * @returns a function that ends all effects that `body` created
 */
export function scope(body: () => void): () => void {
  return untracked(() => effectScope(body));
}

/** Runs `cleanup` when the surrounding scope, or the current run of an effect, ends. */
export function onCleanup(cleanup: () => void): void {
  effect(() => cleanup);
}
