import { assignmentAt, invalidArgument, refused, unavailable } from "@quorumfs/core";
import type { PartitionVersion } from "@quorumfs/proto";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";

/** Ensures that this node answers for a partition only to callers with the same layout of it. */
export class PartitionGate {
  readonly #context: ReplicaContext;

  constructor(context: ReplicaContext) {
    this.#context = context;
  }

  /**
   * Resolves when this node has the caller's layouts, fetching newer ones if necessary.
   *
   * @throws QuorumError as {@link check}
   */
  async enter(versions: readonly PartitionVersion[]): Promise<void> {
    await this.#context.newerLayout(() => !versions.some((version) => this.#isNewerThanLocal(version)));
    this.check(versions);
  }

  /**
   * @throws QuorumError `unavailable`: this node does not know the caller's layout of a partition yet, or does not hold
   *   the partition; `precondition_failed`: the caller's is out of date; `invalid_argument`: no such partition
   */
  check(versions: readonly PartitionVersion[]): void {
    const context = this.#context;
    for (const version of versions) {
      const { partition, layout } = version;
      const localLayout = this.#layoutOf(partition);
      if (this.#isNewerThanLocal(version)) {
        throw unavailable(`this DataNode still follows layout ${localLayout} of partition ${partition}, not ${layout}`);
      }
      if (layout < localLayout) {
        throw refused(
          `partition ${partition} is now at layout ${localLayout}, not ${layout}; get the newer layout and ask again`,
        );
      }
      if (!context.holds(partition))
        throw unavailable(`DataNode ${context.self ?? 0} does not hold partition ${partition}`);
    }
  }

  #isNewerThanLocal({ partition, layout }: PartitionVersion): boolean {
    return layout > this.#layoutOf(partition);
  }

  #layoutOf(partition: number): number {
    const layout = this.#context.layout();
    if (!layout) return 0;
    const assignment = assignmentAt(layout, partition);
    if (assignment) return assignment.layout;
    throw invalidArgument(`there is no partition ${partition}`);
  }
}
