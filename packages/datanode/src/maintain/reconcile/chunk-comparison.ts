/**
 * Finds the chunks in which this node differs from another holder, by the digests of `kept-digests.ts`. A difference
 * does not say who is right, so it only becomes a task: of the chunk if this node lacks it, and of a check otherwise.
 */
import {
  type Channel,
  type Clock,
  differingSubRanges,
  type NodeId,
  type Route,
  shardGroups,
  subRangeCount,
  subRangeDigestsBytes,
  unaryRoute,
} from "@quorumfs/core";
import {
  type CompareChunksRequest,
  type CompareChunksResponse,
  type ListKeptChunksRequest,
  type ListKeptChunksResponse,
  SyncServiceService,
} from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { PartitionVersion } from "../../cluster/local-partitions.js";
import type { Jobs } from "../../jobs/jobs.js";
import { type ChunkKey, chunkKeyBytes } from "../../store/chunks/chunk-key.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import { chunkKeyFromWire } from "../../store/chunks/chunk-wire.js";
import type { OwedFiles } from "../../store/chunks/tasks/owed-files.js";
import { digestBytes, groupOf } from "../../store/chunks/kept-digests.js";
import { votingCaller } from "../../vote/replica/caller.js";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";
import { malformed } from "../../vote/replica/wire-check.js";
import type { DigestDifference } from "../resync/compare-digests.js";
import { SeenDifferences } from "../resync/seen-differences.js";
import { byFile } from "./grouping.js";

/** Limits an answer to 2 MiB if all groups differ. */
const groupsMax = 1024;

/** An answer ends after the sub-range that brings it to this many chunks: about 100 KiB with typical paths. */
const listedChunksMax = 1024;
const listedSubRangesMax = 256;

const timeoutMs = 10_000;

export interface ChunkComparisonOptions {
  readonly context: ReplicaContext;
  readonly store: ClusterStore;
  readonly chunks: ChunkStore;
  readonly isLocal: (node: NodeId) => boolean;
  readonly clock: Clock;
  readonly jobs: Jobs;
  readonly owedFiles: Pick<OwedFiles, "owe">;
  /** Whether the digests match the store. */
  readonly isReady: () => boolean;
}

/** What earlier comparisons with one peer have shown. */
export class ComparedChunks {
  readonly seen = new SeenDifferences();
  /** The first comparison does not wait to see a difference twice. */
  isFirst = true;
  isPeerBehind = false;
}

interface Peer {
  readonly node: NodeId;
  readonly channel: Channel;
  /** The partitions of which both nodes are replicas. */
  readonly partitions: readonly PartitionVersion[];
  readonly compared: ComparedChunks;
}

export class ChunkComparison {
  readonly routes: readonly Route[];
  readonly #options: ChunkComparisonOptions;

  constructor(options: ChunkComparisonOptions) {
    this.#options = options;
    this.routes = [
      unaryRoute(SyncServiceService.compareChunks, async (request, call) => {
        votingCaller(call, options.context);
        return this.#answerComparison(request);
      }),
      unaryRoute(SyncServiceService.listKeptChunks, async (request, call) => {
        votingCaller(call, options.context);
        return this.#list(request);
      }),
    ];
  }

  /**
   * Resolves when each difference that was seen twice is a durable task.
   *
   * @returns `unconfirmed` if a difference is new, and may be a write in flight
   * @throws QuorumError `unavailable`; `invalid_argument`: an answer is malformed
   */
  async compare(peer: Peer, signal: AbortSignal): Promise<"compared" | "unconfirmed" | "not-ready"> {
    const { compared } = peer;
    if (!this.#options.isReady()) return "not-ready";
    const answer = await this.#differencesFrom(peer, signal);
    if (answer === "not-ready") return answer;
    // What only this node has was left to the peer until now.
    if (compared.isPeerBehind && !answer.isBehind) compared.seen.forget();
    compared.isPeerBehind = answer.isBehind;
    const { confirmed, pending } = compared.seen.confirm(answer.differences, { skipConfirmation: compared.isFirst });
    await this.#owe(peer, confirmed, signal);
    compared.seen.markFruitless(confirmed);
    compared.isFirst = false;
    return pending ? "unconfirmed" : "compared";
  }

  #answerComparison({ layout, groups, digests }: CompareChunksRequest): CompareChunksResponse {
    const { store, chunks, isReady } = this.#options;
    if (groups.length > groupsMax || digests.length !== groups.length * digestBytes)
      throw malformed(`it has ${groups.length} groups and ${digests.length} bytes of digests`);
    if (!isReady() || layout !== store.view.layoutNumber) return { differing: [], notReady: true, behind: false };
    const differing = groups
      .filter(
        (group, at) =>
          !chunks.digests.digestOf(group).equals(digests.subarray(at * digestBytes, (at + 1) * digestBytes)),
      )
      .map((group) => ({ group, subRanges: chunks.digests.subRangesOf(group) }));
    return { differing, notReady: false, behind: chunks.owed.count("owed") > listedChunksMax };
  }

