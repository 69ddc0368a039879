import { expect, jest, test } from "@jest/globals";
import { buildPieces } from "../../../src/content/pieces/chunk-assembler.js";
import { bytesOf, contentOf, keyOf, never, owner, range, TestStore } from "./fixture.js";

const bytes = bytesOf(1, 2000);
const { checksum } = contentOf(bytes);

test.each([
  ["a gateway's shard in its place", 0, {}],
  ["a copy", 1, { isCopy: true }],
  ["a shard that belongs elsewhere by now", 1, { isInPlace: false }],
  ["a shard from another node", 1, { fromClient: false }],
  ["a shard that has waited for its vote", 1, { waitMs: 5000 }],
  ["a shard that is being reviewed", 1, { hasTask: true }],
])("once it is kept, %s owes %i reviews", async (_what, reviews, story) => {
  const { isCopy, isInPlace = true, fromClient = true, waitMs, hasTask } = story;
  const { store, clock } = await TestStore.open({ hasStore: () => true, holdsShard: () => isInPlace });
  const shard = isCopy ? undefined : { data: 2, parity: 1, number: 0 };
  const [piece] = buildPieces({ bytes, checksum, blocks: [checksum] }, [shard]);
  const write = await store.begin({ ...keyOf(1, 0), shard }, piece.content, never, { fromClient });
  await write.write(piece.bytes);
  await write.commit();
  if (waitMs) await clock.advance(waitMs);
  if (hasTask) await store.owed.owe([keyOf(1, 0)], "swept");
  const onOwed = jest.fn();
  store.owed.onOwed(onOwed);
  await store.keep(owner, { counter: 1, node: 1, incarnation: 1 }, [range(1, 0, 1)]);
  await store.close();
  expect(onOwed).toHaveBeenCalledTimes(reviews);
  expect(store.owed.count("all")).toBe(reviews);
});
