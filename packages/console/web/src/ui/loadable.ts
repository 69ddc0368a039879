/** The state of a request: loading, loaded or failed. A reload keeps the old value until the new one arrives. */
import { signal } from "alien-signals";
import { retryingFailure } from "./failure.js";
import { onCleanup } from "./scope.js";

export interface Loadable<T> {
  readonly value: () => T | undefined;
  /** Empty if there is no error. */
  readonly errorText: () => string;
  /** If loads overlap, the last one wins. */
  readonly load: () => void;
  /** Like `load`, and resolves once the request has ended, even if it has failed. */
  readonly reload: () => Promise<void>;
  set(value: T): void;
}

/** @param request sends the request, which is aborted when the surrounding scope ends */
export function loadable<T>(request: (abort: AbortSignal) => Promise<T>): Loadable<T> {
  const value = signal<T | undefined>(undefined);
  const failure = retryingFailure(() => result.load());
  let activeController: AbortController | undefined;
  onCleanup(() => activeController?.abort());
  const result: Loadable<T> = {
    value: () => value(),
    errorText: failure.text,
    set: (next) => value(next),
    load: () => void result.reload(),
    reload() {
      activeController?.abort();
      const controller = new AbortController();
      activeController = controller;
      return request(controller.signal).then(
        (response) => {
          if (controller.signal.aborted) return;
          failure.set(undefined);
          value(response);
        },
        (error: unknown) => {
          if (controller.signal.aborted) return;
          failure.set(error);
        },
      );
    },
  };
  return result;
}
