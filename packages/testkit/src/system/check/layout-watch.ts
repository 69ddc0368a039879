import { type Cluster, ClusterServiceService, type Partition, type WatchLayoutResponse } from "@quorumfs/proto";

/**
 * Checks that each published layout follows from the previous one by the rules of joint quorums.
 *
 * Only the first message with a given revision is checked; repeats are ignored.
 */
export class LayoutWatch {
  #revision = 0;
  #layoutNumber = 0;
  #partitions: readonly Partition[] = [];
  #publishedCount = 0;
  /** The newest published cluster view. */
  cluster: Cluster | undefined;

  /** The number of distinct layouts published. */
  get published(): number {
    return this.#publishedCount;
  }

  /** @throws Error if a layout breaks a rule */
  observe(path: string, message: unknown): void {
    if (path !== ClusterServiceService.watchLayout.path || !isUpdate(message)) return;
    const { update } = message;
    if (update?.$case !== "cluster" || update.value.revision <= this.#revision) return;
    const { revision, layout, replicas } = update.value;
    this.#revision = revision;
    this.cluster = update.value;
    if (!layout) return;
    if (layout.number < this.#layoutNumber)
      throw new Error(`layout ${layout.number} was published after ${this.#layoutNumber}`);
    if (layout.number > this.#layoutNumber) this.#publishedCount += 1;
    this.#layoutNumber = layout.number;
    for (const [index, partition] of layout.partitions.entries()) {
      const violation = findViolation(
        partition,
        this.#partitions[index],
        layout.resizedAt === undefined ? replicas : undefined,
      );
      if (violation !== undefined) throw new Error(`layout ${layout.number}, partition ${index}: ${violation}`);
    }
    this.#partitions = layout.partitions;
  }
}

/** @param replicas undefined once N has changed, since groups may then have any size */
function findViolation(
  current: Partition,
  previous: Partition | undefined,
  replicas: number | undefined,
): string | undefined {
  for (const group of current.joining.length > 0 ? [current.nodes, current.joining] : [current.nodes]) {
    const expectedSize = replicas ?? Math.max(1, group.length);
    if (new Set(group).size !== expectedSize) return `nodes ${group.join()} are not ${expectedSize} different replicas`;
  }
  if (!previous) return undefined;
  const isSame = sameSet(current.nodes, previous.nodes) && sameSet(current.joining, previous.joining);
  if (isSame) return current.layout < previous.layout ? `its number falls to ${current.layout}` : undefined;
  return current.layout > previous.layout ? undefined : `it changed, and its number ${current.layout} did not grow`;
}

function sameSet(one: readonly number[], other: readonly number[]): boolean {
  return one.length === other.length && one.every((node) => other.includes(node));
}

function isUpdate(message: unknown): message is WatchLayoutResponse {
  return typeof message === "object" && message !== null && "update" in message;
}
