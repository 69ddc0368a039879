import type { Random } from "@quorumfs/core";
import { nameBytesMax } from "./metadata.js";

/**
 * Where changes go that another machine's have overtaken: `report.csv.conflict-1a2b3c4d.csv`. It begins and ends like
 * the file's own path, so that a policy for `report*` or `*.csv` covers it.
 *
 * @returns undefined if a mount could not show so long a name
 */
export function conflictPathOf(path: string, random: Random): string | undefined {
  const extension = /\.[^./]+$/.exec(path)?.[0] ?? "";
  const result = `${path}.conflict-${random.bytes(4).toHex()}${extension}`;
  return Buffer.byteLength(result.slice(result.lastIndexOf("/") + 1)) <= nameBytesMax ? result : undefined;
}
