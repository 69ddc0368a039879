import {
  blockOf,
  conditionFailed,
  conditionHolds,
  type Electorate,
  type ErrorDetails,
  type FailedCondition,
  ignore,
  isDeleteMarker,
  type KeyGuard,
  keyGuardError,
  type MutationOutcome,
  type NodeId,
  QuorumError,
  quorumShortfall,
  type ReadingOutcome,
  type VersionBlock,
  versionIdText,
} from "@quorumfs/core";

// The retry delay suggested after contention. Competing writers have usually finished by then.
const contendedRetryAfterMs = 20;
// Freeing space takes seconds at best, and free space is checked about this often.
const noRoomRetryAfterMs = 1000;

type FailedOutcome =
  | Exclude<ReadingOutcome, { kind: "found" }>
  | Exclude<MutationOutcome, { kind: "applied" } | { kind: "condition_failed" }>;

/** The client's error for a failed operation. */
export function errorOfOutcome(outcome: FailedOutcome, file: string): QuorumError {
  switch (outcome.kind) {
    case "not_found":
      return isDeleteMarker(outcome.tombstone)
        ? deleteMarkerError(file, blockOf(outcome.tombstone))
        : fileNotFound(file);
    case "quorum_unavailable":
      return quorumUnavailable(outcome);
    case "contended":
      return failure("unavailable", `other writers kept changing ${file} at the same time; try again`, {
        retryAfterMs: contendedRetryAfterMs,
      });
    case "stale_layout":
      return failure(
        outcome.mayHaveRun ? "unknown_outcome" : "unavailable",
        `the replicas follow layout ${outcome.layout}, which this DataNode does not know yet; try again`,
      );
    case "outdated":
      return failure(
        outcome.mayHaveRun ? "unknown_outcome" : "unavailable",
        `this DataNode had not heard yet that the bucket of ${file} is versioned, or has a new snapshot; try again`,
      );
    case "unproven":
      return failure(
        "unavailable",
        `${file} has changed too often to tell whether an earlier attempt took effect; retry with seen version ${outcome.version}`,
        { currentVersion: outcome.version },
      );
    case "unknown":
      return failure(
        "unknown_outcome",
        `the change to ${file} may or may not have taken effect: ${outcome.reason}; ` +
          "retry with the same request id to find out",
        outcome.contended ? { retryAfterMs: contendedRetryAfterMs } : {},
      );
  }
}

function quorumUnavailable(outcome: Extract<FailedOutcome, { kind: "quorum_unavailable" }>): QuorumError {
  const { quorum, needed, got, isAtMost, nodes } = outcome;
  const nodeReasons = nodes.map(({ node, reason }) => `node ${node}: ${reason}`).join("; ");
  const need = `needed ${needed} ${needed === 1 ? "answer" : "answers"}`;
  // At its deadline, an operation may have a quorum of answers but still be waiting for a later round.
  const summary =
    got < needed
      ? `${quorum ? `no ${quorum} quorum: ` : ""}${need}, got ${isAtMost ? "at most " : ""}${got}`
      : `${need} and got ${got}, but could not finish in time`;
  return failure("quorum_unavailable", `${summary}${nodeReasons === "" ? "" : ` (${nodeReasons})`}`, {
    needed,
    got,
    nodes,
  });
}

/** The error for a mutation whose condition failed. */
export function conditionError({
  intent,
  ...failedCondition
}: FailedCondition & { readonly intent: "put" | "delete" }): QuorumError {
  const { condition, file, currentVersion } = failedCondition;
  if (intent === "delete" && (currentVersion === 0 || condition.kind === "exists")) return fileNotFound(file);
  return conditionFailed(failedCondition);
}

/** The error for a mutation that its vote has refused, for its condition or its key guard. */
export function refusedVoteError(
  request: Omit<Parameters<typeof conditionError>[0], "currentVersion"> & { readonly keyGuard?: KeyGuard | undefined },
  { current, before }: Extract<MutationOutcome, { kind: "condition_failed" }>,
): QuorumError {
  const { intent, condition, file, keyGuard } = request;
  // An earlier attempt failed the condition. The file may have changed since, so report no version.
  if (before) return conditionError({ intent, condition, file, currentVersion: undefined });
  const guardError = conditionHolds(condition, current) ? keyGuardError(file, keyGuard, current) : undefined;
  // 0 means that the file does not exist.
  const currentVersion = current?.kind === "live" ? current.version.counter : 0;
  return guardError ?? conditionError({ intent, condition, file, currentVersion });
}

/** The error for a put when too few of the file's replicas have room. */
export function noRoomError(voters: Electorate, isFull: (node: NodeId) => boolean): QuorumError {
  const nodes = voters.members.filter(isFull).map((node) => ({ node, reason: "its disk is nearly full" }));
  const { needed, got } = quorumShortfall(voters, "write", (node) => !isFull(node));
  return failure(
    "resource_exhausted",
    `needed ${needed} replicas with free space, but only ${got} have any: the disks of DataNodes ${nodes.map(({ node }) => node).join(", ")} ` +
      "are nearly full; delete files or add disk space",
    { needed, got, nodes, retryAfterMs: noRoomRetryAfterMs },
  );
}

export function deleteMarkerError(file: string, marker: VersionBlock): QuorumError {
  const deleteMarker = versionIdText(marker);
  return failure("not_found", `${file} was deleted: version ${deleteMarker} is a delete marker`, { deleteMarker });
}

/** The error for a file whose only replica has lost its record or its content. */
export function lostFileError(file: string): QuorumError {
  // The path of an older version goes on after a NUL.
  const [name, version] = file.split("\0");
  const subject = version === undefined ? name : `an older version of ${name}`;
  return failure(
    "corrupt",
    `damage has destroyed what the only copy knew of ${subject}, which may have existed; ` +
      "write it again without a condition, delete it, or see quorumfs recover report",
  );
}

export function fileNotFound(file: string): QuorumError {
  return failure("not_found", `${file} does not exist`);
}

function failure(code: QuorumError["code"], message: string, details: ErrorDetails = {}): QuorumError {
  return new QuorumError({ code, message, details });
}

/** @returns undefined if the read meets a record that its only replica has lost. That replica reports it. */
export function unlessLost<Result>(read: Promise<Result>): Promise<Result | undefined> {
  return read.catch(ignore("corrupt"));
}
