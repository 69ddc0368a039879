/**
 * Deletes an empty bucket (PROTOCOL.md, "Deleting a bucket"). The hard part is to rule out concurrent writes. First the
 * bucket is published as being deleted. Each DataNode then refuses writes to it, and confirms this by its heartbeat.
 * Once enough have, its contents cannot change, so their records can be scanned. On any doubt, the bucket is restored.
 *
 * A bucket with any version or delete marker is not empty, and there is no way to force it. Locked versions rely on
 * that.
 */
import {
  CancelScope,
  type CancelSignal,
  type Clock,
  type Log,
  type NodeId,
  numbersText,
  QuorumError,
  refused,
  type Semaphore,
} from "@quorumfs/core";
import type { Bucket, DeleteBucketRequest } from "@quorumfs/proto";
import type { AccessKeys } from "../access/access-keys.js";
import type { FormerAuditModes } from "../audit/former-modes.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { Member } from "../cluster/member.js";
import type { RequestLog } from "../cluster/request-log.js";
import type { Notice } from "../events/event-log.js";
import type { StateQueries } from "../state/state-queries.js";
import { obstacleToDeletion } from "./absent-nodes.js";

export interface DeletionOptions {
  readonly state: ClusterState;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  readonly requests: RequestLog;
  readonly keys: Pick<AccessKeys, "closeToAnonymous">;
  readonly auditModes: FormerAuditModes;
  readonly queries: StateQueries;
  readonly timeoutMs: number;
  readonly notice: Notice;
  readonly clock: Clock;
  readonly log: Log;
}

/** Rolls back the deletions that a crash interrupted. Call before serving anything. */
export async function recoverDeletions(state: ClusterState): Promise<void> {
  const buckets = state.buckets.filter(({ deleting }) => deleting).map((bucket) => ({ ...bucket, deleting: false }));
  if (buckets.length > 0 && !state.isOutdated) await state.apply({ buckets });
}

export class Deletion {
  readonly #options: DeletionOptions;
  /** The deletions in progress, by bucket name, each with its request id if it has one. */
  readonly #inProgress = new Map<string, string | undefined>();
  readonly #stop = new AbortController();

  constructor(options: DeletionOptions) {
    this.#options = options;
  }

