import { type Explanation as SdkExplanation, type Json, toJson } from "@quorumfs/client";
import type { Explanation, ReplicaVoteView } from "../api/index.js";

/** The SDK's explanation, with flags for whether each voter is a current or a future replica. */
export function explanationView(explanation: SdkExplanation): Explanation {
  const { votes, ...rest } = toJson(explanation);
  return { ...rest, votes: votes.map(voteView) };
}

/** While a file moves, a replica's `group` can also be `both`. Version 0 means that the replica has none. */
function voteView({ group, copy, ...vote }: Json<SdkExplanation["votes"][number]>): ReplicaVoteView {
  return {
    ...vote,
    copy: copy && { ...copy, version: copy.version ?? 0 },
    current: group !== "joining",
    joining: group !== "current",
  };
}
