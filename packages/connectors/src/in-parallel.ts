/** Runs `act` on the items in parallel. After a failure it asks for no more, waits for the others, and throws. */
export async function inParallel<Item>(
  items: Iterable<Item> | AsyncIterable<Item>,
  { parallel, call }: { readonly parallel: number; readonly call?: { readonly signal: AbortSignal } },
  act: (item: Item) => Promise<unknown>,
): Promise<void> {
  // The workers share this generator. One that fails closes it, which ends the others.
  const queue = (async function* () {
    yield* items;
  })();
  const failures: unknown[] = [];
  const work = async (): Promise<void> => {
    for await (const item of queue) {
      call?.signal.throwIfAborted();
      await act(item);
    }
  };
  await Promise.all(Array.from({ length: parallel }, () => work().catch((thrown: unknown) => failures.push(thrown))));
  if (failures.length > 0) throw failures[0];
}
