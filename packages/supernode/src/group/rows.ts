/** The control state as rows of tables: all of it, or the difference between two of its values. */
import { type Ballot, type Disk, sameBallot, type TableWrite } from "@quorumfs/core";
import type { ControlRow } from "@quorumfs/proto";

/** Small enough to cross a slow link before the follower gives up on its leader. */
const pageBytesMax = 256 * 1024;
/** A few minutes of writes. A SuperNode that was away for longer gets the whole state. */
const recentWritesMax = 1024;
const recentBytesMax = 4 * 1024 * 1024;
/** The lowest key that is not empty, so a range that starts here covers a whole table. */
const firstKey = new Uint8Array(1);

export function allRows(disk: Pick<Disk, "table">, tables: readonly string[]): ControlRow[] {
  return tables.flatMap((table) =>
    Array.from(disk.table(table).range({ start: firstKey }), ({ key, value }) => ({
      table,
      key: Buffer.from(key),
      value: Buffer.from(value),
    })),
  );
}

/** The rows that turn `present` into `wanted`. A row without a value deletes its key. */
export function difference({ present, wanted }: Record<"present" | "wanted", readonly ControlRow[]>): ControlRow[] {
  const nameOf = ({ table, key }: ControlRow) => `${table}/${Buffer.from(key).toString("latin1")}`;
  const surplus = new Map(present.map((row) => [nameOf(row), row]));
  const changed = wanted.filter((row) => {
    const name = nameOf(row);
    const before = surplus.get(name)?.value;
    surplus.delete(name);
    return !before || !row.value || Buffer.compare(before, row.value) !== 0;
  });
  return [...changed, ...Array.from(surplus.values(), (row) => ({ ...row, value: undefined }))];
}

export function toWrites(disk: Disk, rows: readonly ControlRow[]): TableWrite[] {
  return rows.map(({ table, key, value }) => ({ table: disk.table(table), key, value }));
}

/** At least one page, which may be empty. */
export function pagesOf(rows: readonly ControlRow[]): ControlRow[][] {
  let page: ControlRow[] = [];
  let bytes = 0;
  const pages = [page];
  for (const row of rows) {
    if (bytes >= pageBytesMax) {
      page = [];
      bytes = 0;
      pages.push(page);
    }
    page.push(row);
    bytes += bytesOf([row]);
  }
  return pages;
}

export function bytesOf(rows: readonly ControlRow[]): number {
  return rows.reduce((sum, { table, key, value }) => sum + table.length + key.length + (value?.length ?? 0), 0);
}

/** The most recent writes, kept in memory so that a SuperNode that is slightly behind can catch up from them. */
export class RecentWrites {
  readonly #writes: { readonly base: Ballot; readonly rows: readonly ControlRow[] }[] = [];
  #bytes = 0;

  /** @param base the ballot of the value that the rows were applied to */
  add(base: Ballot, rows: readonly ControlRow[]): void {
    this.#writes.push({ base, rows });
    this.#bytes += bytesOf(rows);
    while (this.#writes.length > recentWritesMax || this.#bytes > recentBytesMax) {
      this.#bytes -= bytesOf(this.#writes.shift()?.rows ?? []);
    }
  }

  /** Everything written since the value of this ballot, in order; undefined if that is not known. */
  since(ballot: Ballot): ControlRow[] | undefined {
    const index = this.#writes.findLastIndex(({ base }) => sameBallot(base, ballot));
    return index < 0 ? undefined : this.#writes.slice(index).flatMap(({ rows }) => rows);
  }
}
