import { groupBy } from "@quorumfs/core";
import type { FileOwner } from "../../store/chunks/chunk-key.js";

export function byFile<Item>(all: readonly Item[], ownerOf: (item: Item) => FileOwner) {
  const files = groupBy(all, (item) => [`${ownerOf(item).bucket}/${ownerOf(item).path}`]);
  return [...files.values()].map((items) => ({ owner: ownerOf(items[0]), items }));
}
