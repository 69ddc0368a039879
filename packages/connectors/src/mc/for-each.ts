/** Each upload holds a part in memory, and `mc` shares its container's memory with the server. */
const atOnceMax = 3;

/** Runs a few tasks at a time. After a failure, it starts no more, and throws once the others have ended. */
export async function forEach<Item>(
  items: Iterable<Item> | AsyncIterable<Item>,
  task: (item: Item) => Promise<void>,
): Promise<void> {
  const queue = (async function* () {
    yield* items;
  })();
  const work = async (): Promise<void> => {
    for await (const item of queue) await task(item);
  };
  for (const result of await Promise.allSettled(Array.from({ length: atOnceMax }, work))) {
    if (result.status === "rejected") throw result.reason;
  }
}
