import { unsentFramesMax } from "./limits.js";

/**
 * Counts the frames that a stream has handed to the transport but that are not sent yet. A writer batches while the
 * window is full, so that frames grow with the load instead of queueing.
 */
export class FrameWindow {
  #unsent = 0;
  #onDrain: (() => void) | undefined;

  /** Counts a frame. Returns false if the writer should wait for a drain. */
  enter(): boolean {
    this.#unsent += 1;
    return this.#unsent < unsentFramesMax;
  }

  get full(): boolean {
    return this.#unsent >= unsentFramesMax;
  }

  /** Call this when a frame has been sent. */
  readonly leave = (): void => {
    this.#unsent -= 1;
    if (this.#unsent === unsentFramesMax - 1) this.#onDrain?.();
  };

  onDrain(listener: () => void): void {
    this.#onDrain = listener;
  }
}
