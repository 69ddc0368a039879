/** The records that say which files of `quorumfs apply` declare each grant. Backups and second sites carry them. */
import type { AppliedFile } from "@quorumfs/client";
import type { Destination } from "./stored-json.js";

export type Grant = AppliedFile["grants"][number];

export interface FileRecord {
  readonly name: string;
  readonly grants: readonly Grant[];
  /** Of the stored records that it was read from. */
  readonly ids: readonly string[];
}

/** By the file's name. 0.9.0 also recorded files without one, and some names twice. */
export async function readRecords({ cluster, call }: Destination): Promise<ReadonlyMap<string, FileRecord>> {
  const records = new Map<string, FileRecord>();
  for (const [id, { name, isNamed, grants }] of await cluster.access.appliedFiles(call)) {
    const { ids = [], grants: earlier = [] } = records.get(name) ?? {};
    if (isNamed) records.set(name, { name, grants: [...earlier, ...grants], ids: [...ids, id] });
  }
  return records;
}

/** @throws QuorumError `precondition_failed` if the record has changed since it was read */
export function storeRecord({ cluster, call }: Destination, { name, grants, ids }: FileRecord): Promise<void> {
  const file = { name, isNamed: true, place: "", buckets: [], grants };
  return cluster.access.setAppliedFile(grants.length > 0 ? file : undefined, { ...call, replaces: ids });
}
