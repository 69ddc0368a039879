/** Formats the voting state of a file as readable text. */
import type { BallotInfo, ChunkHolder, Explanation, ReplicaCopy, ReplicaVote } from "@quorumfs/client";
import { formatBytes } from "@quorumfs/core";
import { tableText } from "./table.js";
import { printable, sizeText, timeText } from "./wording.js";

export function explanationText(explanation: Explanation): string {
  const { chunkHolders, reasons, readNeeds, writeNeeds } = explanation;
  return [
    headText(explanation),
    "",
    votesTable(explanation),
    ...(chunkHolders.length === 0 ? [] : ["", chunksTable(chunkHolders)]),
    "",
    "Why:",
    ...reasons.map((reason, index) => `  ${String(index + 1).padStart(2)}. ${printable(reason)}`),
    "",
    `Read:   ${readNeeds}`,
    `Write:  ${writeNeeds}`,
  ].join("\n");
}

function headText(explanation: Explanation): string {
  const { name, replicas, readQuorum, writeQuorum, durability, partition, layout, coordinator, joint } = explanation;
  return [
    `${printable(name)}: ${verdictText(explanation)}`,
    `  N=${replicas} R=${readQuorum} W=${writeQuorum}, ${durability}; partition ${partition} of layout ${layout}${joint ? ", moving" : ""}; asked through DataNode ${coordinator}`,
  ].join("\n");
}

function verdictText({ verdict, version }: Explanation): string {
  const facts =
    version && !version.deleted ? `, ${sizeText(version.size)}, modified ${timeText(version.modifiedAt)}` : "";
  switch (verdict) {
    case "found":
      return `version ${version?.version ?? "?"}${facts}`;
    case "absent":
      return version ? `deleted, with version ${version.version}` : "there is no such file";
    case "unsettled":
      return `${version?.deleted === true ? "a delete, version" : "version"} ${version?.version ?? "?"} may or may not be chosen${facts}`;
    case "no_quorum":
      return "no quorum: the file cannot be read now";
  }
}

function votesTable({ votes, joint, chunkHolders }: Explanation): string {
  const hasChunks = chunkHolders.length > 0;
  return tableText(
    [
      "NODE",
      "ADDRESS",
      "ZONE",
      ...(joint ? ["GROUP"] : []),
      "COUNTED",
      "STATE",
      "VERSION",
      "SIZE",
      "ACCEPTED",
      "PROMISED",
      "COMMITTED",
      "FLOOR",
      ...(hasChunks ? ["CHUNKS"] : []),
      "LATENCY",
    ],
    votes.map((vote) => [
      vote.node,
      vote.address,
      vote.zone || "-",
      ...(joint ? [vote.group] : []),
      vote.counted ? "yes" : "no",
      ...copyCells(vote),
      ...(hasChunks ? [vote.copy ? `${vote.copy.chunksHeld} of ${vote.copy.chunksWanted}` : "-"] : []),
      vote.copy ? latencyText(vote.latencyMs) : "-",
    ]),
  );
}

function copyCells({ copy }: ReplicaVote): readonly string[] {
  if (!copy) return ["no answer", "-", "-", "-", "-", "-", "-"];
  return [
    copy.state.replace("_", " "),
    versionText(copy),
    copy.version === undefined || copy.deleted ? "-" : formatBytes(copy.size),
    ballotText(copy.accepted),
    ballotText(copy.promised),
    ballotText(copy.committed),
    copy.floor === 0 ? "-" : String(copy.floor),
  ];
}

function versionText({ version, deleted }: ReplicaCopy): string {
  if (version === undefined) return "nothing";
  return deleted ? `${version} (delete)` : String(version);
}

function chunksTable(holders: readonly ChunkHolder[]): string {
  const hasShards = holders.some(({ shardsWanted }) => shardsWanted !== undefined);
  return tableText(
    ["NODE", "ADDRESS", "ZONE", ...(hasShards ? ["COPIES", "SHARDS"] : ["CHUNKS"]), "MISSING"],
    holders.map(({ node, address, zone, wanted, held, shardsWanted = 0, shardsHeld = 0, failure }) => {
      const fractionText = (count: number, total: number) =>
        total === 0 ? "-" : `${failure === undefined ? count : "?"} of ${total}`;
      return [
        node,
        address,
        zone || "-",
        fractionText(held - shardsHeld, wanted - shardsWanted),
        ...(hasShards ? [fractionText(shardsHeld, shardsWanted)] : []),
        failure === undefined ? String(wanted - held) : printable(failure),
      ];
    }),
  );
}

/** Formats a ballot from its counter, node and incarnation. */
export function ballotText(ballot: BallotInfo | undefined): string {
  return ballot ? `${ballot.counter}.${ballot.node}.${ballot.incarnation}` : "-";
}

/** A latency of 0 marks the coordinator's own replica. */
function latencyText(latencyMs: number): string {
  return latencyMs === 0 ? "own" : `${latencyMs.toFixed(1)} ms`;
}
