import { rmdir, stat, unlink } from "node:fs/promises";
import { dirname, join, resolve, sep } from "node:path";
import { refused } from "@quorumfs/core";
import { isMissing, localError } from "@quorumfs/platform";

/**
 * Deletes a file if its size and time are unchanged, then any directories below `root` that this leaves empty.
 *
 * @param path below `root`
 * @throws QuorumError
 */
export async function removeLocal(
  root: string,
  { path, size, modifiedMs }: { readonly path: string; readonly size: number; readonly modifiedMs: number },
): Promise<void> {
  try {
    const stats = await stat(path);
    if (stats.size !== size || stats.mtimeMs !== modifiedMs) {
      throw refused(
        `${path} was changed by another process in the meantime and was not deleted; run the command again`,
      );
    }
    await unlink(path);
  } catch (error) {
    if (isMissing(error)) return;
    throw localError(`cannot delete ${path}`, error);
  }
  const rootPrefix = join(resolve(root), sep);
  for (let directory = dirname(resolve(path)); directory.startsWith(rootPrefix); directory = dirname(directory)) {
    try {
      await rmdir(directory);
    } catch {
      // The directory is not empty.
      return;
    }
  }
}
