import { SingleBar } from "cli-progress";

// Operations that finish sooner show no progress.
const delayMs = 500;
// Often enough to look smooth, at almost no cost.
const intervalMs = 200;

export interface Display {
  /** Clears the line for other output. The display returns with its next update. */
  hide(): void;
  stop(): void;
}

/** A one-line progress display on standard error. */
export function progressDisplay(line: (columns: number) => string): Display {
  const bar = new SingleBar({
    format: () => line(process.stderr.columns),
    stream: process.stderr,
    fps: 1000 / intervalMs,
    clearOnComplete: true,
    stopOnComplete: false,
    hideCursor: true,
    linewrap: null,
  });
  let isShown = false;
  // Once started, the bar redraws itself at its frame rate.
  const timer = setTimeout(() => {
    bar.start(1, 0);
    isShown = true;
  }, delayMs).unref();
  return {
    hide: () => {
      // Goes to the beginning of the line and clears it.
      if (isShown) process.stderr.write("\r\x1b[K");
    },
    stop: () => {
      clearTimeout(timer);
      if (isShown) bar.stop();
      isShown = false;
    },
  };
}
