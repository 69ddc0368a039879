/**
 * Commits requested while another is being synced are merged into one transaction, so one
 * fsync serves all of them, and the busier the disk, the larger the groups. A commit that finds the disk idle waits for
 * the end of the event loop's turn, since commits often come in bursts.
 *
 * All commits in a group share one promise: they succeed or fail together, and this saves thousands of promises a
 * second.
 *
 * After a failure the disk's contents are unknown (Rebello et al., USENIX ATC 2020), so the first failure is permanent.
 */
import { QuorumError, type TableWrite } from "@quorumfs/core";

/** A group is closed at this size, which bounds the dirty pages of one transaction. */
const groupBytesMax = 16 * 1024 * 1024;

interface Group extends PromiseWithResolvers<void> {
  readonly writes: TableWrite[];
  bytes: number;
}

export class GroupCommit {
  readonly #apply: (writes: readonly TableWrite[]) => Promise<unknown>;
  readonly #endOfTurn: (action: () => void) => void;
  /** The queued groups, oldest first. While `#isApplying` is set, the first one is being applied. */
  readonly #groups: Group[] = [];
  #isApplying = false;
  #isScheduled = false;
  #failure: QuorumError | undefined;
  readonly #idleWaiters: (() => void)[] = [];

  /** @param options.apply makes the writes durable, atomically and in order; calls never overlap */
  constructor(options: {
    apply: (writes: readonly TableWrite[]) => Promise<unknown>;
    endOfTurn: (action: () => void) => void;
  }) {
    this.#apply = options.apply;
    this.#endOfTurn = options.endOfTurn;
  }

  commit(writes: readonly TableWrite[]): Promise<void> {
    if (this.#failure) return Promise.reject(this.#failure);
    const group = this.#openGroup();
    for (const write of writes) {
      group.writes.push(write);
      group.bytes += write.key.length + (write.value?.length ?? 0);
    }
    if (!this.#isApplying && !this.#isScheduled) {
      this.#isScheduled = true;
      this.#endOfTurn(() => {
        this.#isScheduled = false;
        this.#applyNext();
      });
    }
    return group.promise;
  }

  /** Rejects all later commits with `error`. Commits already queued still run. */
  refuse(error: QuorumError): void {
    this.#failure ??= error;
  }

  /** Resolves when all queued commits have succeeded or failed. */
  async idle(): Promise<void> {
    if (this.#groups.length === 0) return;
    await new Promise<void>((resolve) => this.#idleWaiters.push(resolve));
  }

  #openGroup(): Group {
    const last = this.#groups.at(-1);
    const isBeingApplied = this.#isApplying && this.#groups.length === 1;
    if (last && !isBeingApplied && last.bytes < groupBytesMax) return last;
    const group = { writes: [], bytes: 0, ...Promise.withResolvers<void>() };
    this.#groups.push(group);
    return group;
  }

  #applyNext(): void {
    const group = this.#groups[0];
    if (!group) {
      for (const resolve of this.#idleWaiters.splice(0)) resolve();
      return;
    }
    this.#isApplying = true;
    this.#applyGroup(group).then(
      () => {
        this.#isApplying = false;
        this.#groups.shift();
        group.resolve();
        this.#applyNext();
      },
      (cause: unknown) => this.#fail(cause),
    );
  }

  #applyGroup({ writes }: Group): Promise<unknown> {
    try {
      return writes.length > 0 ? this.#apply(writes) : Promise.resolve();
    } catch (cause) {
      return Promise.reject(cause instanceof Error ? cause : new Error(String(cause)));
    }
  }

  #fail(cause: unknown): void {
    const error = writeFailureOf(cause);
    this.#failure = error;
    this.#isApplying = false;
    for (const group of this.#groups.splice(0)) group.reject(error);
    this.#applyNext();
  }
}

export function writeFailureOf(cause: unknown): QuorumError {
  const reason = cause instanceof Error ? cause.message : String(cause);
  const message = `the disk refused a write (${reason}); the process acknowledges nothing more until it is restarted`;
  return new QuorumError({ code: "unavailable", message, cause });
}
