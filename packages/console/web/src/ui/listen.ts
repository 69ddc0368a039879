import { onCleanup } from "./scope.js";

/** Listens on the window until the surrounding scope ends. */
export function listen<K extends keyof WindowEventMap>(name: K, listener: (event: WindowEventMap[K]) => void): void {
  addEventListener(name, listener);
  onCleanup(() => removeEventListener(name, listener));
}
