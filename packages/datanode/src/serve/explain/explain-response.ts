/** Converts the findings about a file into an `ExplainResponse`. */
import { countText, isZeroBallot, type Judgement, type NodeId } from "@quorumfs/core";
import { type ExplainedVersion, type Node, type ReplicaVote, Verdict } from "@quorumfs/proto";
import type { Census, HeldChunks } from "./chunk-census.js";
import type { InspectedFile } from "./replica-inspection.js";

export const verdictToWire = {
  found: Verdict.VERDICT_FOUND,
  absent: Verdict.VERDICT_ABSENT,
  unsettled: Verdict.VERDICT_UNSETTLED,
  no_quorum: Verdict.VERDICT_NO_QUORUM,
} as const;

export function voteOf(options: {
  readonly node: NodeId;
  readonly file: InspectedFile;
  readonly judgement: Judgement;
  readonly census: ReadonlyMap<NodeId, HeldChunks>;
  readonly nodes: ReadonlyMap<number, Node>;
}): ReplicaVote {
  const { node, file, judgement, census, nodes } = options;
  const { copy, failure = "", latencyMs = 0 } = file.inspected.get(node) ?? {};
  const [current, joining] = file.placement.voters.groups;
  const { wanted = 0, held = 0 } = census.get(node) ?? {};
  return {
    node,
    ...addressAndZoneOf(nodes.get(node)),
    copy: copy && { ...copy, chunksWanted: wanted, chunksHeld: held },
    failure,
    latencyUs: Math.round(latencyMs * 1000),
    current: current?.members.includes(node) ?? false,
    joining: joining?.members.includes(node) ?? false,
    counted: judgement.counted.includes(node),
  };
}

export function addressAndZoneOf(node: Node | undefined): { readonly address: string; readonly zone: string } {
  return { address: node?.address ?? "", zone: node?.zone ?? "" };
}

/** The version that a read would find. A delete is reported too, because the next write must have a higher version. */
export function versionOf({ verdict, finding }: Judgement, chunks: number): ExplainedVersion | undefined {
  const { accepted, value } = finding;
  if (verdict === "no_quorum" || isZeroBallot(accepted) || !value) return undefined;
  return {
    version: value.version.counter,
    ballot: accepted,
    size: value.size,
    etag: value.etag,
    modifiedAtMs: value.modifiedAtMs,
    deleted: value.kind === "tombstone",
    chunks,
  };
}

/** @param spareNodes how many nodes the file can lose, counting its record as well as its chunks */
export function censusSentences(census: Census, spareNodes: number | undefined): readonly string[] {
  const { chunks, heldChunks, protection } = census;
  const total = (field: "wanted" | "held" | "shardsWanted") =>
    [...heldChunks.values()].reduce((sum, counts) => sum + counts[field], 0);
  const [wanted, held, shards] = [total("wanted"), total("held"), total("shardsWanted")];
  const kinds = shards === 0 ? "copies" : shards === wanted ? "shards" : "copies and shards";
  const schemes = [...(protection?.schemes ?? [])];
  const schemesText = shards === 0 ? "" : `, stored as ${schemes.join(" and ")}`;
  const heldText = held === wanted ? `all ${wanted}` : `${held} of ${wanted}`;
  const placementSentence = `Its content is in ${countText(chunks, "chunk")}${schemesText}; ${heldText} ${kinds} are where they should be.`;
  if (!protection || spareNodes === undefined) return [placementSentence];
  const { uncodedChunks, sparePieces } = protection;
  return [
    placementSentence,
    ...(uncodedChunks > 0
      ? [`${countText(uncodedChunks, "chunk")} of it ${uncodedChunks === 1 ? "has" : "have"} yet to be coded.`]
      : []),
    ...(shards === 0 && schemes.length > 0 ? [`Some of it is stored as ${schemes.join(" and ")} for now.`] : []),
    spareSentence(sparePieces, spareNodes),
  ];
}

function spareSentence(sparePieces: number, spareNodes: number): string {
  if (sparePieces < 0)
    return "The nodes that answered have too little of at least one chunk, so it cannot be read now.";
  const nodesText =
    spareNodes > 0
      ? `the file stays readable after the loss of any ${countText(spareNodes, "more DataNode")}`
      : "the loss of one more DataNode can make the file unreadable";
  const pieces = sparePieces === 1 ? "shard or copy" : "shards or copies";
  return `Its least protected chunk can lose ${sparePieces} more ${pieces}. Counting its record too, ${nodesText}.`;
}
