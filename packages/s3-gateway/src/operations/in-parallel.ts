import { Semaphore } from "@quorumfs/core";

/** Visits the items as they arrive, several at once. After a failure it starts no more, waits for the others, and throws. */
export async function inParallel<Item>(
  items: AsyncIterable<Item>,
  atOnce: number,
  visit: (item: Item) => Promise<unknown>,
): Promise<void> {
  const slots = new Semaphore({ unitsMax: atOnce });
  const failures: unknown[] = [];
  try {
    for await (const item of items) {
      const release = await slots.acquire();
      if (failures.length > 0) {
        release();
        break;
      }
      void visit(item)
        .catch((thrown: unknown) => failures.push(thrown))
        .finally(release);
    }
  } finally {
    await slots.settled();
  }
  if (failures.length > 0) throw failures[0];
}
