/** Mutation tests for PROTOCOL.md, "Sharing saves time, not room": removing any one rule must fail a story. */
import { failedAssertion, fromRows } from "./mutant.js";

const chunks = "datanode/src/store/chunks";
const [space, writer] = [`${chunks}/disk-space.ts`, `${chunks}/chunk-writer.ts`];
const budget = "core/src/content/move-budget.ts";
const delivery = "datanode/src/maintain/reconcile/piece-delivery.ts";

export const mutants = [
  ...fromRows(failedAssertion, [
    ["every name counts in full", "whatever was accepted", space, "(space) - this.copiesBytes", "(space)"],
    ["reports count so too", "copies are refused", "datanode/src/serve/admission/load-meter.ts", "+ extraBytes", ""],
    ["the other nodes of a volume count", "share a volume", space, "() * this.#options.nodesOnVolume()", "()"],
    [
      "the leader says how many they are",
      "started separately",
      "supernode/src/membership/heartbeats.ts",
      " || nodesOnVolume !== nodesBeside(node)",
      "",
    ],
    ["retired names lend their room", "on a disk that is 80", space, "Math.min(this.copiesBytes,", "Math.min(0,"],
    [
      "owed content needs only its size",
      "the last chunks",
      space,
      "#fitsVolume(bytes - this.#marginBytes, 0)",
      "#fitsChunk(0)",
    ],
    [
      "a start compares links with files",
      "without its links",
      "datanode/src/datanode.ts",
      "void chunks.checkLinks();",
      "",
    ],
    ["a repair needs room", "the repair of", writer, 'demandOf(chunk, "repair")', "undefined"],
    ["it may take the room for copies", "the repair of", space, "#marginBytes - this.copiesBytes", "#marginBytes"],
    ["but needs none if it frees as much", "has its own bytes", writer, "await this.#ownsBytes(row)", "false"],
    ["a full disk keeps no damaged file", "has its own bytes", writer, "diskSpace.isFull ?", "false ?"],
    ["only coding that frees space borrows", "needs more space", delivery, "sizeOf(surplus) > sizeOf(target)", "true"],
  ]),
  ...fromRows({ code: "resource_exhausted" }, [
    [
      "a deleted name frees its room",
      "on a disk that is 80",
      `${chunks}/shared-chunks.ts`,
      "addSharedBytes(-size)",
      "addSharedBytes(0)",
    ],
    ["moves take turns", "on a disk that is 80", budget, "bytes <= inlineBytesMax", "true"],
  ]),
  ...fromRows({ code: "permission_denied" }, [
    ["a refused move runs alone", "of its quota", budget, "acquire(movesMax)", "acquire(1)"],
    [
      "a claim does not call a bucket full",
      "for a moment",
      "supernode/src/buckets/quotas.ts",
      "await measureOne(bucket, options).catch(noop)",
      "await applyQuota(bucket, options)",
    ],
  ]),
];
