/**
 * Frees the uploads that are over although no KEEP has said so here (PROTOCOL.md, "When an upload ends" and
 * "Aborting an upload"). Whatever fails, the upload keeps its lease, and so is found again.
 *
 * An abort cannot delete chunks that a coordinator has counted, and neither can that coordinator's refusal: another
 * attempt under the same id may have counted them too, and may succeed much later. A mark in the file would stop that
 * attempt only until the mark leaves the ring. So the holder asks all coordinators whether there is such an attempt.
 */
import {
  type Clock,
  findMark,
  isOwnUpload,
  isRefusal,
  type Log,
  type NodeId,
  QuorumError,
  type UploadEnd,
  withEarlier,
} from "@quorumfs/core";
import type { ListRunningPutsResponse } from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { VersionHistory } from "../../content/files/history.js";
import type { OwnerWalks } from "../../content/files/owner-walks.js";
import type { PiecePeers } from "../../content/pieces/piece-peers.js";
import type { Jobs } from "../../jobs/jobs.js";
import { type FileOwner, uploadName } from "../../store/chunks/chunk-key.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { LeasedUpload } from "../../store/chunks/chunk.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import { byFile } from "../reconcile/grouping.js";

/** Aborts are collected for this long, since each pass asks all nodes. */
const gatherMs = 500;
const abortsPerQuestion = 1024;
const retryLongestMs = 10_000;

/** Far longer than a KEEP takes, and far shorter than a tombstone stays. */
const markSearchEveryMs = 15_000;
/** Five minutes. Searches, unlike clocks, do not run on while the node is paused or down. */
const shortLeaseSearches = 20;
/** A few MiB. Any further uploads wait until some of these have ended. */
const watchedUploadsMax = 65_536;
const readTimeoutMs = 10_000;

export interface EndedUploadsOptions {
  readonly chunks: Pick<ChunkStore, "abortUpload" | "endShortLease" | "owners" | "onAbortDeferred" | "release">;
  readonly ownerWalks: Pick<OwnerWalks, "settle">;
  readonly history: Pick<VersionHistory, "read">;
  readonly replica: Pick<LocalReplica, "earlierMarks">;
  readonly pieces: Pick<PiecePeers, "listRunningPuts">;
  /** The same call, to this node. */
  readonly listRunningPuts: (holder: NodeId) => ListRunningPutsResponse;
  readonly isLocal: (node: NodeId) => boolean;
  readonly store: Pick<ClusterStore, "view">;
  readonly jobs: Jobs;
  readonly clock: Clock;
  readonly log: Log;
}

type AbortedUpload = UploadEnd & { readonly owner: FileOwner };

interface WatchedUpload extends Pick<LeasedUpload, "bytes" | "signOfLife"> {
  /** How many searches for marks it has outlasted at its present size, and how many since its last sign of life. */
  readonly age: number;
  readonly silence: number;
}

export class EndedUploads {
  readonly #options: EndedUploadsOptions;
  #watched = new Map<string, WatchedUpload>();

  constructor(options: EndedUploadsOptions) {
    this.#options = options;
  }

  schedule(): void {
    const { jobs, chunks } = this.#options;
    const job = jobs.get("owner-checks");
    const aborts = job.worker({
      name: "aborted-uploads",
      retryLongestMs,
      work: (signal) => this.#finishAborts(signal),
    });
    chunks.onAbortDeferred(() => aborts.wakeWithin(gatherMs));
    const search = async (signal: AbortSignal): Promise<boolean> => {
      await this.#searchMarks(signal);
      // A late count of its chunks revives an aborted upload.
      if (this.#watched.size > 0 && aborts.state === "done") aborts.wake();
      marks.wakeWithin(markSearchEveryMs);
      return true;
    };
    const marks = job.worker({ name: "closed-uploads", work: search });
  }

  /** @returns whether there was nothing to do. Only the next pass shows whether the chunks are retired. */
  async #finishAborts(signal: AbortSignal): Promise<boolean> {
    const aborted: AbortedUpload[] = [];
    for await (const { owner, upload, abortId, isRetired } of this.#options.chunks.owners.leasedUploads()) {
      if (abortId === undefined || isRetired) continue;
      if (aborted.length === abortsPerQuestion) await this.#retireUnlessRunning(aborted.splice(0), signal);
      aborted.push({ kind: "aborted", owner, upload, abortId });
    }
    if (aborted.length > 0) await this.#retireUnlessRunning(aborted, signal);
    return aborted.length === 0;
  }

