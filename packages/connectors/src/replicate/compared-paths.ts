import { comparePaths } from "@quorumfs/core";
import type { Sides } from "./reconcile.js";

export interface ComparedPath {
  readonly path: string;
  /** True only if the listings alone prove that source and target are equal. */
  readonly isEqual: boolean;
  /** Whether the target's listing has the path. */
  readonly isListed: boolean;
}

/**
 * Merges both sides' listings. If the target does not list in byte order, a path may appear twice, but none is missed.
 */
export async function* comparedPaths({ source, target, deletes }: Sides, after: string): AsyncGenerator<ComparedPath> {
  const files = source.list(after);
  const copies = target.list(after)[Symbol.asyncIterator]();
  try {
    let [file, copy] = await Promise.all([nextOf(files), nextOf(copies)]);
    while (file ?? copy) {
      if (copy && (!file || comparePaths(copy.path, file.path) < 0)) {
        if (deletes) yield { path: copy.path, isEqual: false, isListed: true };
        copy = await nextOf(copies);
      } else if (file) {
        const matchingCopy = copy?.path === file.path ? copy : undefined;
        const isListed = matchingCopy !== undefined;
        yield { path: file.path, isEqual: isListed && target.isCopyOf(matchingCopy, file), isListed };
        [file, copy] = await Promise.all([nextOf(files), matchingCopy ? nextOf(copies) : copy]);
      }
    }
  } finally {
    await Promise.all([files.return(undefined), copies.return?.()]);
  }
}

async function nextOf<T>(listing: AsyncIterator<T>): Promise<T | undefined> {
  const next = await listing.next();
  return next.done ? undefined : next.value;
}
