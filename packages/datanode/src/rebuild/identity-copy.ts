/**
 * A second copy of the rows that say which node a store belongs to. All other rows of which there is only one can be
 * worked out again, or come from the SuperNode; but a store that has lost these would be a stranger to its cluster.
 */
import { Buffer } from "node:buffer";
import type { Disk, TableWrite } from "@quorumfs/core";
import { SealedTable } from "@quorumfs/storage";

const rowNames = ["store-id", "member", "history", "incarnation"] as const;

/** The copy is made after a start, so it misses the starts that have failed since. */
const incarnationMargin = 100_000;

/** The values by key, in Base64. */
export type IdentityCopy = Readonly<Partial<Record<(typeof rowNames)[number], string>>>;

export function identityCopyOf(disk: Pick<Disk, "table">): IdentityCopy {
  const table = new SealedTable(disk.table("node"));
  const rows = rowNames.map((name) => [name, Buffer.from(table.get(Buffer.from(name)) ?? []).toString("base64")]);
  return Object.fromEntries(rows) as IdentityCopy;
}

/**
 * @param options.mayBeLost whether the store has lost any row of its table `node`
 * @returns the writes that put lost rows back; undefined if that is impossible
 */
export function identityWrites(
  disk: Pick<Disk, "table">,
  { copy, mayBeLost }: { readonly copy: IdentityCopy | undefined; readonly mayBeLost: boolean },
): readonly TableWrite[] | undefined {
  const table = new SealedTable(disk.table("node"));
  const stored = identityCopyOf(disk);
  const isOurs = !stored["store-id"] || stored["store-id"] === copy?.["store-id"];
  const writes: TableWrite[] = [];
  for (const name of mayBeLost ? rowNames.filter((each) => !stored[each]) : []) {
    const value = Buffer.from((isOurs && copy?.[name]) || "", "base64");
    // Without its history, a store only counts as an old copy.
    if (value.length === 0 && name === "history") continue;
    if (value.length === 0) return undefined;
    // Two runs with one incarnation would share ballots.
    const safe = name === "incarnation" ? Buffer.from(String(Number(value.toString()) + incarnationMargin)) : value;
    writes.push(table.write(Buffer.from(name), safe));
  }
  return writes;
}
