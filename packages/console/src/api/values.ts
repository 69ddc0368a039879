/** The API's enumerations as values, for validating requests. */
import type { Distribution, Durability, NodeRole, OperationKind, Severity, WorkloadMode } from "./index.js";

export const operationKinds = ["get", "stat", "put", "delete", "list"] as const satisfies readonly OperationKind[];
export const severities = ["info", "warning", "error"] as const satisfies readonly Severity[];
export const nodeRoles = ["active", "draining", "leaving", "lost"] as const satisfies readonly NodeRole[];
export const durabilities = ["fsync", "memory"] as const satisfies readonly Durability[];
export const workloadModes = [
  "read-heavy",
  "write-heavy",
  "balanced",
  "state-query",
] as const satisfies readonly WorkloadMode[];
export const distributions = ["uniform", "zipfian", "hotspot"] as const satisfies readonly Distribution[];
