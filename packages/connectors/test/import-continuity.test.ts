import { expect, test } from "@jest/globals";
import { type Evidence, requireContinuity, type Tally } from "../src/import/continuity.js";

const same: Evidence = { id: "a", identity: "same", hasWitness: false };
const other: Evidence = { id: "b", identity: "other", hasWitness: true };
const unknown: Evidence = { id: undefined, identity: "unknown", hasWitness: false };
const lost = (count: number, imported: number): Tally => ({ what: "things", imported, lost: count, replaced: 0 });
const replaced: Tally = { ...lost(0, 5), replaced: 1 };

test.each<[string, Tally[], Evidence, object?]>([
  ["a first import", [], unknown],
  ["a few deletions in the same store", [lost(10, 20), lost(1, 1), lost(989, 100_000)], same],
  ["a deletion and a change in a store that has a witness", [lost(1, 5), replaced], { ...unknown, hasWitness: true }],
  ["a store that the operator has accepted", [lost(1, 5)], other, { sourceId: "b" }],
  ["losses that the operator has accepted", [lost(5, 5)], unknown, { lossesMax: 5 }],
])("an import follows %s", (_, tallies, evidence, consent = {}) => {
  expect(() => requireContinuity(tallies, evidence, { sourceId: undefined, lossesMax: 0, ...consent })).not.toThrow();
});

test.each<[string, Tally[], Evidence, string, object?]>([
  ["another MinIO, although it lacks nothing", [], other, "--accept-source b"],
  ["another MinIO than the accepted one", [], other, "--accept-source b", { sourceId: "c" }],
  ["a mass loss in an accepted MinIO", [lost(5, 5)], other, "--accept-losses 5", { sourceId: "b" }],
  ["one deletion without proof", [lost(1, 100)], unknown, "--accept-losses 1"],
  ["one change without proof", [replaced], unknown, "--accept-losses 1"],
  ["the loss of most of a small bucket", [lost(2, 3), lost(0, 500)], same, "lacks 2 of the 3"],
  ["the loss of a tenth", [lost(11, 100)], same, "lacks 11 of the 100"],
  ["a large loss in a huge bucket", [lost(1001, 1e9)], same, "--accept-losses 1001"],
  ["the loss of each bucket's only object", [lost(1, 1), lost(1, 1)], same, "lacks 2 of the 2"],
  ["a small loss that is odd", [{ ...lost(1, 100), oddity: "went back" }], same, "the source went back"],
])("an import stops at %s", (_, tallies, evidence, message, consent = {}) => {
  expect(() => requireContinuity(tallies, evidence, { sourceId: undefined, lossesMax: 0, ...consent })).toThrow(
    message,
  );
});
