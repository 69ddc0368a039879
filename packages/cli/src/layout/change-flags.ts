import { invalidArgument } from "@quorumfs/core";
import type { NodeChange, NodeInfo } from "@quorumfs/client";
import type { Settings } from "@quorumfs/service/settings";
import type { InferredOptionTypes } from "yargs";
import { replacementChanges, roleChanges } from "./node-names.js";

/** The flags that describe a layout change. */
export const changeFlags = {
  drain: {
    type: "number",
    array: true,
    describe: "Move all files off this DataNode, but keep it in the cluster; repeatable, like the flags below",
    requiresArg: true,
  },
  activate: {
    type: "number",
    array: true,
    describe: "Give this drained DataNode its share again",
    requiresArg: true,
  },
  remove: {
    type: "number",
    array: true,
    describe: "Move all files off this DataNode, and remove it from the cluster",
    requiresArg: true,
  },
  lost: {
    type: "number",
    array: true,
    describe: "Remove this DataNode, whose process and disk will never come back",
    requiresArg: true,
  },
  replace: {
    type: "string",
    array: true,
    describe: "OLD:NEW: move everything from DataNode or machine OLD to NEW, and remove OLD from the cluster",
    requiresArg: true,
  },
  replicas: {
    type: "number",
    describe: "Change N, the number of copies of every file; the plan shows each bucket's new R and W",
    requiresArg: true,
  },
} satisfies Settings;

/** @throws QuorumError `invalid_argument` */
export function changesOf(
  values: InferredOptionTypes<typeof changeFlags>,
  nodes: readonly NodeInfo[],
): readonly NodeChange[] {
  const { drain = [], activate = [], remove = [], replace = [] } = values;
  const lost = roleChanges(values.lost ?? [], "lost", nodes);
  const replacements = replace.flatMap((text) => {
    const [, old = "", replacement = ""] = /^([^:]+):([^:]+)$/.exec(text) ?? [];
    if (old === "") {
      throw invalidArgument(`--replace must be OLD:NEW, two DataNodes or machines; got ${JSON.stringify(text)}`);
    }
    return replacementChanges({ old, replacement, role: "leaving" }, nodes);
  });
  return requireDistinctNodes([
    ...roleChanges(drain, "draining", nodes),
    ...roleChanges(activate, "active", nodes),
    ...roleChanges(remove, "leaving", nodes),
    // A node can be both lost and replaced: --lost gives its role, and --replace its successor.
    ...lost.filter((change) => !replacements.some(({ node }) => node === change.node)),
    ...replacements.map((change) => ({ ...change, ...lost.find(({ node }) => node === change.node) })),
  ]);
}

function requireDistinctNodes(changes: readonly NodeChange[]): readonly NodeChange[] {
  const seen = new Set<number>();
  for (const { node } of changes) {
    if (seen.has(node)) throw invalidArgument(`node ${node} is named more than once`);
    seen.add(node);
  }
  return changes;
}
