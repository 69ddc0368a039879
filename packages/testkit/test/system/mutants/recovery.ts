/**
 * Mutation tests for PROTOCOL.md, "Recovery": removing any one rule must fail a scenario. Rule 9 is tested in
 * `replication.ts`.
 */
import type { Mutant } from "./mutant.js";

const versionsStory =
  "older versions outlive their head, and chunks outlive their record until the recovery is finished";
const singleCopyStory = "a write survives even if only one survivor has it";
const loneMachineStory = "one of three machines continues alone, and the cluster grows to three again";

export const mutants: readonly Mutant[] = [
  {
    rule: "1: every node that is not lost takes part",
    story: "a recovery needs every node that is not lost, and a partition without a quorum",
    file: "supernode/src/recovery/recovery-plan.ts",
    find: "silent.length === 0",
    replace: "true",
    failure: /does not answer/,
  },
  {
    rule: "1: a node that waits is not declared lost",
    story: "a node that waits after a shutdown in turn cannot be given up, and serves once it is trusted",
    file: "supernode/src/membership/silent-nodes.ts",
    find: "if (wait) throw",
    replace: "if (false) throw",
    failure: /Missing expected rejection/,
  },
  {
    rule: "2: a quorum of survivors is all of them",
    story: singleCopyStory,
    file: "core/src/layout/layout.ts",
    find: "{ members: nodes, read: nodes.length, write: nodes.length }",
    replace: "voterGroup(nodes, first)",
    failure: /older version/,
  },
  {
    rule: "3: a partition without survivors starts empty on one node",
    story: versionsStory,
    file: "datanode/src/cluster/local-partitions.ts",
    find: 'this.#written.get(partition)?.state !== "held"',
    replace: "false",
    failure: /deleting old copies/,
  },
  {
    rule: "4: survivors run a takeover even if their group stays the same",
    story: singleCopyStory,
    file: "supernode/src/layout/next-step.ts",
    find: "survivors === true",
    replace: "false",
    failure: /not a read quorum again/,
  },
  {
    rule: "5: new counters are higher than any lost one",
    story: loneMachineStory,
    file: "supernode/src/recovery/recovery-plan.ts",
    find: "(before?.counterBase ?? 0) + counterStride",
    replace: "2",
    failure: /given out twice/,
  },
  {
    rule: "6: a lost node keeps its store",
    story: "a lost node that comes back stops, and keeps its store",
    file: "datanode/src/cluster/refusals.ts",
    find: "isOurs && wasGivenUp(cluster.layout, member.nodeId)",
    replace: "false",
    failure: /still runs|recovered without/,
  },
  {
    rule: "6: a lost node does not follow the new layout",
    story: "a lost node that was only cut off does not delete its files when it hears of the recovery",
    file: "datanode/src/cluster/cluster-store.ts",
    find: "wasGivenUp(cluster.layout, this.#self?.member?.nodeId)",
    replace: "false",
    failure: /has deleted/,
  },
  {
    rule: "6: survivors tell lost nodes to stop",
    story: "lost nodes that come back with their own SuperNode stop",
    file: "datanode/src/cluster/peers.ts",
    find: "onGivenUp?.()",
    replace: "undefined",
    failure: /still runs/,
  },
  {
    rule: "6: a lost node remembers that it was told to stop",
    story: "lost nodes that come back with their own SuperNode stop",
    file: "datanode/src/cluster/cluster.ts",
    find: 'rememberFault(disk, "given_up")',
    replace: "Promise.resolve()",
    failure: /still runs/,
  },
  {
    rule: "7: the newest entry replaces a head that is older",
    story: versionsStory,
    file: "datanode/src/maintain/recovery/reinstate.ts",
    find: "revision <= head.revision",
    replace: "true",
    failure: /surviving version/,
  },
  {
    rule: "8: chunks without a record stay until the recovery is finished",
    story: versionsStory,
    file: "datanode/src/content/files/owner-walks.ts",
    find: "this.#options.store.view.isAnyVersionAtRisk(bucket, path)",
    replace: "false",
    failure: /were collected/,
  },
];
