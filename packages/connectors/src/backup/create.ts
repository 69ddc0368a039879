/**
 * Makes a snapshot, which reuses what it can of the previous one. After an interruption, the checkpoint serves as the
 * previous snapshot.
 */
import type { BucketInfo, QuorumFs } from "@quorumfs/client";
import {
  type CopyJudgement,
  type CopyLoss,
  invalidArgument,
  isBasicPolicy,
  lossError,
  QuorumError,
} from "@quorumfs/core";
import { isoTime } from "@quorumfs/platform";
import { inParallel } from "../in-parallel.js";
import { unlessMissing } from "../unless-missing.js";
import { addPermissionAdvice, saveKeys, type Secrets } from "./access-keys.js";
import { saveAppliedFiles } from "./applied-files.js";
import { Copier } from "./copier.js";
import {
  type BucketSettings,
  type SavedBucket,
  type Snapshot,
  envelopesFeature,
  hiddenFeature,
  liveNotes,
  policiesFeature,
  sealedFeature,
  versionsFeature,
} from "./format.js";
import { type Lock, withLock } from "./lock.js";
import { TemporarySnapshots } from "./temporary-snapshots.js";
import { rethrowUnlessCorrupt, Repository, type SnapshotSummary, summaryOf } from "./repository.js";
import type { BackupRun } from "./run.js";
import { ContentKey } from "./sealed-content.js";

/** A snapshot is several changes of the cluster, which commits those of different buckets together. */
const bucketsAtOnce = 16;

export interface CreateOptions {
  /** The buckets to back up; if empty, all except the internal ones. */
  readonly buckets: readonly string[];
  /** How to store the secrets of access keys; if undefined, no keys are backed up. */
  readonly secrets: Secrets | undefined;
  /** Encrypts the content that the cluster has on encrypted disks. */
  readonly secretsKey: Uint8Array | undefined;
  /** Reuses nothing from earlier snapshots, so damaged objects get replaced. */
  readonly full: boolean;
  /** True: reads the buckets while they change. False: each at one moment, or fails. Default: that where possible. */
  readonly live?: boolean | undefined;
  readonly judgement: CopyJudgement;
}

export interface CreateResult extends SnapshotSummary {
  /** Files that were read from the cluster. */
  readonly copied: number;
  readonly addedBytes: number;
  /** False if it lacks something, or is not of one moment although it could be. */
  readonly isWhole: boolean;
}

const plaintextLoss: CopyLoss = {
  part: "encryption",
  subject: "every file",
  message: "the cluster's disks are encrypted, and the backup would be plain text; add --secrets-key FILE",
};

/**
 * Creates a snapshot. A file that cannot be read, or a gap in a listing, goes to the judgement and counts in
 * `unreadable`; after any other failure, there is no snapshot.
 */
