/**
 * Lets a source run ahead of its consumer, so that a directory is scanned while its files are being sent.
 *
 * @param max the most items to buffer
 */
export async function* prefetch<T>(source: AsyncIterable<T>, max: number): AsyncGenerator<T, void, undefined> {
  const buffer: T[] = [];
  let hasSourceEnded = false;
  let failure: { readonly error: unknown } | undefined;
  let wakeConsumer: (() => void) | undefined;
  let wakeSource: (() => void) | undefined;
  let isAbandoned = false;

  const run = async (): Promise<void> => {
    try {
      for await (const item of source) {
        buffer.push(item);
        wakeConsumer?.();
        if (buffer.length >= max && !isAbandoned) await new Promise<void>((resolve) => (wakeSource = resolve));
        if (isAbandoned) return;
      }
    } catch (error) {
      failure = { error };
    } finally {
      hasSourceEnded = true;
      wakeConsumer?.();
    }
  };

  const running = run();
  try {
    for (;;) {
      for (let item = buffer.shift(); item !== undefined; item = buffer.shift()) {
        wakeSource?.();
        yield item;
      }
      if (failure) throw failure.error;
      if (hasSourceEnded) return;
      await new Promise<void>((resolve) => (wakeConsumer = resolve));
    }
  } finally {
    isAbandoned = true;
    wakeSource?.();
    await running;
  }
}