  async #retireUnlessRunning(aborted: readonly AbortedUpload[], signal: AbortSignal): Promise<void> {
    const running = await this.#runningUploads(signal);
    if (!running) return this.#options.jobs.get("owner-checks").fail("aborted uploads wait until all DataNodes answer");
    const idle = aborted.filter(({ upload }) => !running.has(uploadName(upload)));
    for (const { owner, items } of byFile(idle, (upload) => upload.owner)) {
      if (signal.aborted) return;
      await this.#options.ownerWalks
        .settle(owner, signal, items)
        .catch((thrown: unknown) => this.#onFailed(owner, thrown));
    }
  }

  /** @returns the uploads whose put some node is running; undefined unless all nodes have said so */
  async #runningUploads(signal: AbortSignal): Promise<ReadonlySet<string> | undefined> {
    const { store, pieces, listRunningPuts, isLocal } = this.#options;
    const { nodes, revision } = store.view;
    const ask = async (node: NodeId) => (isLocal(node) ? listRunningPuts(node) : pieces.listRunningPuts(node, signal));
    // Asking would only void the receipts of other uploads.
    if ([...nodes.values()].some(({ state }) => state === "down")) return undefined;
    const running = new Set<string>();
    for (const answer of await Promise.allSettled([...nodes.keys()].map(ask))) {
      if (answer.status === "rejected") return undefined;
      // Under an older layout, the node could count the copies that these have replaced.
      if (answer.value.revision < revision) return undefined;
      for (const upload of answer.value.uploads) running.add(uploadName(upload));
    }
    return running;
  }

  /**
   * Finds the uploads whose KEEP was lost, or came before their chunk. Most others are open, so the pauses double. Also
   * ends the short leases that are no longer renewed.
   */
  async #searchMarks(signal: AbortSignal): Promise<void> {
    const { chunks, jobs } = this.#options;
    const watched = new Map<string, WatchedUpload>();
    for await (const leased of chunks.owners.leasedUploads()) {
      if (signal.aborted || watched.size === watchedUploadsMax) break;
      if (leased.isRetired) continue;
      const name = uploadName(leased.upload);
      const { owner, upload, signOfLife } = leased;
      const last = this.#watched.get(name);
      const age = last && last.bytes === leased.bytes ? last.age + 1 : 0;
      const silence = last && signOfLife !== undefined && signOfLife === last.signOfLife ? last.silence + 1 : 0;
      watched.set(name, { bytes: leased.bytes, age, silence, signOfLife });
      if (silence >= shortLeaseSearches) await chunks.endShortLease(owner, upload);
      if (!Number.isInteger(Math.log2(age))) continue;
      await jobs.get("owner-checks").spend(0, signal);
      await this.#closeIfMarked(leased, signal).catch((thrown: unknown) => this.#onFailed(owner, thrown));
    }
    this.#watched = watched;
  }

  async #closeIfMarked({ owner, upload }: LeasedUpload, signal: AbortSignal): Promise<void> {
    const { store, chunks, history, replica, ownerWalks, clock } = this.#options;
    const bucket = store.view.buckets.get(owner.bucket);
    // A chunk can arrive just after its bucket's deletion.
    if (!bucket) return store.view.isDeleted(owner.bucket) ? chunks.release(owner) : undefined;
    const file = { bucket, path: owner.path, deadlineMs: clock.nowMs() + readTimeoutMs };
    const head = await history.read(file, { withContent: false, signal });
    if (!head) return;
    const { marks } = withEarlier(head.value.ring, replica.earlierMarks(bucket.id, owner.path));
    const mark = findMark({ ring: marks }, upload);
    if (mark && !isRefusal(mark)) await ownerWalks.settle(owner, signal, [{ kind: "closed", upload }]);
    else if (marks.some((one) => !isRefusal(one) && isOwnUpload({ upload, requestId: one.requestId }))) {
      // The mark may be that of another attempt, while this one can still be voted on. An abort is safe even then.
      await ownerWalks.settle(owner, signal, []);
      await chunks.abortUpload(owner, upload);
    }
  }

  #onFailed({ bucket, path }: FileOwner, thrown: unknown): void {
    const { code, message: reason } = QuorumError.from(thrown);
    this.#options.log.debug("owner.check-failed", { bucket, path, code, reason });
  }
}
