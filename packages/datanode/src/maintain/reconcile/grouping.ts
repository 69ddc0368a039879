import type { FileOwner } from "../../store/chunks/chunk-key.js";

/** An item may be in several groups, or in none. The groups are in the order in which they first appear. */
export function groupBy<Item, Key>(items: readonly Item[], keysOf: (item: Item) => readonly Key[]): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>();
  for (const item of items) {
    for (const key of new Set(keysOf(item))) {
      const group = groups.get(key);
      if (group) group.push(item);
      else groups.set(key, [item]);
    }
  }
  return groups;
}

export function byFile<Item>(all: readonly Item[], ownerOf: (item: Item) => FileOwner) {
  const files = groupBy(all, (item) => [`${ownerOf(item).bucket}/${ownerOf(item).path}`]);
  return [...files.values()].flatMap((items) => (items[0] ? [{ owner: ownerOf(items[0]), items }] : []));
}
