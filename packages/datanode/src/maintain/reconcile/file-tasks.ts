/**
 * Decides when files are checked. Those that are owed a check or a notice (`owed-files.ts`) are worked off until that
 * has succeeded. Each walk of `owner-walks.ts` has a worker of its own, so a long one holds up nothing else.
 */
import { type Clock, isRecovering, type Log, noop, QuorumError, Semaphore } from "@quorumfs/core";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import { lacksPages } from "../../content/files/manifest-pages.js";
import { wasOvertaken } from "../../content/files/needed-chunks.js";
import type { OwnerWalks } from "../../content/files/owner-walks.js";
import type { Jobs } from "../../jobs/jobs.js";
import type { Worker } from "../../jobs/worker.js";
import type { FileOwner } from "../../store/chunks/chunk-key.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import { isRecent } from "../../store/chunks/tasks/task-row.js";
import type { FileTask, FileTaskKind, FileTaskReason, OwedFiles } from "../../store/chunks/tasks/owed-files.js";
import { byFile } from "./grouping.js";

/**
 * The replicas of a file leave its notice to the coordinator for a while. A removal waits for the next ones, because
 * its notice reads all versions of the file.
 */
const delaysMs: Readonly<Record<FileTaskReason, number>> = { check: 0, version: 10_000, purge: 10_000, removed: 1000 };

/** The tasks of a page share the commit that ends them. */
const tasksPerPage = 256;

/** Enough reads at once to hide their round trips, and to let their KEEPs share commits. */
const filesAtOnce = 32;

const retryLongestMs = 10_000;

/** How often the work is retried that needs lost data. */
export const lostRetryMs = 600_000;

/** Each file takes a read or an identity round, so this rate uses a few percent of one core. */
export const ownersPerSecondDefault = 20;
/** How often to look for uploads with expired leases, unless the lease itself is shorter. */
const lapsedEveryMsMax = 60_000;
// The first walk needs other nodes, which usually start at the same time.
const startDelayMs = 5_000;

export interface FileTasksOptions {
  readonly store: ClusterStore;
  readonly chunks: ChunkStore;
  readonly uploadLeaseMs: number;
  readonly clock: Clock;
  readonly log: Log;
  readonly jobs: Jobs;
  readonly owedFiles: OwedFiles;
  readonly ownerWalks: Pick<OwnerWalks, "check" | "announce" | "lapsed" | "owners">;
}

export class FileTasks {
  readonly #options: FileTasksOptions;
  readonly #workers: Readonly<Record<FileTaskKind, Worker>>;
  readonly #failures: Record<FileTaskKind, string> = { check: "", notice: "" };
  /** Counts how often checks were added, and how often when the last complete pass began. */
  readonly #checks = { added: 1, done: 0 };

