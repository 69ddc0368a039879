import type { Operation, OperationCondition } from "../../src/index.js";

/**
 * The simplest correct checker: tries every order of every subset of unknown mutations, then checks whether versions
 * can be assigned to the states in that order. Only for a handful of operations on one file.
 */
export function isLinearizableByBruteForce(operations: readonly Operation[]): boolean {
  const meaningful = operations.filter(
    ({ kind, outcome }) => outcome.kind !== "failed" && !(kind === "read" && outcome.kind === "unknown"),
  );
  return canExtend([], meaningful);
}

function canExtend(order: readonly Operation[], remaining: readonly Operation[]): boolean {
  if (remaining.every(({ outcome }) => outcome.kind === "unknown") && isValidOrder(order)) return true;
  return remaining.some((operation) => {
    const tooEarly = remaining.some(
      (other) => other !== operation && other.outcome.kind !== "unknown" && other.endedAt < operation.startedAt,
    );
    return (
      !tooEarly &&
      canExtend(
        [...order, operation],
        remaining.filter((other) => other !== operation),
      )
    );
  });
}

/** The register's state between two successive mutations. */
interface Stage {
  readonly value: string | undefined;
  /** The versions observed for this stage; more than one is a contradiction. */
  readonly observedVersions: Set<number>;
  readonly excludedVersions: Set<number>;
}

function isValidOrder(order: readonly Operation[]): boolean {
  let stage: Stage = { value: undefined, observedVersions: new Set([0]), excludedVersions: new Set() };
  const stages = [stage];
  for (const operation of order) {
    const { outcome } = operation;
    if (outcome.kind === "found") {
      if (stage.value !== outcome.value) return false;
      if (outcome.version !== undefined) stage.observedVersions.add(outcome.version);
    } else if (outcome.kind === "absent") {
      if (stage.value !== undefined) return false;
    } else if (operation.kind !== "read") {
      const needsFile = operation.kind === "delete" && !operation.missingOk;
      const condition = operation.condition ?? (needsFile ? { kind: "exists" } : { kind: "none" });
      if (outcome.kind === "condition_failed") {
        if (!refuses(stage, condition, outcome.currentVersion)) return false;
      } else {
        if (!allows(stage, condition)) return false;
        if (operation.kind === "delete" && stage.value === undefined) {
          if (outcome.kind === "done" && outcome.version !== undefined) return false;
          continue;
        }
        stage = {
          value: operation.kind === "write" ? operation.value : undefined,
          observedVersions: new Set(),
          excludedVersions: new Set(),
        };
        if (outcome.kind === "done" && outcome.version !== undefined) stage.observedVersions.add(outcome.version);
        stages.push(stage);
      }
    }
  }
  return canBeNumbered(stages);
}

type Condition = OperationCondition | { readonly kind: "exists" } | { readonly kind: "none" };

function allows(stage: Stage, condition: Condition): boolean {
  switch (condition.kind) {
    case "none":
      return true;
    case "exists":
      return stage.value !== undefined;
    case "absent":
      return stage.value === undefined;
    case "value":
      return stage.value === condition.value;
    case "version":
      stage.observedVersions.add(condition.version);
      return stage.value !== undefined;
  }
}

function refuses(stage: Stage, condition: Condition, currentVersion: number | undefined): boolean {
  if (currentVersion === 0 && stage.value !== undefined) return false;
  if (currentVersion !== undefined && currentVersion !== 0) {
    if (stage.value === undefined) return false;
    stage.observedVersions.add(currentVersion);
  }
  if (condition.kind === "version") {
    if (stage.value !== undefined) stage.excludedVersions.add(condition.version);
    return true;
  }
  return !allows(stage, condition);
}

function canBeNumbered(stages: readonly Stage[]): boolean {
  let previous = -1;
  for (const { observedVersions, excludedVersions } of stages) {
    if (observedVersions.size > 1) return false;
    let version = previous + 1;
    for (const observedVersion of observedVersions) {
      if (observedVersion < version) return false;
      version = observedVersion;
    }
    if (observedVersions.size === 1 && excludedVersions.has(version)) return false;
    while (excludedVersions.has(version)) version += 1;
    previous = version;
  }
  return true;
}
