/**
 * Maps a stored file to a path below a local directory. Stored paths are opaque names: `a/../b` and `a//b` are distinct
 * files, but as local paths they would alias other files or escape the directory. Files with such paths are rejected.
 */
import { join } from "node:path";
import { invalidArgument } from "@quorumfs/core";

/** Object stores keep a directory as an empty file whose name ends with a slash. */
export function isDirectoryMarker(relative: string): boolean {
  return relative === "" || relative.endsWith("/");
}

/**
 * @param file.relative the path below the requested directory; empty for the marker of that directory itself
 * @returns a path within `directory`; for a directory marker, it ends with a slash
 * @throws QuorumError `invalid_argument`
 */
export function localPathBelow(directory: string, file: { readonly name: string; readonly relative: string }): string {
  const { name, relative } = file;
  const segment = invalidSegment(relative);
  if (segment === undefined) return join(directory, relative);
  const problem = segment === "" ? "an empty segment" : `a segment ${JSON.stringify(segment)}`;
  throw invalidArgument(
    `${name} cannot be stored below a directory, because its path has ${problem}; ` +
      "get it alone and choose the local name: quorumfs get BUCKET/PATH LOCAL",
  );
}

export function isValidLocalPath(relative: string): boolean {
  return invalidSegment(relative) === undefined;
}

/** The first segment that is invalid or has a special meaning in a local path. */
function invalidSegment(relative: string): string | undefined {
  const segments = relative.split("/");
  if (isDirectoryMarker(relative)) segments.pop();
  return segments.find((segment) => segment === "" || segment === "." || segment === "..");
}

/** @throws QuorumError `invalid_argument` if the marker has content, which a directory cannot hold */
export function checkDirectoryMarker({ name, size }: { readonly name: string; readonly size: number }): void {
  if (size === 0) return;
  throw invalidArgument(
    `${name} cannot be stored as a local file, because its name ends with a slash; ` +
      "get it alone and choose the local name: quorumfs get BUCKET/PATH LOCAL",
  );
}
