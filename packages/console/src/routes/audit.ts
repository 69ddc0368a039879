import type { AuditEntry, AuditQuery, QuorumFs } from "@quorumfs/client";
import { checkBucketName, QuorumError, succeeds } from "@quorumfs/core";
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
    const common = {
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
    };
    const who = query.text("who");
    // A person covers the key of that name, too.
    const caller = who ? { person: who } : {};
    const filters = meaningsOfPath(query.text("path"), bucket).map((place) => ({ ...common, ...caller, ...place }));
    const cluster = await client();
    const [gap, answers] = await Promise.all([
      cluster.audit.gap(common).catch((thrown: unknown) => {
        return `it is unknown whether DataNodes have left with their logs: ${QuorumError.from(thrown).message}`;
      }),
      Promise.all(filters.map((filter) => readEntries(cluster, filter))),
    ]);
    const entries = unionOf(answers.map((answer) => answer.entries)).sort((a, b) => a.atMs - b.atMs);
    const warning = [answers.find(({ failure }) => failure)?.failure, gap].filter(Boolean).join("; ") || null;
    return { entries: entries.reverse().slice(0, limit), more: entries.length > limit, warning };
  },
};

/** The page shows `BUCKET/PATH`, but the first part of a text can also be a folder. */
function meaningsOfPath(text: string | undefined, chosenBucket: string | undefined): readonly AuditQuery[] {
  if (!text) return [{}];
  const [, bucket, prefix = ""] = /^([^/]+)\/(.*)$/s.exec(text) ?? [];
  const isBucket =
    bucket !== undefined && (chosenBucket ? bucket === chosenBucket : succeeds(() => checkBucketName(bucket)));
  return [{ prefix: text }, ...(isBucket ? [{ bucket, prefix }] : [])];
}

async function readEntries({ audit }: QuorumFs, filter: AuditQuery) {
  const entries: AuditEntryView[] = [];
  try {
    for await (const entry of audit.entries(filter)) entries.push(entryView(entry));
    return { entries, failure: undefined };
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    // If a DataNode does not answer, the loop throws `unavailable` only after the entries of all the others.
    if (error.code !== "unavailable") throw error;
    return { entries, failure: error.message };
  }
}

/** Equal entries within one list are different operations, and all stay. */
function unionOf(lists: readonly (readonly AuditEntryView[])[]): AuditEntryView[] {
  return lists.reduce<AuditEntryView[]>((all, list) => {
    const known = new Set(all.map((entry) => JSON.stringify(entry)));
    return [...all, ...list.filter((entry) => !known.has(JSON.stringify(entry)))];
  }, []);
}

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
    keyLabel = null,
    user = null,
  } = entry;
  const caller = { key, keyLabel, user, person, session, by, address };
  return { atMs: at.getTime(), node, operation, ...caller, bucket, path, outcome, reason, version, size, note };
}