  constructor(options: FileTasksOptions) {
    const { owedFiles, jobs } = options;
    this.#options = options;
    const workerOf = (kind: FileTaskKind) =>
      jobs
        .get("owner-checks")
        .worker({ name: `owed-${kind}s`, retryLongestMs, work: (signal) => this.#pass(kind, signal) });
    this.#workers = { check: workerOf("check"), notice: workerOf("notice") };
    owedFiles.onOwed((reason, isRoutine) => {
      if (reason !== "check") return this.#workers.notice.wakeWithin(delaysMs[reason]);
      // Under load, some routine check is always in progress.
      if (!isRoutine) this.#checks.added += 1;
      this.#workers.check.wake();
    });
  }

  /** Whether a check is unfinished, or a routine task has failed. Either may yet show that a chunk is missing. */
  get isPending(): boolean {
    return this.#checks.done < this.#checks.added || this.obstacle !== "";
  }

  /** Why the last pass could not finish; empty if it could. */
  get obstacle(): string {
    return this.#failures.check || this.#failures.notice;
  }

  retryNow(): void {
    for (const worker of Object.values(this.#workers)) worker.wake();
  }

  async #pass(kind: FileTaskKind, signal: AbortSignal): Promise<boolean> {
    const { owedFiles, clock, log } = this.#options;
    const worker = this.#workers[kind];
    const checksAdded = this.#checks.added;
    const slots = new Semaphore({ unitsMax: filesAtOnce });
    let failure = "";
    const passCounter = owedFiles.nextCounter();
    // The removals of one file can fill many pages. One sweep serves all that came before this pass.
    let swept: FileOwner | undefined;
    const isSwept = ({ owner: { bucket, path }, reason, counter }: FileTask): boolean =>
      reason === "removed" && counter < passCounter && bucket === swept?.bucket && path === swept.path;
    for await (const page of owedFiles.pages(kind, tasksPerPage)) {
      if (signal.aborted) return false;
      const finished: FileTask[] = [];
      const due: FileTask[] = [];
      for (const task of page) {
        if (owedFiles.isConfirmed(task) || isSwept(task)) finished.push(task);
        else if (isRecent(task.sinceMs, clock.wallMs(), delaysMs[task.reason])) worker.wakeWithin(delaysMs.removed);
        else due.push(task);
      }
      const tasks = byFile(due, ({ owner }) => owner).map(async ({ owner, items }) => {
        try {
          await slots.run(() => this.#perform(owner, items, signal));
          finished.push(...items);
        } catch (thrown) {
          const { code, message: reason } = QuorumError.from(thrown);
          log.debug("owner.check-failed", { bucket: owner.bucket, path: owner.path, code, reason });
          if (lacksPages(thrown)) worker.wakeWithin(lostRetryMs);
          else if (wasOvertaken(thrown)) worker.wakeWithin(delaysMs.removed);
          else failure ||= `cannot check the chunks of a file: ${reason}`;
        }
      });
      await Promise.all(tasks);
      const last = page.at(-1);
      swept = last?.reason === "removed" && finished.includes(last) ? last.owner : undefined;
      await owedFiles.finish(finished);
      this.#options.jobs.get("owner-checks").count({ items: finished.length });
      await this.#options.jobs.get("owner-checks").yieldToClients(signal);
    }
    this.#options.jobs.get("owner-checks").fail(failure);
    this.#failures[kind] = failure;
    if (kind === "check" && failure === "") this.#checks.done = checksAdded;
    return failure === "";
  }

  async #perform(owner: FileOwner, tasks: readonly FileTask[], signal: AbortSignal): Promise<void> {
    const { ownerWalks } = this.#options;
    const has = (wanted: FileTaskReason) => tasks.some(({ reason }) => reason === wanted);
    if (has("check")) await ownerWalks.check(owner, signal);
    else await ownerWalks.announce(owner, { isRemoval: has("removed"), signal });
  }
}

/** @returns a function that has every file checked that has chunks here, slowly */
export function scheduleOwnerChecks(options: FileTasksOptions): () => void {
  const { ownerWalks, store, chunks, uploadLeaseMs, jobs } = options;
  const { ownerRound } = chunks;
  const job = jobs.get("owner-checks");
  const walkLapsed = async (signal: AbortSignal) => {
    lapsed.wakeWithin(Math.min(lapsedEveryMsMax, uploadLeaseMs));
    // The next walk finds the uploads again that this one fails to settle.
    await ownerWalks.lapsed(signal);
    return true;
  };
  const walkOwners = async (signal: AbortSignal) => {
    await ownerWalks.owners(signal, ownerRound.owners(signal));
    return true;
  };
  const lapsed = job.worker({ name: "lapsed-uploads", firstAfterMs: startDelayMs, work: walkLapsed });
  const owners = job.worker({ firstAfterMs: ownerRound.isOwed ? startDelayMs : Infinity, work: walkOwners });
  const checkAll = () => {
    // The disk's failure listener reports a failed commit.
    ownerRound.owe().catch(noop);
    owners.wake();
  };
  store.onInstalled((view, before) => {
    // No check retires anything of the files at risk until a recovery is finished.
    if (isRecovering(before.layout) && !isRecovering(view.layout)) checkAll();
  });
  return checkAll;
}
