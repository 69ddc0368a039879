/**
 * A DataNode divides its volume's space among the processes that were started with it. It cannot know of others on the
 * same volume, such as those of `npm start`, so the leader divides again. Sums over all nodes then count a volume once.
 */
import type { Load } from "@quorumfs/proto";

/** The load with the node's own part of its volume. @param all the loads of all nodes, this one included */
export function withOwnPart(load: Load, all: Iterable<Load | undefined>): Load {
  const { volume } = load;
  if (!volume) return load;
  let nodes = 0;
  for (const other of all) if (other?.volume?.id === volume.id) nodes += 1;
  if (nodes <= volume.parts) return load;
  const partOf = (bytes: number) => Math.floor((bytes * volume.parts) / nodes);
  return {
    ...load,
    diskUsedBytes: partOf(load.diskUsedBytes),
    diskFreeBytes: partOf(load.diskFreeBytes),
    volume: { ...volume, parts: nodes },
  };
}
