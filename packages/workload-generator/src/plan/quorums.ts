import { checkQuorum, invalidArgument, type QuorumSettings } from "@quorumfs/core";

/** The pairs of R and W to compare. `all` stands for each pair that just overlaps. */
export type QuorumChoices = "all" | readonly { readonly read: number; readonly write: number }[];

/** @throws QuorumError `invalid_argument` */
export function parseQuorumChoices(text: string): QuorumChoices {
  if (text === "all") return text;
  return [...new Set(text.split(",").map((pair) => pair.trim()))].map((pair) => {
    const [, read, write] = /^([1-9]\d*)\/([1-9]\d*)$/.exec(pair) ?? [];
    if (read === undefined) throw invalidArgument(`--compare takes all, or pairs of R/W like 1/3,2/2; got "${pair}"`);
    return { read: Number(read), write: Number(write) };
  });
}

/** @throws QuorumError `invalid_argument` if a pair does not suit this N */
export function quorumsOf(choices: QuorumChoices, replicas: number): readonly QuorumSettings[] {
  if (choices !== "all") return choices.map((pair) => checkQuorum({ replicas, ...pair }));
  return Array.from({ length: replicas }, (_, index) => ({ replicas, read: index + 1, write: replicas - index }));
}
