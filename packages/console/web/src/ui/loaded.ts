/** The state of a request: loading, loaded or failed. A reload keeps the old value until the new one arrives. */
import { signal } from "alien-signals";
import { retriedFailure } from "./failure.js";
import { onEnd } from "./scope.js";

export interface Loaded<T> {
  readonly value: () => T | undefined;
  /** Empty if there is no error. */
  readonly fault: () => string;
  /** If loads overlap, the last one wins. */
  readonly load: () => void;
  /** Like `load`, and resolves once the request has ended, even if it has failed. */
  readonly reload: () => Promise<void>;
  set(value: T): void;
}

/** @param ask sends the request, which is aborted when the surrounding scope ends */
export function loaded<T>(ask: (abort: AbortSignal) => Promise<T>): Loaded<T> {
  const value = signal<T | undefined>(undefined);
  const failure = retriedFailure(() => result.load());
  let current: AbortController | undefined;
  onEnd(() => current?.abort());
  const result: Loaded<T> = {
    value: () => value(),
    fault: failure.text,
    set: (next) => value(next),
    load: () => void result.reload(),
    reload() {
      current?.abort();
      const mine = new AbortController();
      current = mine;
      return ask(mine.signal).then(
        (answer) => {
          if (mine.signal.aborted) return;
          failure.set(undefined);
          value(answer);
        },
        (error: unknown) => {
          if (mine.signal.aborted) return;
          failure.set(error);
        },
      );
    },
  };
  return result;
}
