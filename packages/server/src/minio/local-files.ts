/** What MinIO's settings need to know of this machine's files. Nothing here writes. */
export interface LocalFiles {
  /** @returns undefined if the file does not exist @throws QuorumError `invalid_argument` if it cannot be read */
  read(path: string): string | undefined;
  /** The names in a directory; undefined if there is no directory that can be read. */
  list(path: string): readonly string[] | undefined;
  /** When a directory last gained or lost an entry; 0 if that is unknown. */
  changedAtMs(path: string): number;
  /** Where this user's programs can keep files that need not outlast a restart, even if the root is read-only. */
  stateDirectory(homeDirectory: string): string;
  /** Identifies the file system that has the path, or would have it if it were created. */
  volumeOf(path: string): number;
  /** Whether the path belongs on a drive that is not mounted. */
  lacksDrive(path: string): boolean;
}
