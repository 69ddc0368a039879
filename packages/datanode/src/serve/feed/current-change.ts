/** Log entries are only votes. This resolves them to the file's actual state with a linearizable read. */
import { QuorumError, type Value, revisionOf } from "@quorumfs/core";
import { type ChangeLogEntry, type FileChange, FileInfo } from "@quorumfs/proto";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { Done, FileRequest } from "../../vote/coordinator/operations.js";
import { fileInfo } from "../files/responses.js";

/** Reads a file's value, such that none of the logged votes can still change it. */
export async function settledValue(
  coordinator: Pick<Coordinator, "read" | "settle">,
  file: FileRequest,
  entries: readonly ChangeLogEntry[],
): Promise<Value | undefined> {
  const read = { ...file, withContent: false, withTombstone: true, consistency: "linearizable" } as const;
  const value = await awaitValue((done) => coordinator.read(read, done));
  // The cursor is about to pass a vote that could still become part of a quorum. Settle it now, so that it is either
  // chosen or can never be.
  if (!entries.some((entry) => isUndecided(entry, value))) return value;
  // `orTombstone`: if the file has no value, a tombstone is chosen instead.
  return awaitValue((done) => coordinator.settle({ ...file, orTombstone: true }, done));
}

/** @returns undefined if the file is gone and a later entry will report that */
export function currentChange(
  path: string,
  value: Value | undefined,
  entries: readonly ChangeLogEntry[],
): FileChange | undefined {
  if (value) {
    const change = { file: fileInfo(path, value), deleted: value.kind === "tombstone" };
    const { modifiedAtMs } = value;
    const attributesOnly = entries.every((entry) => entry.attributesOnly && entry.modifiedAtMs === modifiedAtMs);
    return attributesOnly && !change.deleted ? { ...change, attributesOnly } : change;
  }

  // The tombstone has been collected, so only the logs remember the delete.
  const [newest] = entries.filter(({ deleted }) => deleted).sort((a, b) => b.version - a.version);
  return (
    newest && {
      file: FileInfo.fromPartial({ path, version: newest.version, modifiedAtMs: newest.modifiedAtMs }),
      deleted: true,
    }
  );
}

/** Whether the node that logged this vote still holds it, and the read found neither it nor anything newer. */
function isUndecided({ held, deleted, version, historyOnly }: ChangeLogEntry, value: Value | undefined): boolean {
  if (historyOnly && value) return held && version > revisionOf(value);
  return held && (value ? version > value.version.counter : !deleted);
}

function awaitValue(start: (done: Done<{ readonly value: Value | undefined }>) => void): Promise<Value | undefined> {
  return new Promise((resolve, reject) => {
    start((error, result) => {
      if (!error || error.code === "not_found") resolve(result?.value);
      // An identity round changes nothing, so it is safe to try again.
      else if (error.code === "unknown_outcome")
        reject(new QuorumError({ code: "unavailable", message: "too few replicas answered; try again", cause: error }));
      else reject(error);
    });
  });
}
