/**
 * Lets a backup read a bucket at one moment, from a temporary snapshot in the cluster. A note in the backup's place
 * names that snapshot first, so that a later run can delete what a killed one has left, and nothing else.
 */
import type { BucketInfo, QuorumFs } from "@quorumfs/client";
import { isReadOnlyHere, noop, QuorumError } from "@quorumfs/core";
import { unlessMissing } from "../unless-missing.js";
import { isReleased, type Lock } from "./lock.js";
import { tryParseJson } from "./repository.js";
import type { BackupRun } from "./run.js";

interface Temporary {
  readonly clusterId: string;
  readonly bucket: string;
  readonly snapshot: string;
  /** The lock of the run that reads it. */
  readonly lock: string;
}

interface MomentsOptions {
  readonly run: BackupRun;
  readonly cluster: QuorumFs;
  readonly status: { readonly clusterId: string; readonly predatesSnapshots?: true };
  readonly lock: Lock;
  readonly live: boolean | undefined;
}

const folder = "reading/";
/** After these, the cluster has surely taken no snapshot. */
const refusals = ["permission_denied", "invalid_argument", "precondition_failed"];

export class Moments {
  /** Why a bucket was read while it could change, by its name. */
  readonly live = new Map<string, string>();
  readonly #options: MomentsOptions;

  constructor(options: MomentsOptions) {
    this.#options = options;
  }

  async deleteLeftovers(): Promise<void> {
    const { run, status } = this.#options;
    for await (const { name } of run.place.list(folder)) {
      const left = tryParseJson<Temporary>(await run.place.read(name));
      if (left?.clusterId === status.clusterId && (await isReleased(run, left.lock))) await this.#delete(left);
    }
  }

  /** @param copy gets the name under which the snapshot is read; undefined to read the bucket itself */
  async read<Result>(info: BucketInfo, copy: (readAs?: string) => Promise<Result>): Promise<Result> {
    const { run, cluster, status, lock, live } = this.#options;
    const bucket = info.name;
    const copyLive = (reason: string): Promise<Result> => {
      const message = `bucket ${bucket} cannot be backed up at one moment: ${reason}`;
      if (live === false) throw new QuorumError({ code: "precondition_failed", message });
      this.live.set(bucket, reason);
      return copy();
    };
    const obstacle = this.#obstacleFor(info);
    if (obstacle) return copyLive(obstacle);

    const snapshot = `backup-${Buffer.from(run.random.bytes(4)).toString("hex")}`;
    const temporary = { clusterId: status.clusterId, bucket, snapshot, lock: lock.name };
    await run.place.write(noteName(temporary), Buffer.from(JSON.stringify(temporary)));
    const taken = await cluster.snapshots
      .create(bucket, { ...run.call, name: snapshot })
      .catch((thrown: unknown) => QuorumError.from(thrown));
    try {
      run.call.signal.throwIfAborted();
      if (taken instanceof QuorumError)
        return await copyLive(taken.code === "permission_denied" ? "a snapshot needs the right admin" : taken.message);
      return await copy(taken.readAs).catch((thrown: unknown) => {
        // A policy can allow a key to take snapshots, but not to read them.
        if (thrown instanceof QuorumError && thrown.code === "permission_denied") return copyLive(thrown.message);
        throw thrown;
      });
    } finally {
      const isRefused = taken instanceof QuorumError && refusals.includes(taken.code);
      await (isRefused ? run.place.remove(noteName(temporary)).catch(noop) : this.#delete(temporary));
    }
  }

  #obstacleFor(info: BucketInfo): string | undefined {
    const { status, live } = this.#options;
    if (live) return "--live was given";
    if (isReadOnlyHere(info)) return "it is a read-only copy from another site";
    if (live === false || !status.predatesSnapshots) return undefined;
    return "the cluster's first snapshot ends the way back to an earlier release; allow it once with --no-live";
  }

  async #delete(temporary: Temporary): Promise<void> {
    const { run, cluster } = this.#options;
    const { bucket, snapshot } = temporary;
    try {
      // Without the signal, so that an interrupted run does it too.
      await unlessMissing(cluster.snapshots.delete(bucket, snapshot, { timeoutMs: run.call.timeoutMs }));
      await run.place.remove(noteName(temporary)).catch(noop);
    } catch (thrown) {
      const { message } = QuorumError.from(thrown);
      run.reporter.note(`the next run will try again to delete snapshot ${snapshot} of bucket ${bucket}: ${message}`);
    }
  }
}

function noteName({ bucket, snapshot }: Temporary): string {
  return `${folder}${bucket}.${snapshot}.json`;
}
