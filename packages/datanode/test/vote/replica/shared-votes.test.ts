import { expect, test } from "@jest/globals";
import { partitionOf, type RangeEntry, sameBallot } from "@quorumfs/core";
import { RangeReadResponse } from "@quorumfs/proto";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import * as fc from "fast-check";
import { rangePageFromWire, sharedPageToWire } from "../../../src/vote/replica/range-wire.js";
import { paths } from "../../support/arbitraries.js";
import { accept, ask, decoded, files, openReplica, plain, tombstoneOf, valueOf } from "./fixture.js";

const partitions = 1024;
const all = { partitions, holds: () => true };

/** @param counters each path's ballot counter; 0 stands for no record, and 3 for a tombstone */
async function pageOf(counters: readonly (readonly [string, number])[], delimiter = "") {
  const { replica } = openReplica(new MemoryDisk());
  for (const [path, counter] of counters) {
    if (counter > 0) await ask(replica, path, accept(counter, counter === 3 ? tombstoneOf(3) : valueOf(counter)));
  }
  return replica.scans.rangeRead({ bucket: files, prefix: "", after: "", delimiter, limit: 1000 });
}

test("omitted values come from the caller's records; the peer abstains where the ballots differ", async () => {
  const counter = fc.integer({ min: 0, max: 3 });
  const stores = fc.uniqueArray(fc.tuple(paths, counter, counter), { selector: ([path]) => path, maxLength: 80 });
  const delimiters = fc.constantFrom("", "/", "a");
  await fc.assert(
    fc.property(stores, delimiters, fc.constantFrom(1, 2, 5), async (stored, delimiter, everyNth) => {
      const own = await pageOf(
        stored.map(([path, here]) => [path, here]),
        delimiter,
      );
      const peer = await pageOf(
        stored.map(([path, , there]) => [path, there]),
        delimiter,
      );
      const holds = (partition: number): boolean => partition % everyNth === 0;
      const expected = peer.entries.map((entry): RangeEntry => {
        const { path } = entry;
        if (entry.kind !== "record" || entry.isRestSkipped || !holds(partitionOf(files, path, partitions)))
          return entry;
        const known = own.entries.find((other) => other.path === path);
        return known?.kind === "record" && sameBallot(known.accepted, entry.accepted)
          ? entry
          : { kind: "corrupt", path };
      });
      const bytes = RangeReadResponse.encode(sharedPageToWire(peer, { partitions, holds })).finish();
      const { entries } = rangePageFromWire(RangeReadResponse.decode(bytes), own.rows);
      expect(plain(entries.map(decoded))).toEqual(plain(expected.map(decoded)));
    }),
  );
});

test("a page is refused if its list of entries with omitted values is cut off", async () => {
  const page = await pageOf([["path", 1]]);
  const { sharedVotes = new Uint8Array(0), ...rest } = sharedPageToWire(page, all);
  expect(sharedVotes).toHaveLength(2 + 4 + 16);
  for (let length = 1; length < sharedVotes.length; length += 1) {
    const cut = { ...rest, sharedVotes: sharedVotes.subarray(0, length) };
    expect(() => rangePageFromWire(cut, page.rows)).toThrow("cut off");
  }
});

test("a page that omits values is refused unless the caller asked for that", async () => {
  const message = sharedPageToWire(await pageOf([["path", 1]]), all);
  expect(() => rangePageFromWire(message)).toThrow("votes without values");
});
