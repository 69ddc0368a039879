import { type Disk, QuorumError } from "@quorumfs/core";

/**
 * Wraps a disk and reports its first failed commit. After that the disk's contents are unknown and no commit can
 * succeed, so the process must exit.
 */
export function watchedDisk(disk: Disk, onFailure: (error: QuorumError) => void): Disk {
  let failed = false;
  let watched: Promise<void> | undefined;
  const fail = (thrown: unknown): void => {
    // Any other error is the caller's mistake, not a disk failure.
    if (failed || !(thrown instanceof QuorumError)) return;
    failed = true;
    const { message } = thrown;
    onFailure(new QuorumError({ code: "internal", message, cause: thrown }));
  };
  return {
    table: (name) => disk.table(name),
    commit: (writes) => {
      try {
        const committing = disk.commit(writes);
        // The commits of a group share one promise.
        if (committing !== watched) committing.catch(fail);
        return (watched = committing);
      } catch (thrown) {
        fail(thrown);
        return Promise.reject(thrown instanceof Error ? thrown : QuorumError.from(thrown));
      }
    },
    get commits() {
      return disk.commits;
    },
    get isBacklogged() {
      return disk.isBacklogged === true;
    },
    space: () => disk.space(),
    close: () => disk.close(),
  };
}
