/** The digest comparison, by which two replicas find the sub-ranges of their shared partitions in which they differ. */
import { Buffer } from "node:buffer";
import {
  type CancelSignal,
  type Channel,
  differingSubRanges,
  type SubRangeSet,
  subRangeDigestsBytes,
} from "@quorumfs/core";
import { type CompareDigestsRequest, type CompareDigestsResponse, SyncServiceService } from "@quorumfs/proto";
import { malformed } from "../../vote/replica/wire-check.js";
import type { Digests } from "./digests.js";
import type { PartitionGate } from "./partition-gate.js";

/** A partition and the layout number that both sides must agree on. */
export interface ComparedPartition {
  readonly partition: number;
  readonly layout: number;
}

/** The sub-ranges in which another replica differs from this node. */
export interface DigestDifference extends ComparedPartition {
  readonly subRanges: SubRangeSet;
  /** Digests of all sub-ranges, on both sides. */
  readonly ours: Uint8Array;
  readonly theirs: Uint8Array;
}

export type ComparisonSource = Pick<Digests, "isReady" | "digestOf" | "subRangesOf">;

/** Limits the response to 2 MiB if all partitions differ. */
const partitionsMax = 1024;

// A comparison takes a few milliseconds, and transfers up to 2 MiB.
const timeoutMs = 10_000;

const noDigests = new Uint8Array(0);

/**
 * Compares another node's digests with the local ones.
 *
 * @throws QuorumError `invalid_argument`; what {@link PartitionGate.check} throws
 */
export async function answerComparison(
  { partitions }: CompareDigestsRequest,
  { digests, gate }: { readonly digests: ComparisonSource; readonly gate: PartitionGate },
): Promise<CompareDigestsResponse> {
  if (partitions.length > partitionsMax)
    throw malformed(`it has ${partitions.length} partitions; the limit is ${partitionsMax}`);
  const requested = partitions.map(({ partition, digest }) => {
    if (!partition) throw malformed("a digest has no partition");
    return { partition, digest };
  });
  await gate.enter(requested.map(({ partition }) => partition));
  if (!digests.isReady) return { partitions: [], notReady: true };
  return {
    notReady: false,
    partitions: requested.flatMap(({ partition, digest: theirs }) => {
      const digest = digests.digestOf(partition.partition);
      if (!digest || Buffer.compare(digest, theirs) === 0) return [];
      const subRanges = digests.subRangesOf(partition.partition);
      return subRanges ? [{ partition, digest, subRanges }] : [];
    }),
  };
}

/**
 * Compares partitions with another node, which must be a replica of all of them. Writes in flight usually show up as
 * differences.
 *
 * @returns undefined if either node has not computed its digests yet
 * @throws QuorumError what {@link PartitionGate.check} throws on the other node; `unavailable`; `invalid_argument`: the
 * response is malformed
 */
export async function compareDigests(options: {
  readonly channel: Channel;
  readonly partitions: readonly ComparedPartition[];
  readonly digests: ComparisonSource;
  readonly signal: CancelSignal;
}): Promise<readonly DigestDifference[] | undefined> {
  const { channel, partitions, digests, signal } = options;
  if (!digests.isReady) return undefined;
  const request = {
    partitions: partitions.map(({ partition, layout }) => ({
      partition: { partition, layout },
      digest: digests.digestOf(partition) ?? noDigests,
      subRanges: noDigests,
    })),
  };
  const callOptions = { timeoutMs, signal };
  const response = await channel.unary(SyncServiceService.compareDigests, request, callOptions);
  return response.notReady ? undefined : differencesIn(response, digests);
}

function differencesIn(response: CompareDigestsResponse, digests: ComparisonSource): readonly DigestDifference[] {
  return response.partitions.flatMap(({ partition: version, subRanges: theirs }) => {
    if (!version) throw malformed("a digest has no partition");
    if (theirs.length !== subRangeDigestsBytes) throw malformed(`the digests have ${theirs.length} bytes`);
    const { partition, layout } = version;
    const ours = digests.subRangesOf(partition);
    if (!ours) return [];
    const subRanges = differingSubRanges(ours, theirs);
    return subRanges.isEmpty ? [] : [{ partition, layout, subRanges, ours, theirs }];
  });
}
