import { QuorumError } from "../errors.js";
import type { Condition } from "../register/condition.js";

export interface FailedCondition {
  /** The file's name, as `bucket/path`. */
  readonly file: string;
  readonly condition: Condition;
  /**
   * The version that was found; 0 if the file did not exist. Undefined if an earlier attempt failed the condition: the
   * file may have changed since.
   */
  readonly currentVersion: number | undefined;
}

/** The error for a mutation whose condition was not met. */
export function conditionFailed({ file, condition, currentVersion }: FailedCondition): QuorumError {
  if (currentVersion === undefined) {
    const message = `${file} ${describeEarlierMismatch(condition)} at the first attempt`;
    return new QuorumError({ code: "precondition_failed", message });
  }
  const message = `${file} ${currentVersion === 0 ? "does not exist" : describeMismatch(condition, currentVersion)}`;
  return new QuorumError({ code: "precondition_failed", message, details: { currentVersion } });
}

function describeMismatch(condition: Condition, version: number): string {
  switch (condition.kind) {
    case "absent":
      return `already exists (version ${version})`;
    case "version":
      return `is at version ${version}, not ${condition.counter}`;
    case "etag":
      return `has a different etag (version ${version})`;
    case "none":
    case "exists":
      return `has changed (version ${version})`;
  }
}

function describeEarlierMismatch(condition: Condition): string {
  switch (condition.kind) {
    case "absent":
      return "already existed";
    case "version":
      return `was not at version ${condition.counter}`;
    case "etag":
      return "had a different etag";
    case "none":
    case "exists":
      return "did not exist";
  }
}
