import type { AuditEntry } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import type { AuditEntryView, AuditPage } from "../api/index.js";
import type { Routes } from "./route.js";

const entriesDefault = 100;
const entriesMax = 5000;

export const auditRoutes: Routes = {
  "GET /api/audit": async ({ client, query, signal }): Promise<AuditPage> => {
    const limit = query.whole("limit", entriesMax) ?? entriesDefault;
    const [bucket, prefix, key, person, outcome] = ["bucket", "prefix", "key", "person", "outcome"].map((name) =>
      query.text(name),
    );
    const [since, until] = [query.whole("since"), query.whole("until")];
    const matches = (await client()).audit.entries({
      ...(bucket && { bucket }),
      ...(prefix && { prefix }),
      ...(key && { key }),
      ...(person && { person }),
      ...(outcome && { outcome }),
      ...(since && { since }),
      ...(until && { until }),
      // Fetch one extra entry to learn whether there are older ones.
      newest: limit + 1,
      signal,
    });
    const entries: AuditEntryView[] = [];
    let warning: string | null = null;
    try {
      for await (const entry of matches) entries.push(entryView(entry));
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      // If a DataNode does not answer, the loop throws `unavailable` only after the entries of all the others.
      if (error.code !== "unavailable") throw error;
      warning = error.message;
    }
    return { entries: entries.reverse().slice(0, limit), more: entries.length > limit, warning };
  },
};

function entryView(entry: AuditEntry): AuditEntryView {
  const { at, node, operation, key = null, by = null, address = null, bucket = null, path = null } = entry;
  const {
    outcome = null,
    reason = null,
    version = null,
    size = null,
    note = null,
    person = null,
    session = null,
  } = entry;
  const caller = { key, person, session, by, address };
  return { atMs: at.getTime(), node, operation, ...caller, bucket, path, outcome, reason, version, size, note };
}