  #list({ subRanges }: ListKeptChunksRequest): ListKeptChunksResponse {
    if (subRanges.length > listedSubRangesMax || subRanges.some(({ subRange }) => subRange >= subRangeCount))
      throw malformed("it names too many sub-ranges, or one that does not exist");
    const lists: ListKeptChunksResponse["lists"] = [];
    let count = 0;
    for (const { group, subRange } of subRanges) {
      const chunks = [...this.#options.chunks.digests.chunksIn(group, subRange)];
      lists.push({ chunks });
      count += chunks.length;
      if (count >= listedChunksMax) break;
    }
    return { lists };
  }

  async #differencesFrom(peer: Peer, signal: AbortSignal) {
    const { store, chunks } = this.#options;
    const layout = store.view.layoutNumber;
    const remainingGroups = this.#groupsSharedWith(peer);
    const differences: DigestDifference[] = [];
    let isBehind = false;
    while (remainingGroups.length > 0) {
      const groups = remainingGroups.splice(0, groupsMax);
      const request = { layout, groups, digests: Buffer.concat(groups.map((group) => chunks.digests.digestOf(group))) };
      const response = await peer.channel.unary(SyncServiceService.compareChunks, request, { timeoutMs, signal });
      if (response.notReady) return "not-ready";
      isBehind = response.behind;
      for (const { group, subRanges: theirs } of response.differing) {
        if (theirs.length !== subRangeDigestsBytes) throw malformed(`the digests have ${theirs.length} bytes`);
        const ours = chunks.digests.subRangesOf(group);
        differences.push({ partition: group, layout, subRanges: differingSubRanges(ours, theirs), ours, theirs });
      }
    }
    return { differences, isBehind };
  }

  #groupsSharedWith({ node, partitions }: Peer): number[] {
    const { store, isLocal } = this.#options;
    const groupsOfShards = store.view.shardTables.flatMap((table) =>
      shardGroups(table).flatMap((holders, partition) =>
        holders.includes(node) && holders.some(isLocal) ? [groupOf(table.scheme, partition)] : [],
      ),
    );
    return [...partitions.map(({ partition }) => groupOf(undefined, partition)), ...groupsOfShards];
  }

  async #owe(
    { channel, compared }: Peer,
    differences: readonly DigestDifference[],
    signal: AbortSignal,
  ): Promise<void> {
    const { chunks, owedFiles } = this.#options;
    const all = differences.flatMap(({ partition: group, subRanges }) =>
      [...subRanges].map((subRange) => ({ group, subRange })),
    );
    for (let done = 0; done < all.length;) {
      const subRanges = all.slice(done, done + listedSubRangesMax);
      const { lists } = await channel.unary(SyncServiceService.listKeptChunks, { subRanges }, { timeoutMs, signal });
      if (lists.length === 0) throw malformed("it lists no sub-range");
      const onlyTheirs: ChunkKey[] = [];
      const onlyOurs: ChunkKey[] = [];
      for (const [at, { group, subRange }] of subRanges.slice(0, lists.length).entries()) {
        const ours = chunks.digests.chunksIn(group, subRange);
        const theirs = lists[at]?.chunks.map(chunkKeyFromWire) ?? [];
        onlyTheirs.push(...without(theirs, ours));
        // A peer that is far behind reads these files anyway.
        if (!compared.isPeerBehind) onlyOurs.push(...without(ours, theirs));
      }
      const owners = byFile(onlyOurs, ({ owner }) => owner).map(({ owner }) => owner);
      await Promise.all([chunks.owed.owe(onlyTheirs, "missing"), owedFiles.owe(owners, "check")]);
      done += lists.length;
      await this.#options.jobs.get("chunks").yieldToClients(signal);
    }
  }
}

function without(chunks: readonly ChunkKey[], others: readonly ChunkKey[]): readonly ChunkKey[] {
  const nameOf = (chunk: ChunkKey) => chunkKeyBytes(chunk).toString("latin1");
  const otherNames = new Set(others.map(nameOf));
  return chunks.filter((chunk) => !otherNames.has(nameOf(chunk)));
}
