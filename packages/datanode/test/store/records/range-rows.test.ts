import { expect, test } from "@jest/globals";
import { bucketId, zeroBallot } from "@quorumfs/core";
import { RangeRows } from "../../../src/store/records/range-rows.js";
import { recordKey } from "../../../src/store/records/record-key.js";
import { encodeRecord } from "../../../src/store/records/record.js";
import { valueOf } from "../../vote/replica/fixture.js";

const bucket = bucketId(7);

test.each([20, 100, 1000])("a page of %i large rows keeps them all, and reserves room in proportion", (count) => {
  const rows = new RangeRows({ bucket, committedOf: () => zeroBallot });
  const paths = Array.from({ length: count }, (_, index) => `folder/${index}`);
  let neededBytes = 0;
  for (const path of paths) {
    const key = recordKey(bucket, path);
    const value = { ...valueOf(1), attributes: new Map([["note", path.padEnd(600)]]) };
    const { record } = encodeRecord(key, { promised: value.version, accepted: value.version, value });
    rows.add(key.bytes, record, false);
    neededBytes += key.bytes.length + record.headerBytes;
  }
  const entries = rows.entries();
  expect(entries.map(({ path, value }) => [path, value.attributes.get("note").trim()])).toEqual(
    paths.map((path) => [path, path]),
  );
  // A small page may lie in the pool that Node.js shares among buffers.
  expect(entries[0].value.record.bytes.buffer.byteLength).toBeLessThan(4 * neededBytes + 2 * Buffer.poolSize);
});
