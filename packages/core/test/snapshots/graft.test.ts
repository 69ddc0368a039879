import { expect, test } from "@jest/globals";
import { blockOf, claimOf, entryWrite, planGraft, releaseOf, shownBy } from "../../src/index.js";

const at = (counter) => ({ counter, node: 1, incarnation: 1 });
const body = { size: 1e6, etag: new Uint8Array(32), content: { kind: "omitted" }, attributes: new Map() };
const file = { ...body, kind: "live", version: at(1), modifiedAtMs: 0, ring: [] };

function attempt(before, counter) {
  const head = claimOf(before, 0).make(at(counter));
  const { update, preserves } = planGraft(head, { epoch: 2, body, origin: { modifiedAtMs: 0, reservedIds: 0 } });
  const { revision } = blockOf(head);
  return { head, update, entry: entryWrite(preserves, { revision, unchangedSince: revision }) };
}

test("an earlier attempt can neither replace the entry of a later one, nor take effect", () => {
  const first = attempt(file, 2);
  const second = attempt(first.head, 3);
  expect(first.entry.judge(second.entry.make(at(4)), 0)).toBe("outdated");
  expect(first.update.judge(second.head, 0)).toBe("outdated");
});

test("a graft shows in one snapshot only, and goes with it", () => {
  const head = attempt(file, 2).update.make(at(3));
  expect([0, 2, 4].map((epoch) => shownBy(epoch, head))).toEqual(["head", expect.any(Number), "head"]);
  const released = releaseOf(head, { epoch: 7, list: [{ epoch: 0 }, { epoch: 4 }] }).make(at(4));
  expect([released.version, blockOf(released).preserved, blockOf(released).chunksRemovedAt]).toEqual([
    at(1),
    undefined,
    4,
  ]);
});
