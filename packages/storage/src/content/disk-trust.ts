/**
 * Tracks whether the disk can still be trusted. After a failed fsync its contents are unknown (Rebello et al., USENIX
 * ATC 2020): a retry may succeed although the data is lost. So the first failure is permanent, and fails both pending
 * and later operations.
 */
import { QuorumError } from "@quorumfs/core";
import { exhaustionOf } from "./system-error.js";

export class DiskTrust {
  #failure: QuorumError | undefined;

  /** @throws QuorumError `internal` once the disk has failed */
  check(): void {
    if (this.#failure) throw this.#failure;
  }

  /**
   * Runs a sync. Any failure is permanent, even a full disk.
   *
   * @throws QuorumError `internal`
   */
  sync(action: () => Promise<void>): Promise<void> {
    if (this.#failure) return Promise.reject(this.#failure);
    return action().then(
      // If a concurrent sync failed, this one's success cannot be trusted either.
      () => this.check(),
      (cause: unknown) => Promise.reject(this.#fail(cause)),
    );
  }

  /** Returns the error to report for an operation that failed before its sync. Anything other than a lack of space or
   * descriptors marks the disk as failed. */
  refusalOf(error: unknown): QuorumError {
    return exhaustionOf(error) ?? this.#fail(error);
  }

  #fail(cause: unknown): QuorumError {
    const reason = cause instanceof Error ? cause.message : String(cause);
    this.#failure ??= new QuorumError({
      code: "internal",
      message: `the disk refused a write (${reason}); the process acknowledges nothing more until it is restarted`,
      cause,
    });
    return this.#failure;
  }
}
