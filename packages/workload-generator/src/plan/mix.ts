import type { Draw } from "./seeded-random.js";

/** The kinds of operation, in the order in which reports show them. */
export const operationKinds = [
  "get",
  "put",
  "put if absent",
  "put if version",
  "put if match",
  "delete",
  "stat",
  "list",
  "state",
  "node state",
  "under-replicated",
  "nodes",
] as const;
export type OperationKind = (typeof operationKinds)[number];

export const modes = ["read-heavy", "write-heavy", "balanced", "state-query"] as const;
export type Mode = (typeof modes)[number];

/** Operations with their weights, which need not add up to 1. */
export type Mix = readonly (readonly [kind: OperationKind, share: number])[];

export function readRatioOf(mode: Exclude<Mode, "state-query">): number {
  switch (mode) {
    case "read-heavy":
      return 0.95;
    case "write-heavy":
      return 0.05;
    case "balanced":
      return 0.5;
  }
}

/**
 * Read-only queries: a single file, a page of a listing, a directory's state with the holders of each file, the same
 * for one DataNode, under-replicated files, and the list of nodes.
 */
export const stateQueryMix: Mix = [
  ["stat", 0.4],
  ["list", 0.25],
  ["state", 0.1],
  ["node state", 0.1],
  ["under-replicated", 0.05],
  ["nodes", 0.1],
];

/**
 * Reads and writes. For verification, a tenth of the writes are conditional or deletes, because a weaker protocol gets
 * those wrong first.
 */
export function fileMix(options: { readRatio: number; conditional: boolean }): Mix {
  const { readRatio, conditional } = options;
  const writes = 1 - readRatio;
  if (!conditional) return [...mixEntry("get", readRatio), ...mixEntry("put", writes)];
  return [
    ...mixEntry("get", readRatio),
    ...mixEntry("put", writes * 0.9),
    ...mixEntry("put if absent", writes * 0.02),
    ...mixEntry("put if version", writes * 0.02),
    ...mixEntry("put if match", writes * 0.02),
    ...mixEntry("delete", writes * 0.04),
  ];
}

/** For verifying an S3 store. Its conditional writes are the point, and it has no version numbers. */
export function s3Mix(options: { readRatio: number; conditional: boolean; hasDeletes: boolean }): Mix {
  const { readRatio, conditional, hasDeletes } = options;
  const writes = 1 - readRatio;
  const deletes = hasDeletes ? writes * 0.15 : 0;
  const conditionalWrites = conditional ? writes * 0.5 : 0;
  return [
    ...mixEntry("get", readRatio),
    ...mixEntry("put", writes - deletes - conditionalWrites),
    ...mixEntry("put if absent", conditionalWrites * 0.4),
    ...mixEntry("put if match", conditionalWrites * 0.6),
    ...mixEntry("delete", deletes),
  ];
}

function mixEntry(kind: OperationKind, weight: number): Mix {
  return weight > 0 ? [[kind, weight]] : [];
}

export function chooseKind(mix: Mix, draw: Draw): OperationKind {
  const total = mix.reduce((sum, [, weight]) => sum + weight, 0);
  let remainingWeight = draw() * total;
  for (const [kind, weight] of mix) {
    remainingWeight -= weight;
    if (remainingWeight < 0) return kind;
  }
  // Rounding may leave a small remainder.
  return mix.at(-1)?.[0] ?? "get";
}

/** How reports group operations: whatever changes a file is a write. */
export function isWrite(kind: OperationKind): boolean {
  switch (kind) {
    case "put":
    case "put if absent":
    case "put if version":
    case "put if match":
    case "delete":
      return true;
    case "get":
    case "stat":
    case "list":
    case "state":
    case "node state":
    case "under-replicated":
    case "nodes":
      return false;
  }
}
