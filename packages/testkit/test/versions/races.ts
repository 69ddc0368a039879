/** Hand-written races between two coordinators of one file. Each throws an AssertionError if a guarantee breaks. */
import { deepStrictEqual, fail, ok, rejects } from "node:assert";
import { Node, Registers } from "./bed.js";

interface Bed {
  readonly registers: Registers;
  /** The coordinator that is paused, or whose rounds fail. */
  readonly slow: Node;
  readonly other: Node;
}

const races = {
  async "a version stays if the coordinator that replaces it dies before the copy"({ slow, other }: Bed) {
    await other.put("first");
    await slow.pauseBefore("update entry", () => slow.put("second"));
    deepStrictEqual(await other.versions(), ["first"]);
  },

  async "a version is listed once if the coordinator that replaces it dies after the copy"({ slow, other }: Bed) {
    await other.put("first");
    await slow.pauseBefore("update head", () => slow.put("second"));
    deepStrictEqual(await other.versions(), ["first"]);
  },

  async "two concurrent writers each create a version"({ slow, other }: Bed) {
    await other.put("first");
    const resume = await slow.pauseBefore("update head", () => slow.put("third"));
    await other.put("second");
    await resume();
    deepStrictEqual(await other.versions(), ["third", "second", "first"]);
  },

  async "a listing includes a version that is replaced during the listing"({ slow, other }: Bed) {
    await other.put("first");
    const resume = await slow.pauseBefore("list head", () => slow.versions());
    await other.put("second");
    deepStrictEqual(await resume(), ["second", "first"]);
  },

  async "a purged version stays hidden even if its entry could not be removed"({ slow, other }: Bed) {
    const first = await other.put("first");
    await other.put("second");
    slow.failingRound = "update entry";
    await slow.purge(first);
    deepStrictEqual(await other.versions(), ["second"]);
    await other.put("third");
    deepStrictEqual(await other.versions(), ["third", "second"]);
  },

  async "a late copy does not undo an amendment"({ slow, other }: Bed) {
    const first = await other.put("first");
    const resume = await slow.pauseBefore("update entry", () => slow.put("third"));
    await other.put("second");
    await other.label(first, "amended");
    await resume();
    deepStrictEqual(await other.versions(), ["third", "second", "first amended"]);
  },

  async "a purge by an old id removes that version, whatever is written meanwhile"({ slow, other }: Bed) {
    for (const versionId of ["1", "2", "3"]) await other.import(`old ${versionId}`, { versionId, reservedIds: 3 });
    const resume = await slow.pauseBefore("list entry", () => slow.purge(2));
    await other.put("own");
    await resume().catch(({ message }) => fail(message));
    deepStrictEqual(await other.versions(), ["own", "old 3", "old 1"]);
  },

  async "an old id is never one that the file has made itself"({ slow, other }: Bed) {
    const resume = await slow.pauseBefore("update head", () => slow.import("old", { versionId: "1", reservedIds: 1 }));
    await other.put("own");
    await rejects(resume(), { code: "precondition_failed" });
  },

  "a late copy does not bring back a purged version": (bed: Bed) => lateCopyOfPurged(bed, { isCollected: false }),

  "a late copy does not bring back a purged version whose tombstone was collected": (bed: Bed) =>
    lateCopyOfPurged(bed, { isCollected: true }),

  async "a copy does not bring back a null version that a plain put has replaced"({ registers, slow, other }: Bed) {
    registers.putPlain("replaced");
    const resume = await slow.pauseBefore("update head", () => slow.put("versioned"));
    registers.putPlain("plain");
    await resume();
    deepStrictEqual(await other.versions(), ["versioned", "plain"]);
  },

  async "a plain put does not cut a file off from its versions"({ registers, other }: Bed) {
    await other.put("first");
    await other.put("second");
    registers.putPlain("plain");
    deepStrictEqual(await other.versions(), ["second", "first"]);
  },

  async "a node that has not learned of versioning does not list a partial history"({ slow, other }: Bed) {
    await other.put("first");
    await other.put("second");
    await rejects(slow.versions({ knowsOfVersioning: false }), { code: "unavailable" });
  },

  async "a sweep does not retire the chunk of a version that is restored and purged meanwhile"({ slow, other }: Bed) {
    const large = await other.put("large");
    await other.put("small");
    const resume = await slow.pauseBefore("list entry", () => slow.sweep());
    await other.restore(large);
    await other.purge(large);
    const kept = await resume().catch(() => undefined);
    ok(kept === undefined || kept.includes("large"), "the sweep has left out a chunk that a version names");
    deepStrictEqual(await slow.sweep(), ["large"]);
  },
};

/** The version is purged while it is still the current one, so it has no entry yet. */
async function lateCopyOfPurged({ registers, slow, other }: Bed, { isCollected }: { readonly isCollected: boolean }) {
  await other.put("first");
  const purged = await other.put("purged");
  const resume = await slow.pauseBefore("update entry", () => slow.put("second"));
  await other.purge(purged);
  await other.clock.advance(1000);
  if (isCollected) registers.collectTombstones();
  await resume();
  deepStrictEqual(await other.versions(), ["second", "first"]);
}

export type Race = keyof typeof races;

export const raceNames = Object.keys(races);

export function play(race: Race): Promise<void> {
  const registers = new Registers();
  return races[race]({ registers, slow: new Node(registers), other: new Node(registers) });
}
