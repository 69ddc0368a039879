import type { WallDate } from "../adapters/wall-date.js";
import type { GetOptions, OperationOptions } from "../options.js";

/**
 * The versions that lost because a DataNode voted with an old copy of its store; see docs/guides/RECOVERY.md. Every
 * call needs the `operate` right, and fails with `unavailable` while a DataNode that holds files is down.
 */
export interface Conflicts {
  /** Each kept version once, in no particular order. `timeoutMs` does not limit the listing. */
  list(options?: OperationOptions): AsyncIterable<Conflict>;

  /**
   * The content of a kept version. `timeoutMs` does not limit the transfer. An encrypted object needs `ciphertext`,
   * and then comes as its attributes in a line of JSON, followed by its stored bytes.
   *
   * @throws QuorumError `not_found` if there is no such conflict, or a part of its content is gone;
   *   `permission_denied` if it is encrypted
   */
  read(
    conflict: Pick<Conflict, "name" | "id">,
    options?: OperationOptions & Pick<GetOptions, "ciphertext">,
  ): AsyncIterable<Uint8Array>;

  /** Deletes a kept version for good. The file stays as it is. Idempotent. */
  drop(conflict: Pick<Conflict, "name" | "id">, options?: OperationOptions): Promise<void>;
}

export interface Conflict {
  /** `BUCKET/PATH`. */
  readonly name: string;
  /** Tells the kept versions of one file apart. */
  readonly id: string;
  /** The number that the version had. The file's other history may have used it too. */
  readonly version: number;
  readonly size: number;
  readonly modifiedAt: WallDate;
}
