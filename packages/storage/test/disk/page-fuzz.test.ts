import { beforeAll, expect } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import {
  inMemory,
  keyOf,
  keys,
  pageBytes,
  pathTo,
  readStore,
  rowChecks,
  writeStore,
} from "@quorumfs/test-support/disks";
import { codeOf, fuzz, overwrite, position } from "@quorumfs/test-support/fuzz";
import * as fc from "fast-check";
import { StoreReader } from "../../src/lmdb/store-reader.js";
import { findTreeDamage, type PageFile } from "../../src/lmdb/tree-check.js";

const sampledKeys = [0, 80, 159].map(keyOf);
let store: Buffer;
/** The parts of the file that hold structure, as start and length. */
let regions: (readonly [number, number])[];

beforeAll(async () => {
  const directory = await temporaryDirectory("quorumfs-");
  await writeStore(directory.path);
  store = readStore(directory.path);
  await directory.remove();
  const pages = Array.from({ length: store.length / pageBytes }, (_, page) => page * pageBytes);
  const steps = sampledKeys.flatMap((key) => pathTo(inMemory(store), "records", key));
  regions = [
    [0, store.length],
    // The meta pages, and the ends of the last pages, where the lists of tables and of free pages are.
    ...pages.slice(0, 2).map((start) => [start, 160] as const),
    ...pages.slice(-4).map((start) => [start + pageBytes - 220, 220] as const),
    ...steps.flatMap(({ start, node }) => [[start, 48] as const, [node, 12] as const]),
  ];
});

/** A file that ends the test if a loop or a false length makes the code read more than a few times its size. */
function limited(bytes: Buffer): PageFile {
  const file = inMemory(bytes);
  let pagesLeft = 4 * file.pages;
  return {
    ...file,
    read(page, count) {
      if ((pagesLeft -= count) < 0) throw new Error("too many pages were read");
      return file.read(page, count);
    },
  };
}

fuzz("damaged LMDB pages are reported as corrupt after a bounded number of reads, and hide no row", {
  input: fc.array(fc.tuple(position, overwrite), { minLength: 1, maxLength: 3 }),
  runs: 120,
  outcomes: ["read", "corrupt"],
  run(edits) {
    const damaged = Buffer.from(store);
    for (const [region, { at, added }] of edits) {
      const [start, length] = regions[region % regions.length];
      Buffer.from(added).copy(damaged, start + (at % length));
    }
    const damage = findTreeDamage(limited(damaged));
    const file = limited(damaged);
    const onDamage = ({ message }: Error) => new QuorumError({ code: "corrupt", message });
    let [rows, names] = [0, [] as readonly string[]];
    try {
      const reader = new StoreReader({ file: () => file, rowChecks, onDamage });
      names = reader.names;
      const records = reader.table("records");
      for (const key of sampledKeys) records.get(key);
      rows = [...records.range({ start: Buffer.of(0) })].length;
    } catch (thrown) {
      return codeOf(thrown, QuorumError);
    }
    // The pages have no checksums, so several wrong bits in a table's name cannot be noticed here.
    if (!damage && names.includes("records")) expect(rows).toBe(keys.length);
    return "read";
  },
});
