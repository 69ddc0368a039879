/** What a salvage says about files that did not simply arrive under their names. */
export interface Finding {
  /**
   * - `lost`: nothing could be written. Without a `name`, the reason says which files may be affected.
   * - `damaged`: the file was written with zeros in place of what is lost, and not under its name.
   * - `unverified`: chunks without a record, joined in the order of their upload, and not under their name.
   * - `possibly old`: the content is intact, but the file may have been replaced or deleted since.
   * - `renamed`: the file is intact, but its name is no usable file name here.
   * - `note`: nothing is known to be lost.
   */
  readonly kind: "lost" | "damaged" | "unverified" | "possibly old" | "renamed" | "note";
  /** `bucket/path`. */
  readonly name?: string | undefined;
  /** Set for an older version. */
  readonly versionId?: string | undefined;
  /** Where it was written, relative to the output directory. */
  readonly file?: string | undefined;
  readonly reason: string;
}

/** Whether the output may lack something that the cluster had acknowledged. */
export function isLoss({ kind }: Finding): boolean {
  return kind !== "renamed" && kind !== "note";
}
