/**
 * Lets a backup read a bucket at one moment, from a temporary snapshot in the cluster. A note in the backend
 * names that snapshot first, so that a later run can delete what a killed one has left, and nothing else.
 */
import type { BucketInfo, QuorumFs } from "@quorumfs/client";
import { fitsBucketName, isInternalBucket, isReadOnlyHere, QuorumError } from "@quorumfs/core";
import { unlessMissing } from "../unless-missing.js";
import type { LiveRead } from "./format.js";
import { isReleased, type Lock } from "./lock.js";
import { discard, namesIn, tryParseJson } from "./repository.js";
import type { BackupRun } from "./run.js";

interface Temporary {
  readonly clusterId: string;
  readonly bucket: string;
  readonly snapshot: string;
  /** The lock of the run that reads it. */
  readonly lock: string;
}

interface TemporarySnapshotsOptions {
  readonly run: BackupRun;
  readonly cluster: QuorumFs;
  readonly clusterId: string;
  readonly lock: Lock;
  readonly live: boolean | undefined;
}

const folder = "reading/";
const deniedReason = "a snapshot needs s3:ListBucketVersions and s3:GetObjectVersion";
/** After these, the cluster has surely taken no snapshot. */
const refusals = ["permission_denied", "invalid_argument", "precondition_failed"];

export class TemporarySnapshots {
  readonly #options: TemporarySnapshotsOptions;

  constructor(options: TemporarySnapshotsOptions) {
    this.#options = options;
  }

  async deleteLeftovers(): Promise<void> {
    const { run, cluster, clusterId } = this.#options;
    for await (const name of namesIn(run.backend, folder)) {
      const left = tryParseJson<Temporary>(await run.backend.read(name));
      if (left?.clusterId !== clusterId) continue;
      // The cluster is asked first: a lock can take minutes to judge.
      const isGone = await unlessMissing(cluster.snapshots.list(left.bucket, run.call)).then(
        (all) => !all?.some((one) => one.name === left.snapshot),
        () => false,
      );
      if (isGone) await discard(run.backend, name);
      else if (await isReleased(run, left.lock)) await this.#delete(left);
    }
  }

  /**
   * Without a snapshot, it reads the bucket itself, since that is better than no backup.
   *
   * @param copy gets the name under which the snapshot is read; undefined to read the bucket itself
   * @param reuse returns the result for an earlier snapshot if the bucket is still the same
   */
  async read<Result extends object>(
    info: BucketInfo,
    { copy, reuse }: { copy: (readAs?: string) => Promise<Result>; reuse: () => Promise<Result | undefined> },
  ): Promise<Result & { live?: LiveRead }> {
    const { run, cluster, clusterId, lock, live } = this.#options;
    const bucket = info.name;
    const copyLive = async (reason: string, isFailure: boolean) => {
      const message = `bucket ${bucket} cannot be backed up at one moment: ${reason}`;
      if (live === false) throw new QuorumError({ code: "precondition_failed", message });
      return { ...(await copy()), live: { reason, isFailure } };
    };
    const snapshot = snapshotNameFor(bucket, run.random.bytes(4).toHex());
    if (live) return copyLive("--live was given", false);
    if (snapshot === undefined) return copyLive("its name leaves no room for that of a snapshot", false);
    const obstacle = lastingObstacleOf(info);
    if (obstacle) return copyLive(obstacle, false);
    const unchanged = await reuse();
    if (unchanged) return unchanged;

    const temporary = { clusterId, bucket, snapshot, lock: lock.name };
    await run.backend.write(noteName(temporary), Buffer.from(JSON.stringify(temporary)));
    const taken = await cluster.snapshots
      .create(bucket, { ...run.call, name: snapshot, temporary: true })
      .catch((thrown: unknown) => QuorumError.from(thrown));
    try {
      run.call.signal.throwIfAborted();
      if (taken instanceof QuorumError)
        return await copyLive(taken.code === "permission_denied" ? deniedReason : taken.message, true);
      return await copy(taken.readAs).catch((thrown: unknown) => {
        // A policy can allow a key to take snapshots, but not to read them.
        if (thrown instanceof QuorumError && thrown.code === "permission_denied") return copyLive(thrown.message, true);
        throw thrown;
      });
    } finally {
      const isRefused = taken instanceof QuorumError && refusals.includes(taken.code);
      await (isRefused ? discard(run.backend, noteName(temporary)) : this.#delete(temporary));
    }
  }

  async #delete(temporary: Temporary): Promise<void> {
    const { run, cluster } = this.#options;
    const { bucket, snapshot } = temporary;
    try {
      // Without the signal, so that an interrupted run does it too.
      await unlessMissing(cluster.snapshots.delete(bucket, snapshot, { timeoutMs: run.call.timeoutMs }));
      await discard(run.backend, noteName(temporary));
    } catch (thrown) {
      const { message } = QuorumError.from(thrown);
      run.reporter.note(`the next run will try again to delete snapshot ${snapshot} of bucket ${bucket}: ${message}`);
    }
  }
}

/** Why no backup of this bucket can be of one moment. */
function lastingObstacleOf(info: BucketInfo): string | undefined {
  if (isReadOnlyHere(info)) return "it is a read-only copy from another site";
  if (isInternalBucket(info.name)) return "an internal bucket has no snapshots";
  return info.durability === "memory" ? "a bucket with durability memory has no snapshots" : undefined;
}

function snapshotNameFor(bucket: string, id: string): string | undefined {
  return [`backup-${id}`, id].find((snapshot) => fitsBucketName({ bucket, snapshot }));
}

function noteName({ bucket, snapshot }: Temporary): string {
  return `${folder}${bucket}.${snapshot}.json`;
}
