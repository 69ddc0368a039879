/** Mutation tests for PROTOCOL.md, "Sharing saves time, not room": removing any one rule must fail a story. */
import { failedAssertion, fromRows } from "./mutant.js";

const chunks = "datanode/src/store/chunks";
const [space, writer] = [`${chunks}/disk-space.ts`, `${chunks}/chunk-writer.ts`];
const delivery = "datanode/src/maintain/reconcile/piece-delivery.ts";

export const mutants = [
  ...fromRows(failedAssertion, [
    ["every name counts in full", "whatever was accepted", space, "(space) - this.copiesBytes", "(space)"],
    ["reports count so too", "copies are refused", "datanode/src/serve/admission/load-meter.ts", "+ extraBytes", ""],
    ["the other nodes of a volume count", "share a volume", space, "() * this.#options.nodesOnVolume", "()"],
    ["owed content needs only its size", "the last chunks", space, "#fitsVolume(bytes, 0)", "#fitsChunk(0)"],
    [
      "a start compares links with files",
      "without its links",
      "datanode/src/datanode.ts",
      "void chunks.checkLinks();",
      "",
    ],
    ["a repair needs room", "the repair of", writer, 'demandOf(chunk, "repair")', "undefined"],
    ["it may take the room for copies", "the repair of", space, "bytes - this.copiesBytes", "bytes"],
    ["but needs none if it frees as much", "has its own bytes", writer, "await this.#ownsBytes(row)", "false"],
    ["a full disk keeps no damaged file", "has its own bytes", writer, "diskSpace.isFull ?", "false ?"],
    ["only coding that frees space borrows", "needs more space", delivery, "sizeOf(surplus) > sizeOf(target)", "true"],
  ]),
  ...fromRows({ code: "resource_exhausted" }, [
    [
      "a deleted name frees its room",
      "is moved",
      `${chunks}/shared-chunks.ts`,
      "addSharedBytes(-size)",
      "addSharedBytes(0)",
    ],
    ["moves take turns", "is moved", "core/src/content/move-budget.ts", "bytes <= inlineBytesMax", "true"],
  ]),
];