export async function createSnapshot(run: BackupRun, cluster: QuorumFs, options: CreateOptions): Promise<CreateResult> {
  const { call, clock } = run;
  const { secrets, judgement } = options;
  const startedAt = isoTime(clock.wallMs());
  const status = await cluster.status(call);
  // A DataNode that has joined without encryption does not end the duty to encrypt.
  const areDisksEncrypted = cluster.buckets.areEncrypted("some");
  const key = options.secretsKey && new ContentKey(options.secretsKey);
  if (areDisksEncrypted && !key) {
    if (judgement.verdictOn("encryption") !== "allowed") throw lossError(plaintextLoss);
    judgement.lose(plaintextLoss);
  }
  const named = [...new Set(options.buckets)].sort();
  const infos = await (named.length === 0
    ? cluster.buckets.list(call)
    : Promise.all(named.map((name) => cluster.buckets.info(name, call))));
  const names = infos.map(({ name }) => name);
  // The list leaves out the buckets in which the key has no right.
  const mayMissBuckets = named.length === 0 && status.key?.allow.every((rule) => !rule.endsWith(":*"));
  const selection = mayMissBuckets ? names.toSorted() : named;
  if (mayMissBuckets) {
    const message = `this key may not see all, so the backup has only ${names.join(", ")}; name the buckets that you want`;
    judgement.lose({ part: "content", subject: "other buckets", message });
  }
  const access = secrets && (await saveKeys(run, cluster, { secrets, judgement }).catch(addPermissionAdvice));
  const applied = await saveAppliedFiles(run, cluster, { buckets: names, secrets });
  const repository = await Repository.openOrCreate(run.backend);
  return withLock(run, "create", async (lock) => {
    await refuseOwnBucket(run, cluster, { names, lock });
    const [parent] = await repository.snapshots();
    const checkpoint = await repository.readCheckpoint();
    const indexes = new Map(checkpoint.map(({ name, pages }) => [name, pages]));
    if (options.full) for (const name of names) indexes.delete(name);
    const newest = await newestBuckets(repository, options.full ? [] : names.filter((name) => !indexes.has(name)));
    for (const [name, { pages }] of newest) indexes.set(name, pages);
    const packs = options.full ? new Map<string, number>() : await repository.packs();
    // After a failure in one bucket, the others are not copied to their end.
    const failure = new AbortController();
    const copying = { ...run, call: { ...call, signal: AbortSignal.any([call.signal, failure.signal]) } };
    const copier = new Copier({
      run: copying,
      cluster,
      repository,
      lock,
      packs,
      indexes,
      key,
      areDisksEncrypted,
      judgement,
    });
    const temporarySnapshots = new TemporarySnapshots({
      run,
      cluster,
      clusterId: status.clusterId,
      lock,
      live: options.live,
    });
    await temporarySnapshots.deleteLeftovers();
    const buckets = new Array<SavedBucket>(infos.length);
    await inParallel(infos.entries(), { parallel: bucketsAtOnce, call }, async ([at, info]) => {
      const { name, settingsRevision } = info;
      const earlier = newest.get(name);
      const isPointInTime = earlier?.clusterId === status.clusterId && !earlier.live && !earlier.gaps;
      try {
        const documents =
          settingsRevision === undefined ? undefined : (await cluster.buckets.settings(name, call)).settings;
        const index = await temporarySnapshots.read(info, {
          copy: (readAs) => copier.copyBucket(info, readAs),
          reuse: async () => (isPointInTime ? copier.reuseBucket(info, earlier.pages) : undefined),
        });
        buckets[at] = { name, settings: settingsOf(info), ...(documents && { documents }), ...index };
      } catch (thrown) {
        failure.abort(thrown);
        throw thrown;
      }
    }).catch((thrown: unknown) => {
      throw failure.signal.reason ?? thrown;
    });
    const failed = buckets.filter(({ live }) => live?.isFailure);
    for (const { name, live } of failed) {
      const message = `its backup is not of one moment: ${live?.reason}; mend that, or accept it with --live`;
      judgement.lose({ part: "content", subject: `bucket ${name}`, message });
    }
    for (const note of options.live ? [] : liveNotes(buckets.filter((one) => !failed.includes(one))))
      run.reporter.note(note);
    const { unreadable, copied, writer } = copier;
    const hasPolicies =
      access?.hasPolicies ||
      buckets.some(({ name, documents }) => documents?.policy !== undefined && !isBasicPolicy(documents.policy, name));
    const snapshot: Snapshot = {
      requires: [
        ...(infos.some(({ versioning }) => versioning) ? [versionsFeature] : []),
        ...(hasPolicies ? [policiesFeature] : []),
        ...(copier.hasEnvelopes ? [envelopesFeature] : []),
        ...(copier.hasSealed ? [sealedFeature] : []),
        ...(copier.hasHidden ? [hiddenFeature] : []),
      ],
      startedAt,
      ...(parent && { parent: parent.id }),
      clusterId: status.clusterId,
      selection,
      unreadable,
      ...access?.saved,
      ...applied,
      buckets,
    };
    await lock.renew();
    const id = await repository.writeSnapshot(snapshot, parent);
    const otherIndexes = selection.length === 0 ? [] : checkpoint.filter(({ name }) => !names.includes(name));
    // Ignore failures: a leftover checkpoint only costs time.
    await repository.writeCheckpoint(otherIndexes).catch(() => undefined);
    return { ...summaryOf(id, snapshot), copied, addedBytes: writer.addedBytes, isWhole: judgement.isWhole };
  });
}

/**
 * Refuses to back up a bucket into itself, which is possible through this cluster's own gateway. Each snapshot would
 * contain all earlier ones.
 */
async function refuseOwnBucket(
  { backend, call }: BackupRun,
  cluster: QuorumFs,
  { names, lock }: { readonly names: readonly string[]; readonly lock: Lock },
): Promise<void> {
  const bucket = names.find((name) => backend.s3Prefix?.startsWith(`${name}/`));
  // Another store may have a bucket of the same name. It is this cluster only if our lock file shows up in it.
  if (bucket === undefined || !(await unlessMissing(cluster.stat(`${backend.s3Prefix}${lock.name}`, call)))) return;
  throw invalidArgument(`${backend.url} is in bucket ${bucket} of this same cluster; name the other buckets`);
}

function settingsOf(info: BucketInfo): BucketSettings {
  const { name: _, id: _id, createdAt: _at, full: _full, policy: _policy, snapshots: _snapshots, ...rest } = info;
  const { settingsRevision: _revision, ...settings } = rest;
  return settings;
}

/** Each of these buckets as the newest snapshot has it. */
async function newestBuckets(repository: Repository, names: readonly string[]) {
  const buckets = new Map<string, SavedBucket & Pick<Snapshot, "clusterId">>();
  const wanted = new Set(names);
  for (const name of await repository.snapshots()) {
    if (wanted.size === 0) break;
    const snapshot = await repository.readSnapshot(name).catch(rethrowUnlessCorrupt);
    if (snapshot instanceof QuorumError) continue;
    for (const bucket of snapshot.buckets)
      if (wanted.delete(bucket.name)) buckets.set(bucket.name, { ...bucket, clusterId: snapshot.clusterId });
  }
  return buckets;
}
