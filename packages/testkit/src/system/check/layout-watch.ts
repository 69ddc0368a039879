import { type Cluster, ClusterServiceService, type Partition, type WatchLayoutResponse } from "@quorumfs/proto";

/**
 * Checks that each published layout follows from the previous one by the rules of joint quorums.
 *
 * Only the first message with a given revision is checked; repeats are ignored.
 */
export class LayoutWatch {
  #revision = 0;
  #number = 0;
  #partitions: readonly Partition[] = [];
  #published = 0;
  /** The newest published cluster view. */
  cluster: Cluster | undefined;

  /** The number of distinct layouts published. */
  get published(): number {
    return this.#published;
  }

  /** @throws Error if a layout breaks a rule */
  see(path: string, message: unknown): void {
    if (path !== ClusterServiceService.watchLayout.path || !isUpdate(message)) return;
    const { update } = message;
    if (update?.$case !== "cluster" || update.value.revision <= this.#revision) return;
    const { revision, layout, replicas } = update.value;
    this.#revision = revision;
    this.cluster = update.value;
    if (!layout) return;
    if (layout.number < this.#number) throw new Error(`layout ${layout.number} was published after ${this.#number}`);
    if (layout.number > this.#number) this.#published += 1;
    this.#number = layout.number;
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
  now: Partition,
  before: Partition | undefined,
  replicas: number | undefined,
): string | undefined {
  for (const group of now.joining.length > 0 ? [now.nodes, now.joining] : [now.nodes]) {
    const wanted = replicas ?? Math.max(1, group.length);
    if (new Set(group).size !== wanted) return `nodes ${group.join()} are not ${wanted} different replicas`;
  }
  if (!before) return undefined;
  const isSame = sameSet(now.nodes, before.nodes) && sameSet(now.joining, before.joining);
  if (isSame) return now.layout < before.layout ? `its number falls to ${now.layout}` : undefined;
  return now.layout > before.layout ? undefined : `it changed, and its number ${now.layout} did not grow`;
}

function sameSet(one: readonly number[], other: readonly number[]): boolean {
  return one.length === other.length && one.every((node) => other.includes(node));
}

function isUpdate(message: unknown): message is WatchLayoutResponse {
  return typeof message === "object" && message !== null && "update" in message;
}
