import {
  type Clock,
  isAllowedInCluster,
  type Log,
  parseAccessRule,
  QuorumError,
  type Random,
  type Sharer,
} from "@quorumfs/core";
import { Connection, type ConnectionOptions } from "./connection.js";
import { NodeTrends } from "./health/node-trends.js";
import { Hub } from "./live/hub.js";
import { Upstream } from "./live/upstream.js";
import { WorkloadArchive } from "./workload/workload-archive.js";
import { type WorkloadSlot, WorkloadRunner } from "./workload/workload-runner.js";

export interface ViewerOptions extends ConnectionOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly workloadSlot: WorkloadSlot;
  /** Called when the cluster no longer accepts the login. */
  readonly onRefused?: () => void;
}

/**
 * The console's state for one login at one address, with its own connection. So the cluster itself enforces what each login sees, and
 * nothing that was fetched for one login reaches another.
 */
export class Viewer {
  readonly connection: Connection;
  /** Streams the cluster's live state to the open pages of this login. */
  readonly hub: Hub;
  readonly trends = new NodeTrends();
  readonly workload: WorkloadRunner;
  /** Follows the cluster and feeds the hub, while any page is open. */
  readonly #upstream: Upstream;

  constructor(options: ViewerOptions) {
    const { endpoints, clock, random, log, workloadSlot, onRefused = () => undefined } = options;
    this.connection = new Connection(options);
    this.hub = new Hub({
      clock,
      onWatched: () => {
        this.#upstream.start();
        void this.workload.refresh();
      },
      onUnwatched: () => void this.#upstream.stop(),
    });
    this.#upstream = new Upstream({
      connection: this.connection,
      hub: this.hub,
      trends: this.trends,
      clock,
      log,
      onRefused,
    });
    this.workload = new WorkloadRunner({
      connection: this.connection,
      endpoints,
      slot: workloadSlot,
      archive: new WorkloadArchive(this.connection, log),
      clock,
      random,
      log,
      onChange: (view) => this.hub.publish("workload", view),
    });
    this.hub.publish("workload", this.workload.view);
  }

  /**
   * Asks the cluster whose login this is.
   *
   * @returns the error if the cluster refuses it
   * @throws QuorumError `unavailable` if the cluster does not answer
   */
  async identify(): Promise<Sharer | QuorumError> {
    using _held = this.connection.acquire();
    try {
      // Every login may request the status, whatever its rights.
      const { name = "", parent = name, allow = [] } = (await (await this.connection.client()).status()).key ?? {};
      const isOperator = isAllowedInCluster(allow.map(parseAccessRule), "operate");
      return { user: `user/${parent}`, isOperator: () => isOperator };
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      if (error.code === "permission_denied") return error;
      throw error;
    }
  }

  /** Ends the streams at once, and any running workload shortly after. Idempotent. */
  async close(): Promise<void> {
    this.hub.close();
    await Promise.all([this.workload.close(), this.#upstream.stop()]);
    await this.connection.close();
  }
}
