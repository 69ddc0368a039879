/**
 * Does what snapshots leave to do: it has absent DataNodes settle their votes, deletes expired temporary snapshots, and
 * frees the space of deleted ones. All that is noted in the bucket until it is done, so the next leader goes on with it.
 */
import { type CancelSignal, expiryTimeMs, isReadOnlyHere, nodeId, pause, QuorumError, Semaphore } from "@quorumfs/core";
import { type Bucket, type ReviewPreservedResponse, SnapshotServiceService } from "@quorumfs/proto";
import { isUnfinished, SnapshotList, type SnapshotListOptions } from "./snapshot-list.js";
import type { Snapshots, SnapshotsOptions } from "./snapshots.js";
import { expiryOf } from "./temporary.js";

/** Enough for a node to scan 100 million records. */
const settleTimeoutMs = 3_600_000;
const pageTimeoutMs = 120_000;
const retryAfterMs = 2000;
/** A lost record waits for the operator, and its disk should be spared meanwhile. */
const retryAfterLossMs = 60_000;
/** Lets the writes of the last epoch end, and joins deletions that follow each other into one pass. */
const releaseAfterMs = 1000;
/** A pass also lists all older versions, and a schedule starts one after another. */
const betweenPagesMs = 100;
const expireEveryMs = 60_000;

export class SnapshotUpkeep {
  readonly #options: SnapshotsOptions & { readonly snapshots: Snapshots };
  readonly #running = new Set<string>();
  readonly #settles = new Semaphore({ unitsMax: 8 });
  readonly #releases = new Semaphore({ unitsMax: 2 });

  constructor(options: SnapshotsOptions & { readonly snapshots: Snapshots }) {
    this.#options = options;
  }

  /** Runs until the leader stops. */
  async run(): Promise<void> {
    const { state, stopping } = this.#options;
    while (!stopping.aborted) {
      if (state.isConfirmed) for (const bucket of state.buckets) this.#startDue(bucket);
      await (state.isConfirmed ? state.changed : state.heartbeatReceived).next(stopping);
    }
  }

  #startDue(bucket: Bucket | undefined): void {
    const { state, snapshots, stopping } = this.#options;
    if (!bucket?.snapshots || bucket.deleting || stopping.aborted) return;
    const list = new SnapshotList(this.#options, bucket);
    if (bucket.snapshots.list.some((one) => isUnfinished(one, bucket)))
      this.#start(bucket, "tidy", () => snapshots.tidy(bucket.name));
    if (bucket.snapshots.releasingSince > 0) this.#start(bucket, "release", () => this.#release(list));
    if (!isReadOnlyHere(bucket) && bucket.snapshots.list.some(({ takenBy }) => takenBy !== undefined))
      this.#start(bucket, "expire", () => this.#expire(list, bucket.name));
    for (const node of new Set(bucket.snapshots.list.flatMap(({ ready, absent }) => (ready ? absent : [])))) {
      const member = state.member(nodeId(node));
      if (!member || (member.role !== "lost" && state.healthOf(member.id) === "up"))
        this.#start(bucket, `settle ${node}`, () => this.#settles.run(() => this.#readmit(list, node)));
    }
  }

  #start({ id, name }: Bucket, task: string, work: () => Promise<void>): void {
    const { state, clock, stopping, log } = this.#options;
    const key = `${id} ${task}`;
    if (this.#running.has(key)) return;
    this.#running.add(key);
    void work()
      .catch((thrown: unknown) => {
        const { code, message: reason } = QuorumError.from(thrown);
        log.info("snapshot.upkeep-failed", { bucket: name, task, reason });
        return pause(clock, code === "corrupt" ? retryAfterLossMs : retryAfterMs, stopping);
      })
      .then(() => {
        this.#running.delete(key);
        this.#startDue(state.bucket(name));
      });
  }

  async #expire(list: SnapshotList, bucket: string): Promise<void> {
    const { snapshots, clock, stopping } = this.#options;
    const expired = () => list.current.list.filter((one) => expiryOf(one) < expiryTimeMs(clock));
    for (const { name } of expired())
      await snapshots.delete({ bucket, name }, "its expiry", () => expired().some((one) => one.name === name));
    await pause(clock, expireEveryMs, stopping);
  }

  /** What the node proves holds only for the snapshots that were ready when it began. */
  async #readmit(list: SnapshotList, node: number): Promise<void> {
    const { state } = this.#options;
    const settled = new Set(list.current.list.flatMap(({ ready, epoch }) => (ready ? epoch : [])));
    const member = state.member(nodeId(node));
    if (member) await list.settleVotesOf(member.id, { layout: state.layout?.number ?? 0, timeoutMs: settleTimeoutMs });
    await list.change((before) => ({
      ...before,
      list: before.list.map((one) =>
        settled.has(one.epoch) ? { ...one, absent: one.absent.filter((other) => other !== node) } : one,
      ),
    }));
  }

  async #release(list: SnapshotList): Promise<void> {
    const { clock, stopping: signal } = this.#options;
    await pause(clock, releaseAfterMs, signal);
    const released = await this.#releases.run(async () => {
      const { releasingSince } = list.current;
      await reviewPreserved(this.#options, list, { releases: true, signal });
      return releasingSince;
    });
    await list.change((before) => (before.releasingSince === released ? { ...before, releasingSince: 0 } : before));
  }
}

interface Review {
  readonly releases: boolean;
  /** Limits the review to a part: from a position, until the page that ends after a time. */
  readonly part?: { readonly after: string; readonly untilMs: number } | undefined;
  readonly signal: CancelSignal;
}

/** Has the DataNodes go through all that is preserved in a bucket. @returns the space that each snapshot holds */
export async function reviewPreserved(
  { state, dataNodes, clock }: SnapshotListOptions,
  list: SnapshotList,
  { releases, part, signal }: Review,
): Promise<Pick<ReviewPreservedResponse, "space" | "nextAfter">> {
  const space = new Map(list.current.list.map(({ name }) => [name, { heldBytes: 0, exclusiveBytes: 0 }]));
  const pageAfter = async (after: string): Promise<ReviewPreservedResponse> => {
    const request = { ...list.position, after, releases };
    let failure: unknown = new QuorumError({ code: "unavailable", message: "no DataNode is up" });
    for (const node of list.voters.filter((voter) => state.healthOf(voter) === "up")) {
      try {
        return await dataNodes.call(node, SnapshotServiceService.reviewPreserved, request, {
          timeoutMs: pageTimeoutMs,
          signal,
        });
      } catch (thrown) {
        failure = thrown;
      }
    }
    throw failure;
  };
  let after = part?.after ?? "";
  let firstError: QuorumError | undefined;
  do {
    if (releases && after !== "") await pause(clock, betweenPagesMs, signal);
    const page = await pageAfter(after);
    // One file must not hold up the rest.
    const { failure: message, failureIsLoss } = page;
    if (message) firstError ??= new QuorumError({ code: failureIsLoss ? "corrupt" : "unavailable", message });
    for (const [name, sum] of space) {
      sum.heldBytes += page.space.get(name)?.heldBytes ?? 0;
      sum.exclusiveBytes += page.space.get(name)?.exclusiveBytes ?? 0;
    }
    after = page.nextAfter;
  } while (after !== "" && clock.nowMs() < (part?.untilMs ?? Infinity));
  if (firstError) throw firstError;
  return { space, nextAfter: after };
}
