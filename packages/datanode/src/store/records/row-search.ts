import { isLost, type RowSearch } from "@quorumfs/storage";
import { keySeed } from "./record-key.js";
import { openRecord } from "./record.js";
import { voteRowChecks } from "./row-checks.js";

/** Finds files in a store whose trees are damaged: a record by its checksum, and its content by the record's hash. */
export const rowSearch: RowSearch = {
  byCheck: { records: voteRowChecks.records },
  byHash: {
    *contents(store) {
      for (const records of [store.table("records"), store.unproven("records")]) {
        for (const { key, value } of records.rows()) {
          const record = openRecord({ seed: keySeed(key) }, value);
          if (record?.contentInTable && !record.hasManifest && isLost(store.table("contents"), key))
            yield { key, bytes: record.size, sha256: record.etag };
        }
      }
    },
  },
};
