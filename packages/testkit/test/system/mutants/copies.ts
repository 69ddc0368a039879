/** Mutation tests for PROTOCOL.md, "Copies of a store": removing any one rule must fail a scenario. */
import type { Mutant } from "./mutant.js";

const copies = "supernode/src/membership/copies.ts";
const membership = "datanode/src/cluster/membership.ts";
const failure = /the original has lost its place|the copy serves/;

export const mutants: readonly Mutant[] = [
  {
    rule: "a run that was seen beside the member is a copy",
    story: "a copy that has run beside its original never takes its place",
    file: copies,
    find: "lastBeatAtMs - claimant.firstBeatAtMs >= besideMinMs",
    replace: "false",
    failure,
  },
  {
    rule: "a store is not judged old while its original may run",
    story: "an old copy does not end its original",
    file: "supernode/src/cluster/joining.ts",
    find: "view.whyTaken(existing, { hasMoved, isOld })",
    replace: "(isOld ? undefined : view.whyTaken(existing, { hasMoved, isOld }))",
    failure,
  },
  {
    rule: "a member that is connected keeps its place",
    story: "a copy that advertises the address of its original does not pass for a restart",
    file: copies,
    find: "original.isConnected",
    replace: "false",
    failure,
  },
  {
    rule: "a move waits for silence",
    story: "a copy that starts while its original restarts waits for it",
    file: copies,
    find: "silences.movedMs",
    replace: "0",
    failure,
  },
  {
    rule: "an old store at another address waits until the member counts as dead",
    story: "an old copy waits for an original that reboots for minutes",
    file: copies,
    find: "silences.restoredMs",
    replace: "silences.movedMs",
    failure,
  },
  {
    rule: "a node at a new address votes only once it is admitted",
    story: "a copy does not vote while no SuperNode answers",
    file: membership,
    find: "(store.view.nodes.get(self.id)?.address ?? address) !== address",
    replace: "false",
    failure,
  },
  {
    rule: "a run that was told to wait votes only once it is admitted",
    story: "a copy that was told to wait goes on waiting when the SuperNode fails",
    file: membership,
    find: 'mayBeCopy ||= storeFault === "in_use"',
    replace: '(mayBeCopy = storeFault === "in_use")',
    failure,
  },
  {
    rule: "a witness ignores a statement from another address",
    story: "a copy that a copy of the SuperNode has admitted does not make its original look old",
    file: "datanode/src/cluster/witness/witnesses.ts",
    find: "statement.address !== undefined",
    replace: "false",
    failure,
  },
];
