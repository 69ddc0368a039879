/**
 * The chunks of a version are deleted a few minutes after it is overwritten. To a reader of the old version, this looks
 * like damage, because no replica has them. Only checking the file's current version can tell the two apart.
 */
import { QuorumError } from "@quorumfs/core";
import type { FileCalls } from "../files/file-calls.js";
import type { FileInfo } from "../model/file.js";
import type { ReadOptions } from "../options.js";

/**
 * @param file the version that could not be read
 * @returns `unavailable` if `error` reports damage but the file was overwritten or deleted since; otherwise `error`
 */
export async function overwrittenOr(
  calls: Pick<FileCalls, "stat">,
  file: Pick<FileInfo, "name" | "version" | "versionId">,
  failedRead: { readonly error: QuorumError; readonly timeoutMs: number },
): Promise<QuorumError> {
  const { error, timeoutMs } = failedRead;
  if (error.code !== "corrupt") return error;
  const currentVersion = await currentVersionOf(calls, file.name, { timeoutMs, versionId: file.versionId });
  // A version with an id of its own keeps its chunks until it is purged.
  const isKept = currentVersion !== 0 && file.versionId !== undefined && file.versionId !== "null";
  if (currentVersion === undefined || currentVersion === file.version || isKept) return error;
  const message = `${file.name} was ${currentVersion === 0 ? "deleted" : "overwritten"} while it was being read, and its old content is gone; read it again`;
  return new QuorumError({ code: "unavailable", message, details: error.details, cause: error });
}

/** @returns 0 if there is no such file; undefined if that cannot be found out */
async function currentVersionOf(
  calls: Pick<FileCalls, "stat">,
  name: string,
  options: ReadOptions,
): Promise<number | undefined> {
  try {
    return (await calls.stat(name, options)).file.version;
  } catch (thrown) {
    return QuorumError.from(thrown).code === "not_found" ? 0 : undefined;
  }
}
