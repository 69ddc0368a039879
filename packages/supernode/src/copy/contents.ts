/**
 * Tells whether a store is whole, and whether it or its copy is ahead. Each commit that is copied rewrites one row, the
 * seal, which counts those commits and has a digest of all copied rows. The checksums of single rows would not do: they
 * miss a row that is gone, and a page from another moment.
 */
import { createHash } from "node:crypto";
import { type Disk, sameBytes } from "@quorumfs/core";
import type { ControlRow } from "@quorumfs/proto";
import { ControlStore } from "../cluster/control-store.js";
import type { Identity } from "../cluster/identity.js";
import { StoredRow } from "../cluster/stored-row.js";
import { allRows } from "../group/rows.js";
import { readVoter } from "../group/voter-record.js";

export interface Seal {
  readonly sequence: number;
  /** {@link Identity.starts}. If the store has counted more, a release that keeps no copy has changed it since. */
  readonly starts: number;
  readonly tables: readonly string[];
  readonly digest: bigint;
}

/** What a store or its copy holds. */
export interface Contents {
  /** Without the seal. */
  readonly rows: readonly ControlRow[];
  readonly seal: Seal | undefined;
  readonly identity: Identity | undefined;
}

const sealTable = "seal";
const sealKey = Buffer.from("seal");

/** A store cannot list its tables. These are the ones from before there were seals, which name all others. */
export const firstTables = (
  "meta members former-members layout-changes buckets bucket-settings bucket-usage notification-targets " +
  "lifecycle-passes access-keys access-documents access-meta access-use audit-gaps audit-heads audit-expired " +
  "audit-modes gateways requests voter"
).split(" ");

/** These change all the time, and nothing depends on them. */
const uncopiedTables = new Set("events event-trails event-meta activity workload-reports quorumfs.journal".split(" "));

export function isCopied({ table }: ControlRow): boolean {
  return !uncopiedTables.has(table);
}

/** @throws QuorumError `corrupt` */
export function contentsOf(disk: Pick<Disk, "table">): Contents {
  const row = disk.table(sealTable).get(sealKey);
  const seal = row && decodeSeal(row);
  return { rows: allRows(disk, seal?.tables ?? firstTables), seal, identity: ControlStore.identityOn(disk) };
}

/** Whether the rows are as they were sealed. Those that an earlier release has left can only be trusted. */
export function isWhole({ rows, seal, identity }: Contents): boolean {
  return !seal || (identity?.starts ?? 0) > seal.starts || digestOf(rows) === seal.digest;
}

/** Above 0 if `a` has later commits than `b`. Every release counts `changes`, but not every commit is one. */
export function compareAges(a: Contents, b: Contents): number {
  const changes = (a.identity?.changes ?? 0) - (b.identity?.changes ?? 0);
  return changes || (a.seal?.sequence ?? 0) - (b.seal?.sequence ?? 0);
}

/** Whether no other SuperNode has a copy of this store, or is about to give it one. */
export function isAlone(disk: Pick<Disk, "table">): boolean {
  const { id, group } = readVoter(disk);
  return group ? group.members.every((member) => member.id === id) : id === 0;
}

/** The rows' hashes are combined with XOR, so a commit takes its old rows out the same way as it puts new ones in. */
export function digestOf(rows: readonly ControlRow[]): bigint {
  let digest = 0n;
  for (const { table, key, value } of rows) {
    if (!value) continue;
    digest ^= createHash("sha256")
      .update(`${table} ${key.length} `)
      .update(key)
      .update(value)
      .digest()
      .readBigUInt64LE();
  }
  return digest;
}

/** @param seal undefined removes it */
export function sealRow(seal: Seal | undefined): ControlRow {
  const fields = seal && { ...seal, tables: seal.tables.join(" "), digest: seal.digest.toString(16).padStart(16, "0") };
  return { table: sealTable, key: sealKey, value: fields && Buffer.from(JSON.stringify(fields)) };
}

function decodeSeal(bytes: Uint8Array): Seal {
  const row = new StoredRow("the seal", bytes);
  const digest = BigInt(`0x0${row.bytes("digest").toHex()}`);
  return {
    sequence: row.count("sequence"),
    starts: row.count("starts"),
    tables: row.text("tables").split(" "),
    digest,
  };
}

/** The last write of each key. */
export function merged(rows: readonly ControlRow[]): ControlRow[] {
  return [...new Map(rows.map((row) => [`${row.table}/${Buffer.from(row.key).toString("latin1")}`, row])).values()];
}

/** Lets the readers of a store read rows, each of which has another key. A scan returns a whole table, in any order. */
export function asTables(rows: readonly ControlRow[]): Pick<Disk, "table"> {
  return {
    table: (name) => {
      const entries = rows.flatMap(({ table, key, value }) => (table === name && value ? { key, value } : []));
      return {
        name,
        get: (wanted) => entries.find(({ key }) => sameBytes(key, wanted))?.value,
        range: () => entries,
        count: () => entries.length,
      };
    },
  };
}
