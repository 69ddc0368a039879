/** Mutation tests for rule 7 of protocol/layout.md, "Layout change". */
import { withHarms } from "./mutant.js";

const nextStep = "supernode/src/layout/next-step.ts";
const offline = /has a quorum, but fails/;

export const mutants = withHarms([
  ["a move that costs a quorum is called off", "both new", nextStep, "costsQuorum(view, assignment) ||", "", offline],
  ["a stop waits for no node that is down", "is stopped", nextStep, "view.stopping || waits", "waits", /has stopped/],
  [
    "a new leader needs no word from machines that are only joining",
    "leading SuperNode",
    "supernode/src/cluster/cluster-state.ts",
    "established.has(id)",
    "true",
    offline,
  ],
]);
