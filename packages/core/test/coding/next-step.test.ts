import { expect, test } from "@jest/globals";
import { nextCodingStep } from "../../src/coding/next-step.js";

const copies = [1, 2, 3].map((node) => ({ node }));
const shards = [2, 3, 4].map((node, number) => ({ node, shard: { data: 2, parity: 1, number } }));

/** Computes the next step for each of five nodes. */
function steps(situation) {
  const usual = { copies, shards, replicas: 3, isDue: true, isCrowded: false, seed: 1 };
  return [1, 2, 3, 4, 5].map((self) =>
    nextCodingStep({ self, ...usual, hasAnswered: () => true, isInStep: () => true, ...situation }),
  );
}

test("exactly one holder computes the shards", () => {
  expect(steps({ held: copies }).flatMap(({ send }) => send)).toEqual(shards);
});

test("a shard that has to move is sent by the node that has it, and is not computed again", () => {
  const held = [shards[0], shards[1], { ...shards[2], node: 5 }];
  expect(steps({ held }).map(({ send }) => send)).toEqual([[], [], [], [], [shards[2]]]);
});

test.each([
  ["it is too young", { isDue: false }],
  ["a holder of its shards is down", { hasAnswered: (node) => node !== 4 }],
  ["one machine would hold too many of its shards", { isCrowded: true }],
])("a chunk gets its missing copy instead of shards while %s", (_, situation) => {
  expect(steps({ held: copies.slice(1), ...situation }).flatMap(({ send }) => send)).toEqual([copies[0]]);
});

test("copies are kept if the shards would not survive the loss of a machine", () => {
  const held = [...copies, ...shards];
  expect(steps({ held })[0].mayDrop).toBe(true);
  expect(steps({ held, isCrowded: true })[0].mayDrop).toBe(false);
});

test("a chunk counts as degraded only if neither its copies nor its shards are complete", () => {
  const spares = [copies, shards, [copies[0], ...shards], copies.slice(1), shards.slice(1), shards.slice(2)].map(
    (held) => steps({ held })[0].spare,
  );
  expect(spares).toEqual([undefined, undefined, undefined, 1, 0, -1]);
});
