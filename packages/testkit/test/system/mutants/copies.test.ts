/** Mutation tests for PROTOCOL.md, "Copies of a store": removing any one rule must fail a scenario. */
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { loadPatched, type SourcePatch } from "../../patched-sources.js";
import type { stories } from "../witness/copy-stories.js";

const copies = "supernode/src/membership/copies.ts";
const membership = "datanode/src/cluster/membership.ts";

/** Each patch replaces an expression. */
const mutants: readonly (SourcePatch & { rule: string; story: keyof typeof stories })[] = [
  {
    rule: "a run that was seen beside the member is a copy",
    story: "a copy that has run beside its original never takes its place",
    file: copies,
    find: "lastBeatAtMs - claimant.firstBeatAtMs >= besideMinMs",
    replace: "false",
  },
  {
    rule: "a store is not judged old while its original may run",
    story: "an old copy does not end its original",
    file: "supernode/src/cluster/joining.ts",
    find: "view.whyTaken(existing, { hasMoved, isOld })",
    replace: "(isOld ? undefined : view.whyTaken(existing, { hasMoved, isOld }))",
  },
  {
    rule: "a member that is connected keeps its place",
    story: "a copy that advertises the address of its original does not pass for a restart",
    file: copies,
    find: "original.isConnected",
    replace: "false",
  },
  {
    rule: "a move waits for silence",
    story: "a copy that starts while its original restarts waits for it",
    file: copies,
    find: "silences.movedMs",
    replace: "0",
  },
  {
    rule: "an old store at another address waits until the member counts as dead",
    story: "an old copy waits for an original that reboots for minutes",
    file: copies,
    find: "silences.restoredMs",
    replace: "silences.movedMs",
  },
  {
    rule: "a node at a new address votes only once it is admitted",
    story: "a copy does not vote while no SuperNode answers",
    file: membership,
    find: "(store.view.nodes.get(self.id)?.address ?? address) !== address",
    replace: "false",
  },
  {
    rule: "a run that was told to wait votes only once it is admitted",
    story: "a copy that was told to wait goes on waiting when the SuperNode fails",
    file: membership,
    find: 'mayBeCopy ||= storeFault === "in_use"',
    replace: '(mayBeCopy = storeFault === "in_use")',
  },
  {
    rule: "a witness ignores a statement from another address",
    story: "a copy that a copy of the SuperNode has admitted does not make its original look old",
    file: "datanode/src/cluster/witness/witnesses.ts",
    find: "statement.address !== undefined",
    replace: "false",
  },
];

let mutant: { stories: typeof stories };

// All mutants share one build, in which a global variable selects the rule to remove.
beforeAll(async () => {
  const patches = mutants.map(({ file, find, replace }, index) => ({
    file,
    find,
    replace: `(globalThis.removedRule === ${index} ? ${replace} : (${find}))`,
  }));
  mutant = await loadPatched("testkit/test/system/witness/copy-stories.ts", patches);
});

afterAll(() => void delete globalThis.removedRule);

test.each(mutants)("a scenario with a copy of a DataNode fails without this rule: $rule", async (row) => {
  globalThis.removedRule = mutants.indexOf(row);
  await expect(mutant.stories[row.story]()).rejects.toThrow(/the original has lost its place|the copy serves/);
});
