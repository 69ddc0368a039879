/** Upload progress, rate and time left. */
import { effect, signal } from "alien-signals";
import { formatBytes, formatRoughly } from "../../ui/format.js";
import { onCleanup, untracked } from "../../ui/scope.js";
import { totals, type Upload, uploads } from "./queue.js";

/** The fixed cost of each file, expressed in bytes. Without it, estimates for small files would be far off. */
const overheadBytes = 64 * 1024;
const measureEveryMs = 500;
const windowMs = 10_000;

function workLeft({ state, content, sentBytes }: Upload): number {
  if (state === "waiting") return content.size + overheadBytes;
  return state === "sending" ? content.size + overheadBytes - sentBytes : 0;
}

const sum = (batch: readonly Upload[], read: (upload: Upload) => number): number =>
  batch.reduce((total, upload) => total + read(upload), 0);

export function fractionDone(batch: readonly Upload[]): number {
  return (
    1 -
    sum(batch, workLeft) /
      Math.max(
        1,
        sum(batch, ({ content }) => content.size + overheadBytes),
      )
  );
}

/** Returns a live text such as `12 MiB/s · 3 minutes left`, measured over the last few seconds. */
export function rateText(isRunning: () => boolean): () => string {
  const text = signal("");
  const read = () => ({ atMs: performance.now(), ...untracked(totals) });
  effect(() => {
    text("");
    if (!isRunning()) return;
    let readings = [read()];
    const timer = setInterval(() => {
      const now = read();
      const [first = now] = readings;
      readings = [...readings.filter(({ atMs }) => atMs > now.atMs - windowMs), now];
      const elapsedMs = now.atMs - first.atMs;
      const bytes = now.sentBytes - first.sentBytes;
      const work = bytes + (now.stored - first.stored) * overheadBytes;
      const left =
        work > 0
          ? `${formatRoughly((sum(untracked(uploads), workLeft) / work) * elapsedMs)} left`
          : "waiting for the server";
      text(`${formatBytes((bytes * 1000) / elapsedMs)}/s · ${left}`);
    }, measureEveryMs);
    onCleanup(() => clearInterval(timer));
  });
  return () => text();
}
