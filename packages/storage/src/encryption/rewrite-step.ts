/** The result of re-encrypting one batch of rows or files with the current data key. */
export interface RewriteStep {
  /** Bytes written. */
  readonly bytes: number;
  /** The fraction of the store checked so far, 0 to 1. */
  readonly share: number;
}

/** A store whose older data can be encrypted while it is used. */
export interface Rewritable {
  /**
   * Re-encrypts a batch of data that is unencrypted or uses an old key. Calls must not overlap.
   *
   * @param sharersOf for content files: the places that may share the bytes of this one, and then go on sharing them
   * @returns undefined if nothing is left to do
   * @throws QuorumError
   */
  rewriteSome(sharersOf?: (place: string) => readonly string[]): Promise<RewriteStep | undefined>;
}