  /**
   * @throws QuorumError `not_found`; `precondition_failed` if it has files; `unavailable`, with the nodes, if it
   *   needs DataNodes that do not take part
   */
  async delete({ name, requestId }: DeleteBucketRequest, by: string): Promise<void> {
    const { requests, notice, log, clock } = this.#options;
    const bucket = await this.#markDeleting(name, requestId);
    if (!bucket) return;
    using deadline = new CancelScope(this.#stop.signal).abortAfter(clock, this.#options.timeoutMs);
    try {
      const unfenced = await this.#awaitDataNodes(bucket, deadline);
      await this.#requireEmpty(bucket, unfenced, deadline);
      await this.#options.auditModes.remember(bucket);
      await this.#options.changes.run(async () => {
        // First, so that no crash leaves the name open for the next bucket.
        await this.#options.keys.closeToAnonymous(name, by);
        await requests.apply({ removedBuckets: [bucket] }, requestId);
      });
      log.info("bucket.deleted", { bucket: name, bucketId: bucket.id });
      notice("bucket.deleted", `bucket ${name} was deleted by ${by}`, { fields: { bucket: name, by } });
    } catch (thrown) {
      log.info("bucket.kept", { bucket: name, bucketId: bucket.id, reason: QuorumError.from(thrown).message });
      await this.#restoreBucket(bucket);
      throw thrown;
    } finally {
      this.#inProgress.delete(name);
    }
  }

  /** Aborts the deletions in progress. */
  close(): void {
    this.#stop.abort();
  }

  /** @returns undefined if this request has already deleted the bucket */
  #markDeleting(name: string, requestId: Uint8Array | undefined): Promise<Bucket | undefined> {
    const { state, changes, requests } = this.#options;
    return changes.run(async () => {
      if (requests.isDone(requestId)) return undefined;
      const bucket = state.requireBucket(name);
      // A retry of the request that is still running must not be refused: that request may yet succeed.
      if (requestId && this.#inProgress.get(name) === requestId.toHex()) {
        throw new QuorumError({ code: "unknown_outcome", message: `bucket ${name} is still being deleted` });
      }
      if (this.#inProgress.has(name)) {
        throw refused(`bucket ${name} is already being deleted`);
      }
      if (bucket.snapshots?.list.length) {
        throw refused(`bucket ${name} is not empty: it has snapshots; see them with: quorumfs snapshot list ${name}`);
      }
      const down = this.#membersNotLost().filter(({ id }) => state.healthOf(id) === "down");
      this.#requireEnough(
        bucket,
        down.map(({ id }) => id),
      );
      const marked = { ...bucket, deleting: true };
      this.#inProgress.set(name, requestId && requestId.toHex());
      try {
        await state.apply({ buckets: [marked] });
      } catch (error) {
        this.#inProgress.delete(name);
        throw error;
      }
      return marked;
    });
  }

  /** Waits for all that are not down. @returns the nodes that may still take writes to the bucket */
  async #awaitDataNodes(bucket: Bucket, signal: CancelSignal): Promise<readonly NodeId[]> {
    const { state } = this.#options;
    const { revision } = state;
    for (;;) {
      const behind = this.#membersNotLost()
        .map(({ id }) => id)
        .filter((id) => state.observations.confirmedRevisionOf(id) < revision);
      const awaited = behind.filter((id) => state.healthOf(id) !== "down");
      if (awaited.length === 0) return behind;
      if (signal.aborted) throw this.#refusal(bucket, awaited, "the deletion was not confirmed in time");
      await state.heartbeatReceived.next(signal);
    }
  }

  async #requireEmpty(bucket: Bucket, unfenced: readonly NodeId[], signal: CancelSignal): Promise<void> {
    const { state, queries } = this.#options;
    const layoutAtStart = state.layout?.number;
    const { unreachable, example } = await queries.firstFile(bucket, signal);
    if (example !== undefined) {
      const advice = bucket.versioning
        ? `purge its versions and delete markers first: quorumfs rm -r ${bucket.name} --all-versions`
        : "delete its files first";
      throw refused(`bucket ${bucket.name} is not empty (it has ${example}, for example); ${advice}`);
    }
    // The scan does not show lost records, nor the older versions and chunks that have outlived them.
    const damaged = this.#membersNotLost().find(({ id }) => state.loadOf(id)?.damage?.lost);
    if (damaged) {
      throw refused(
        `bucket ${bucket.name} may have files whose records DataNode ${damaged.id} has lost; see quorumfs recover report`,
      );
    }
    // During a layout change, a file may have moved from a node that was not scanned yet to one that already was.
    if (state.layout?.number !== layoutAtStart) return this.#requireEmpty(bucket, unfenced, signal);
    this.#requireEnough(
      bucket,
      [...new Set([...unfenced, ...unreachable])].sort((a, b) => a - b),
    );
  }

  #requireEnough(bucket: Bucket, absent: readonly NodeId[]): void {
    const { members, layout, replicas, areTombstonesFull } = this.#options.state;
    const lost = members.filter(({ role }) => role === "lost").map(({ id }) => id);
    const obstacle = obstacleToDeletion({ bucket, layout, replicas, areTombstonesFull, absent, lost });
    if (obstacle) throw this.#refusal(bucket, obstacle.nodes, obstacle.reason);
  }

  /** Gateways pass its message on to S3 clients, so it names no address. */
  #refusal({ name }: Bucket, ids: readonly NodeId[], reason: string): QuorumError {
    const { state } = this.#options;
    const nodes = ids.map((node) => ({ node, reason: state.healthOf(node) === "down" ? "it is down" : "no answer" }));
    const message = `bucket ${name} cannot be deleted without ${numbersText(ids)}: ${reason}`;
    return new QuorumError({ code: "unavailable", message, details: { nodes } });
  }

  /** The members that can still write: all except those declared lost. */
  #membersNotLost(): readonly Member[] {
    return this.#options.state.members.filter(({ role }) => role !== "lost");
  }

  async #restoreBucket(bucket: Bucket): Promise<void> {
    const { state, changes } = this.#options;
    await changes.run(() => state.apply({ buckets: [{ ...bucket, deleting: false }] }));
  }
}
