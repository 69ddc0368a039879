import { expect, test } from "@jest/globals";
import { SealedTable } from "@quorumfs/storage";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import * as fc from "fast-check";
import { RowCopier } from "../../../src/damage/spare/row-copier.js";

const holdings = fc.dictionary(fc.constantFrom("aa", "mm", "zz"), fc.constantFrom("held", "dropping"));

async function diskWith(rows) {
  const disk = new MemoryDisk();
  const table = new SealedTable(disk.table("holdings"));
  await disk.commit(Object.entries(rows).map(([key, value]) => table.write(Buffer.from(key), Buffer.from(value))));
  return disk;
}

test("the spare's holdings follow those of the store, and only rows that differ are written", async () => {
  await fc.assert(
    fc.asyncProperty(holdings, holdings, async (held, spared) => {
      const [disk, spare] = [await diskWith(held), await diskWith(spared)];
      const writes = new RowCopier({ disk }).viewWrites(spare);
      const differing = Object.keys({ ...held, ...spared }).filter((key) => held[key] !== spared[key]);
      expect(writes.map(({ key }) => Buffer.from(key).toString()).sort()).toEqual(differing.sort());
      await spare.commit(writes);
      expect(spare.table("holdings").rows).toEqual(disk.table("holdings").rows);
    }),
    { numRuns: 1000 },
  );
});
