import type { SystemPlan } from "../../../src/system/plan/system-plan.js";
import type { SourcePatch } from "../../patched-sources.js";
import { appends, blackouts, exchanges, replacements, rollbacks, uploads, versions } from "./plans.js";

interface SystemMutant {
  /** The rule that is removed. */
  readonly rule: string;
  readonly patches: readonly SourcePatch[];
  readonly plan: (seed: number) => SystemPlan;
  /** The mutant must be caught within this many seeds, starting from 1. */
  readonly seedsMax: number;
  /** One of these seeds that is known to catch it. The search begins there, and wraps around. */
  readonly knownSeed?: number;
}

export const mutants: readonly SystemMutant[] = [
  {
    rule: "a replica answers only once its vote is on disk",
    patches: [
      {
        file: "datanode/src/store/records/vote-batches.ts",
        find: "this.#options.disk.commit(batch.writes).then(",
        replace: "(this.#options.disk.commit(batch.writes).catch(() => undefined), Promise.resolve()).then(",
      },
    ],
    plan: blackouts,
    seedsMax: 20,
  },
  {
    rule: "a node that joins a partition fetches its records before it reports the takeover",
    patches: [
      {
        file: "datanode/src/maintain/rebalance/record-takeover.ts",
        find: "await this.#takeAll(window, signal);",
        replace: "",
      },
    ],
    plan: replacements,
    seedsMax: 100,
    knownSeed: 41,
  },
  {
    rule: "a move ends only when all the new nodes have taken over",
    patches: [
      {
        file: "supernode/src/layout/next-step.ts",
        find: "const behind = assignment.joining.filter((node) => !view.hasSynced(node, partition, assignment.layout));",
        replace: "const behind: readonly NodeId[] = [];",
      },
    ],
    plan: exchanges,
    seedsMax: 5,
  },
  {
    rule: "a node whose disk was rolled back does not vote",
    patches: [
      {
        file: "core/src/register/store-history.ts",
        find: "const { starts, now } = store;",
        replace: "return undefined;",
      },
    ],
    plan: rollbacks,
    seedsMax: 5,
  },
  {
    rule: "chunks that a version replaces are retired",
    patches: [
      {
        file: "core/src/content/retention.ts",
        find: 'if (upload.kind === "kept") return "retire";',
        replace: 'if (upload.kind === "kept") return "leave";',
      },
    ],
    plan: uploads,
    seedsMax: 3,
    knownSeed: 2,
  },
  {
    rule: "an upload that no version references is collected when its lease expires",
    patches: [
      {
        file: "datanode/src/maintain/reconcile/file-tasks.ts",
        find: "await ownerWalks.lapsed(signal);",
        replace: "",
      },
    ],
    plan: uploads,
    seedsMax: 5,
    knownSeed: 2,
  },
  {
    rule: "an append takes effect only if the file has not changed meanwhile",
    patches: [
      {
        file: "client/src/transfer/write/append.ts",
        find: "mayBeRepeated: true, seenVersion: 0, condition }",
        replace: "mayBeRepeated: true, seenVersion: 0, condition: undefined }",
      },
    ],
    plan: appends,
    seedsMax: 5,
  },
  {
    rule: "versions, rule 5: a tombstone with a version block is never collected",
    patches: [
      { file: "core/src/register/collection.ts", find: "if (hasBlock(value))", replace: "if (false)" },
      {
        file: "datanode/src/store/records/record.ts",
        find: "return this.#has(versionedFlag);",
        replace: "return false;",
      },
    ],
    plan: versions,
    seedsMax: 20,
    knownSeed: 3,
  },
  {
    rule: "versions, rule 6: a sweep names the chunks of all versions",
    patches: [
      {
        file: "datanode/src/content/files/history.ts",
        find: "version.size > inlineBytesMax &&",
        replace: "false &&",
      },
    ],
    plan: versions,
    seedsMax: 20,
    knownSeed: 9,
  },
];
