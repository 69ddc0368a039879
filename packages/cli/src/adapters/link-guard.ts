import { dirname, join } from "node:path";
import { invalidArgument } from "@quorumfs/core";
import { isMissing, localError, quickFs } from "@quorumfs/platform";

/** Stops writes below a directory from escaping it through a symbolic link. */
export class LinkGuard {
  readonly #root: string;
  #lastCheckedDirectory: string | undefined;

  constructor(root: string) {
    this.#root = root;
  }

  /** @throws QuorumError if a directory on the way to the file is a symbolic link */
  async check(relative: string): Promise<void> {
    const directory = dirname(relative);
    // The root itself may be a link, since the user named it.
    if (directory === "." || directory === this.#lastCheckedDirectory) return;
    let path = this.#root;
    for (const segment of directory.split("/")) {
      path = join(path, segment);
      if (!(await this.#existsWithoutLink(path))) return;
    }
    this.#lastCheckedDirectory = directory;
  }

  /** Whether the path exists. @throws QuorumError if it is a symbolic link */
  async #existsWithoutLink(path: string): Promise<boolean> {
    try {
      const stats = await quickFs.lstat(path);
      if (!stats.isSymbolicLink()) return true;
    } catch (error) {
      if (isMissing(error)) return false;
      throw localError(`cannot access ${path}`, error);
    }
    throw invalidArgument(`${path} is a symbolic link; to write through it, add --links follow`);
  }
}
