/**
 * Writes a snapshot, or a part of it, to a cluster. Every write is conditional on what the listing showed (for delete
 * markers, see `addMarkerIfAbsent`), so concurrent writes are never lost. Equal files are skipped, which is also how an
 * interrupted restore continues.
 *
 * A snapshot lists each bucket's files in index `pages`, with an `Entry` for each version. It stores the bucket's
 * configuration in two parts: `settings` (quorums, durability, versioning and so on) and `documents` (policy, ACL, CORS
 * rules, lifecycle rules and so on). The SDK's `buckets.settings` and `buckets.setSettings` call the documents
 * "settings" too.
 */
import { isDeepStrictEqual } from "node:util";
import type { BucketSettings as SettingsDocuments, BucketInfo, QuorumFs } from "@quorumfs/client";
import { KeyRecord } from "@quorumfs/client/keys";
import {
  checkAttributes,
  comparePaths,
  envelopeOf,
  gapText,
  gapWithin,
  hasEnvelope,
  isInternalBucket,
  type ListingGap,
  ListingGaps,
  minioSettings,
  type KeyVersion,
  keyVersionText,
  isPolicyPublic,
  publicAccessBlock,
  QuorumError,
  s3EnvelopeAttribute,
  s3FactsAttribute,
  s3FactsBoundDigits,
  s3FactsOf,
  settingKindsIn,
  withStatements,
  type WrittenStatement,
  writtenStatements,
} from "@quorumfs/core";
import { LRUCache } from "lru-cache";
import { sseRefusal } from "../sse-refusal.js";
import { unlessMissing, unlessDenied } from "../unless-missing.js";
import { addPermissionAdvice, openKeys } from "./access-keys.js";
import { readContents, recentPacksMax, requireDigest, type StoredBytes } from "./content.js";
import {
  type BucketSettings,
  type Entry,
  historiesOf,
  liveNotes,
  type Page,
  type Snapshot,
  totalOf,
} from "./format.js";
import { type ListedFile, listHistories } from "./listing.js";
import { corruptError, rethrowUnlessCorrupt, Repository } from "./repository.js";
import { restoreAccess } from "./restore-access.js";
import { asBeforeEncryption } from "./restore-encrypted.js";
import { closureFor } from "./restore-exposure.js";
import { type OriginOf, type OriginsFor, restoredOrigins } from "./restore-origins.js";
import { denialsOf, interimPolicy, isInterimPolicy, policyOfCopy } from "./restore-policy.js";
import { restoreRules } from "./restore-rules.js";
import {
  addMarkerIfAbsent,
  isPartlyRestored,
  lockOf,
  restoreProtection,
  protectionDuringRestore,
} from "./restore-versions.js";
import { RestoredKeys } from "./restore-keys.js";
import { type BackupRun, countSkipped, Cursor } from "./run.js";
import { ContentKey, keyRefusal, openedContent } from "./sealed-content.js";

export interface RestoreOptions {
  /** The id of the snapshot. Default: the newest that has the bucket. */
  readonly snapshot: string | undefined;
  /** Default: everything. `path` is a file or a directory, or empty. `to` is the bucket to write to. */
  readonly part: { readonly bucket: string; readonly path: string; readonly to: string } | undefined;
  /** Whether to restore files, and not only buckets and keys. */
  readonly files: boolean;
  /**
   * Whether to restore access keys. By default only in a full restore into another cluster: keys that the original
   * cluster lacks were deleted on purpose.
   */
  readonly keys: boolean | undefined;
  readonly secretsKey: Uint8Array | undefined;
  readonly overwrite: boolean;
  /** Restores files even where others can read what was hidden from them, and closes no bucket. */
  readonly allowsExposure: boolean;
  /** Restores files that are encrypted in the backup even if the cluster cannot encrypt them. */
  readonly allowsPlaintext: boolean;
  readonly dryRun: boolean;
}

export interface RestoreResult {
  readonly snapshot: string;
  /** The names of the buckets, keys, policies and groups that were created. */
  readonly buckets: string[];
  readonly keys: string[];
  readonly policies: string[];
  readonly groups: string[];
  restored: number;
  bytes: number;
  unchanged: number;
  /** Files that differ in the cluster, and were left as they are. */
  conflicts: number;
  /** Files that are damaged or missing in the backup. A gap counts as one. */
  damaged: number;
  /** Plain files that this client would have to encrypt and cannot, and files whose key is unneeded. */
  refused: number;
  /** The named keys that the files need, and that the gateways lack or are not known to hold. Absent if none. */
  missingKeys?: readonly KeyVersion[];
}

/** Conflicts, damaged and refused files are reported and counted. Any other failure ends the restore. */
export async function restoreSnapshot(
  run: BackupRun,
  cluster: QuorumFs,
  options: RestoreOptions,
): Promise<RestoreResult> {
  const { part, dryRun } = options;
  const repository = await Repository.open(run.place);
  const { id, snapshot } = await chooseSnapshot(repository, options);
  const path = part?.path ?? "";
  const mayContainPath = ({ first, last }: Page): boolean =>
    comparePaths(last, path) >= 0 && (comparePaths(first, path) <= 0 || first.startsWith(path));
  const buckets = snapshot.buckets
    .filter(({ name }) => !part || name === part.bucket)
    .map((bucket) => ({ ...bucket, pages: options.files ? bucket.pages.filter(mayContainPath) : [] }));
  const scope = snapshot.selection.length > 0 && !part ? `, which has only ${snapshot.selection.join(", ")}` : "";
  run.reporter.note(`using snapshot ${id} of ${snapshot.startedAt}${scope}`);
  for (const note of liveNotes(buckets)) run.reporter.note(note);
  const { clusterId, replicas, defaultScheme, key: ownKey } = await cluster.status(run.call);
  const isRebuild = !part && clusterId !== snapshot.clusterId;
  const result: RestoreResult = {
    snapshot: id,
    buckets: [],
    keys: [],
    policies: [],
    groups: [],
    restored: 0,
    bytes: 0,
    unchanged: 0,
    conflicts: 0,
    damaged: 0,
    refused: 0,
  };
  if (options.keys && !snapshot.keys) throw notFound(`snapshot ${id} has no access keys`);
  const hasKeys = snapshot.keys !== undefined && (options.keys ?? isRebuild);
  // First for all buckets, since it may refuse.
  const closures = new Map<string, readonly WrittenStatement[]>();
  for (const saved of options.allowsExposure ? [] : buckets) {
    const bucket = part?.to ?? saved.name;
    const before = await unlessMissing(cluster.buckets.info(bucket, run.call));
    const present = before && (await unlessDenied(cluster.buckets.settings(bucket, run.call)))?.settings;
    const kept = before && !(present && takesSavedSettings(present, isRebuild)) ? (present ?? {}) : undefined;
    const facts = { isSameCluster: clusterId === snapshot.clusterId, hasKeys, ownKey: ownKey?.name };
    closures.set(bucket, await closureFor(run, cluster, { ...facts, snapshot, saved, bucket, before, kept }));
  }
  if (snapshot.keys && hasKeys) {
    const keys = openKeys(snapshot.keys, options.secretsKey);
    Object.assign(result, await restoreAccess(run, cluster, { snapshot, keys, dryRun }).catch(addPermissionAdvice));
  } else if (snapshot.keys && !part && options.keys === undefined) {
    run.reporter.note("the snapshot is of this cluster, so deleted access keys come back only with --keys");
  }
  if (path === "")
    run.progress.totalBytes = totalOf(
      buckets.flatMap(({ pages }) => pages),
      "bytes",
    );
  const namedKeys = new RestoredKeys(new KeyRecord({ cluster, clock: run.clock, call: run.call }), {
    dryRun,
    tell: (text) => run.reporter.note(text),
  });
  for (const { name, settings, documents = {}, pages, gaps = [] } of buckets) {
    const bucket = part?.to ?? name;
    const before = await unlessMissing(cluster.buckets.info(bucket, run.call));
    const obstacle = cluster.buckets.encryptionOf(bucket)?.obstacle;
    const restorer = new BucketRestorer({
      run,
      cluster,
      repository,
      options,
      result,
      bucket,
      obstacle,
      namedKeys,
    });
    const mayChangeSettings = !before || isRebuild;
    // Before the bucket is created, since it may refuse.
    if (bucket !== name && !before) policyOfCopy(documents.policy, { from: name, to: bucket });
    const target = await restorer.restoreSettings(settings, { existing: before, replicas, defaultScheme, isRebuild });
    const finishDocuments = await restorer.restoreDocuments(documents, {
      from: name,
      mayChangeSettings,
      ownKey: ownKey?.name,
      closure: closures.get(bucket) ?? [],
    });
    const isNewerThanSnapshot = !before || before.createdAt.toISOString() > snapshot.startedAt;
    const rules = mayChangeSettings && bucket === name ? documents.lifecycle : undefined;
    const originsFor = dryRun ? undefined : await restoredOrigins(run, cluster, { bucket, target, rules });
    await restorer.restoreFiles(pages, { target, originsFor, isAbsent: !before && dryRun, isNewerThanSnapshot });
    if (options.files) restorer.reportGaps(gaps);
    if (dryRun) continue;
    await restoreProtection(run, cluster, { bucket, saved: settings, before, mayChangeSettings });
    await restoreRules(run, cluster, { from: name, bucket, mayChangeSettings, saved: documents });
    // A bucket that is newer than the snapshot may be that of an interrupted restore.
    await restorer.restoreEncryption(documents.encryption, mayChangeSettings || isNewerThanSnapshot);
    // Last, since the bucket's policy may deny the steps above.
    await finishDocuments?.();
  }
  if (path !== "" && options.files && run.progress.files + result.damaged === 0) {
    throw notFound(`snapshot ${id} has no file or directory ${part?.bucket}/${path}; choose another with --snapshot`);
  }
  if (result.damaged > 0 && (await repository.isPruned(id)))
    throw notFound(`snapshot ${id} was pruned during the restore, so the backup is not damaged; restore another`);
  const missingKeys = await namedKeys.missing();
  for (const { lackedBy, ...version } of missingKeys) {
    const where =
      lackedBy.length > 0 ? `is missing at the gateway at ${lackedBy.join(" and at ")}` : "the gateways must have";
    run.reporter.note(`files need ${keyVersionText(version)}, which ${where}; no backup contains it`);
  }
  return missingKeys.length > 0 ? { ...result, missingKeys } : result;
}

/** The snapshot with the given id, or else the newest that has the bucket. */
export async function chooseSnapshot(
  repository: Repository,
  {
    snapshot: id,
    part,
  }: { readonly snapshot: string | undefined; readonly part: { readonly bucket: string } | undefined },
): Promise<{ id: string; snapshot: Snapshot }> {
  for (const name of id === undefined ? await repository.snapshots() : [await repository.findSnapshot(id)]) {
    const snapshot = await repository.readSnapshot(name).catch(rethrowUnlessCorrupt);
    if (snapshot instanceof QuorumError) throw corruptError(`${snapshot.message}; choose another with --snapshot`);
    if (!part || snapshot.buckets.some((bucket) => bucket.name === part.bucket)) return { id: name.id, snapshot };
  }
  if (!part) throw notFound("the backup has no snapshot yet");
  throw notFound(`${id === undefined ? "the backup" : `snapshot ${id}`} has no bucket ${part.bucket}`);
}

/** The settings of the target bucket that decide whether versions and locks can be restored. */
type Target = Pick<BucketInfo, "versioning" | "objectLock">;

/** The versions of one file that are to be written, oldest first. */
interface FileWrites {
  entries: readonly Entry[];
  /** The version that the next write replaces; undefined means that the file is absent. */
  version: number | "lost" | undefined;
  readonly originOf: OriginOf | undefined;
  /** Each write follows the version that it followed in the backup, and so takes no key over from it. */
  readonly isHistory?: boolean;
}

interface TargetState {
  readonly target: Target;
  /** Undefined in a dry run. */
  readonly originsFor: OriginsFor | undefined;
  /** A dry run has not created the bucket, so there is nothing to list. */
  readonly isAbsent: boolean;
  readonly isNewerThanSnapshot: boolean;
}

interface DocumentOptions {
  readonly from: string;
  readonly mayChangeSettings: boolean;
  readonly ownKey: string | undefined;
  readonly closure: readonly WrittenStatement[];
}

interface RestorerDeps {
  readonly run: BackupRun;
  readonly cluster: QuorumFs;
  readonly repository: Repository;
  readonly options: RestoreOptions;
  readonly result: RestoreResult;
  /** The target bucket in the cluster. */
  readonly bucket: string;
  /** Set if the bucket takes only encrypted content: why this client cannot encrypt. */
  readonly obstacle: string | undefined;
  readonly namedKeys: RestoredKeys;
}

class BucketRestorer {
  readonly #deps: RestorerDeps;
  /** The entries that are in the cluster under a key that no gateway holds, and so are not unchanged. */
  readonly #unreadable = new WeakSet<Entry>();
  /** Whether the path to restore has turned out to be a saved file. */
  #hasNamedFile = false;
  readonly #key: ContentKey | undefined;

  constructor(deps: RestorerDeps) {
    this.#deps = deps;
    this.#key = deps.options.secretsKey && new ContentKey(deps.options.secretsKey);
  }

  /**
   * Creates the bucket. An existing bucket keeps its settings.
   *
   * @param isRebuild true for a full restore into another cluster. A new cluster already has a bucket `files`, so an
   *   existing bucket then gets the settings that it lacks.
   * @returns the bucket's versioning and Object Lock, which decide whether versions and locks can be restored
   */
  async restoreSettings(
    saved: BucketSettings,
    {
      existing,
      replicas,
      defaultScheme,
      isRebuild,
    }: { existing: BucketInfo | undefined; replicas: number; defaultScheme: string | undefined; isRebuild: boolean },
  ): Promise<Target> {
    const { run, cluster, options, result, bucket } = this.#deps;
    const { call, reporter } = run;
    const { readQuorum, writeQuorum, durability, audit, feedKeepMs } = saved;
    const quorums = replicas === saved.replicas ? { readQuorum, writeQuorum } : undefined;
    // "Protection" here is versioning and Object Lock.
    const protection = protectionDuringRestore(saved);
    // The durability must match, because a bucket with durability `memory` cannot have versions.
    const getsProtection = !existing || (isRebuild && !existing.versioning && existing.durability === durability);
    const target = getsProtection ? protection : existing;
    if (saved.versioning && target.versioning !== "enabled") {
      reporter.note(`${bucket} gets only current versions, because its versioning is not on`);
    }
    if (saved.objectLock && !target.objectLock) reporter.note(`${bucket} gets no locks, because it has no Object Lock`);
    if (!existing) {
      if (!quorums) reporter.note(`${bucket} gets the default quorums: N was ${saved.replicas} and is ${replicas}`);
      result.buckets.push(bucket);
    }
    if (options.dryRun) return target;
    if (existing && getsProtection && saved.versioning) await cluster.buckets.setSettings(bucket, protection, call);
    let info =
      existing ??
      (await cluster.buckets.create(bucket, {
        ...call,
        ...quorums,
        ...protection,
        durability,
        audit,
        ignoresMinioRules: true,
      }));
    if (isRebuild && info.audit === "off" && audit !== "off")
      info = await cluster.buckets.setAudit(bucket, audit, call);
    if ((isRebuild || !existing) && info.feedKeepMs === undefined && feedKeepMs !== undefined) {
      info = await cluster.buckets.setFeed(bucket, feedKeepMs, call);
    }
    if ((isRebuild || !existing) && info.store?.scheme === defaultScheme && saved.store) {
      // A smaller cluster may refuse the erasure coding scheme. Restore the files anyway.
      await cluster.buckets.setStore(bucket, saved.store, call).catch((thrown: unknown) => {
        const { code, message } = QuorumError.from(thrown);
        if (code !== "precondition_failed") throw thrown;
        reporter.note(`${bucket} keeps ${defaultScheme ?? "N copies"}: ${message}`);
      });
    }
    const values = new Map(Object.entries(info));
    const differences = Object.entries({ ...quorums, durability, audit, feedKeepMs })
      .filter(([name, value]) => value !== undefined && values.get(name) !== value)
      .map(([name, value]) => `${name} ${value}`);
    if (differences.length > 0) reporter.note(`${bucket} keeps its settings; the backup has ${differences.join(", ")}`);
    return target;
  }

  /**
   * Restores the policy, the public access block and the other settings for requests. This runs before the files
   * are written, so that the block protects them. A copy under another name stays private, and keeps each Deny.
   *
   * @param ownKey undefined in a cluster without TLS, where no policy applies to the restore
   * @param closure statements that the policy gets in any case
   * @returns what is left to do once the files are written
   */
  async restoreDocuments(
    documents: SettingsDocuments,
    { from, mayChangeSettings, ownKey, closure }: DocumentOptions,
  ): Promise<(() => Promise<void>) | undefined> {
    const { run, cluster, options, bucket } = this.#deps;
    const { call, reporter } = run;
    const { encryption: _last, ...saved } = gatewaySettings(documents);
    if (options.dryRun) return undefined;
    if (Object.keys(saved).length === 0) {
      await this.#close(closure);
      if (from !== bucket && mayChangeSettings && !isInternalBucket(bucket)) await this.#ignorePublicAcls();
      return undefined;
    }
    const { policy, acl, ...others } = saved;
    const denies = denialsOf(policy, from).length > 0;
    const block = { ...(others.publicAccessBlock ?? publicAccessBlock(false)), ignorePublicAcls: true };
    const { revision, settings } = await cluster.buckets.settings(bucket, call);
    const { encryption: _kept, ...existing } = gatewaySettings(settings);
    const mayChange = takesSavedSettings(settings, mayChangeSettings);
    const denials = from !== bucket && mayChange && policyOfCopy(policy, { from, to: bucket });
    const open = from === bucket ? saved : { ...others, publicAccessBlock: block, ...(denials && { policy: denials }) };
    const desired = closure.length > 0 ? { ...open, policy: withClosure(open.policy, closure) } : open;
    if (!mayChange) {
      if (!isDeepStrictEqual(existing, desired))
        reporter.note(`${bucket} keeps its settings; the backup has its own ${Object.keys(saved).join(", ")}`);
      await this.#close(closure);
      return undefined;
    }
    if (denials) reporter.note(`${bucket} gets only the Deny statements from the policy of ${from}, and not its ACL`);
    else if (from !== bucket && (policy ?? acl)) reporter.note(`${bucket} does not get the policy and ACL of ${from}`);
    if (!denies || ownKey === undefined) {
      await this.#setDocuments(desired, { ifRevision: revision });
      return undefined;
    }
    reporter.note(`only ${ownKey} can use ${bucket} until its restore is complete, because its policy has a Deny`);
    await this.#setDocuments({ ...desired, policy: interimPolicy(ownKey) }, { ifRevision: revision });
    return () => this.#setDocuments(desired);
  }

  async #close(closure: readonly WrittenStatement[]): Promise<void> {
    const { run, cluster, bucket } = this.#deps;
    if (closure.length === 0) return;
    const { revision, settings } = await cluster.buckets.settings(bucket, run.call);
    const { publicAccessBlock: block, policy } = settings;
    const closed = { policy: withClosure(policy, closure), ...(block && { publicAccessBlock: block }) };
    await this.#setDocuments(closed, { ifRevision: revision });
  }

  /** Follows the files, because it would refuse those that are older than the setting, and so not encrypted. */
  async restoreEncryption(encryption: SettingsDocuments["encryption"], mayChange: boolean): Promise<void> {
    const { run, cluster, bucket } = this.#deps;
    if (!encryption) return;
    const present = (await cluster.buckets.settings(bucket, run.call)).settings.encryption;
    if (present === encryption) return;
    if (present || !mayChange)
      return run.reporter.note(`${bucket} keeps its settings; the backup has encryption ${encryption}`);
    await this.#setDocuments({ encryption });
    if (needsNamedKey(cluster, encryption))
      run.reporter.note(`${bucket} asks for encryption, so the gateways and SuperNodes need its key`);
  }

  async #setDocuments(documents: SettingsDocuments, condition: { readonly ifRevision?: number } = {}): Promise<void> {
    const { run, cluster, bucket } = this.#deps;
    const { policy, acl, publicAccessBlock: block } = documents;
    // The public access block may be newer than a public policy or ACL, and would refuse them if it were set with them.
    const isBlocked =
      (block?.blockPublicAcls && acl) || (block?.blockPublicPolicy && policy && isPolicyPublic(policy, bucket));
    const unblocked = isBlocked && {
      publicAccessBlock: { ...block, blockPublicAcls: false, blockPublicPolicy: false },
    };
    await cluster.buckets.setSettings(bucket, { ...documents, ...unblocked }, { ...run.call, ...condition });
    if (isBlocked) await cluster.buckets.setSettings(bucket, { publicAccessBlock: block }, run.call);
  }

  /** Keeps a new copy private when the original has no settings: its files may still have public ACLs. */
  async #ignorePublicAcls(): Promise<void> {
    const { run, cluster, bucket } = this.#deps;
    const block = { ...publicAccessBlock(false), ignorePublicAcls: true };
    await cluster.buckets.setSettings(bucket, { publicAccessBlock: block }, run.call).catch((thrown: unknown) => {
      // The block needs the right `all` and a fully upgraded cluster, which the rest of this restore does not.
      const { code, message } = QuorumError.from(thrown);
      if (code !== "permission_denied" && code !== "precondition_failed") throw thrown;
      run.reporter.note(`files with a public ACL are public in ${bucket} too, because it got no block: ${message}`);
    });
  }

  /** Call it after the files. */
  reportGaps(gaps: readonly ListingGap[]): void {
    const { run, options, result, bucket } = this.#deps;
    const path = options.part?.path ?? "";
    const isWanted = (gap: ListingGap): boolean => {
      // The intact neighbors of lost files are the bounds of their gap.
      if (this.#hasNamedFile) return gap.olderVersions && gapWithin(gap, path)?.from === path;
      return gapWithin(gap, path)?.from === path || gapWithin(gap, path.replace(/[^/]$/, "$&/")) !== undefined;
    };
    for (const gap of gaps.filter(isWanted)) {
      const advice = "which the cluster had lost before the backup; restore an earlier --snapshot too";
      run.reporter.problem(corruptError(`${bucket} may lack ${gapText(gap)}, ${advice}`));
      result.damaged += 1;
    }
  }

  async restoreFiles(pages: readonly Page[], state: TargetState): Promise<void> {
    const { target, isAbsent } = state;
    const { run, cluster, repository, options, result, bucket } = this.#deps;
    const prefix = options.part?.path ?? "";
    const directory = prefix === "" || prefix.endsWith("/") ? prefix : `${prefix}/`;
    const gaps = new ListingGaps();
    const listing = isAbsent
      ? undefined
      : new Cursor(listHistories(cluster, { ...target, name: bucket }, { ...run.call, prefix, onGap: gaps.add }));
    try {
      for (const page of pages) {
        const entries = await repository.readPage(page).catch(rethrowUnlessCorrupt);
        if (entries instanceof QuorumError) {
          run.reporter.problem(
            corruptError(`cannot restore ${bucket}/${page.first} to ${page.last}: ${entries.message}`),
          );
          result.damaged += page.files;
          countSkipped(run, page.bytes, page.files);
          continue;
        }
        const files: FileWrites[] = [];
        const selectedEntries = entries.filter(({ path }) => path === prefix || path.startsWith(directory));
        for await (const { path, versions: saved } of historiesOf(selectedEntries)) {
          const listed = { saved, existing: (await listing?.find(path))?.versions ?? [] };
          const history = { saved, existing: await asBeforeEncryption({ cluster, call: run.call }, listed) };
          await this.#restoreWrappings(history);
          this.#hasNamedFile ||= path === prefix && path !== directory;
          const isLost = history.existing.length === 0 && gaps.mayHide(path) && (await this.#isLost(path));
          const file = isLost ? this.#planLost(saved) : this.#planHistory(history, state);
          if (file.entries.length > 0) files.push(file);
        }
        await this.#writeInOrder(files, target);
      }
    } finally {
      await listing?.close();
    }
  }

  #isLost(path: string): Promise<boolean> {
    const { run, cluster, bucket } = this.#deps;
    return unlessMissing(cluster.stat(`${bucket}/${path}`, run.call))
      .catch(rethrowUnlessCorrupt)
      .then((found) => found instanceof QuorumError);
  }

  /** What the cluster has lost may be newer than the backup, and only a write without a condition replaces it. */
  #planLost(saved: readonly Entry[]): FileWrites {
    const { run, options } = this.#deps;
    const entries = saved.filter((entry) => {
      const isCurrent = entry === saved.at(-1) && !entry.deleteMarker;
      if (isCurrent && options.overwrite && this.#shouldWrite(entry, undefined)) return true;
      if (isCurrent && !options.overwrite)
        this.#reportFailure(entry, conflict("the cluster has lost its record; --overwrite replaces it"));
      countSkipped(run, entry.size);
      return false;
    });
    return { entries, version: "lost", originOf: undefined };
  }

  /** Undoes a rewrap to a key that no gateway holds. It works in place, and so for older and locked versions too. */
  async #restoreWrappings(history: { saved: readonly Entry[]; existing: readonly ListedFile[] }): Promise<void> {
    const { namedKeys, options } = this.#deps;
    for (const existing of history.existing.filter(hasEnvelope)) {
      const saved = history.saved.find((entry) => isSame(entry, existing));
      if (!saved) continue;
      if (!(await namedKeys.needsSavedWrapping({ saved, existing }))) {
        await namedKeys.note(existing);
        continue;
      }
      this.#unreadable.add(saved);
      if (!options.overwrite) {
        this.#reportFailure(
          saved,
          conflict("the cluster has it under a key that no gateway holds; --overwrite mends that"),
        );
      } else if (options.dryRun || (await namedKeys.restoreWrapping(saved, existing))) {
        namedKeys.expect(saved);
        this.#countRestored(saved, options.dryRun ? "would restore" : "restored");
      } else this.#reportFailure(saved, conflict("it was written during the restore"));
    }
  }

  /**
   * If the file already has other versions in the cluster, restores at most the current one: older ones cannot be
   * inserted.
   *
   * A file that a user has uploaded again can look partly restored. So the remaining versions replace a current one
   * only with `overwrite`, or in a bucket that was created after the snapshot, as a bucket that a restore creates is.
   */
  #planHistory(
    history: { saved: readonly Entry[]; existing: readonly ListedFile[] },
    { target, originsFor, isNewerThanSnapshot }: TargetState,
  ): FileWrites {
    const { run, options, bucket } = this.#deps;
    const { existing } = history;
    // The whole history waits, since a version that is left out could not be inserted later.
    const [exposed] = history.saved.flatMap((entry, index) => {
      const isWanted = target.versioning === "enabled" || index === history.saved.length - 1;
      const refusal = isWanted && this.#exposureRefusal(entry);
      return refusal && !existing.some((file) => isSame(entry, file)) ? { entry, refusal } : [];
    });
    if (exposed) {
      this.#reportFailure(exposed.entry, exposed.refusal);
      for (const { size } of history.saved) countSkipped(run, size);
      return { entries: [], version: undefined, originOf: undefined };
    }
    // An earlier run has left the refused versions out, so they must not take part in the comparison.
    const saved = history.saved.filter((entry, index) => {
      const isOlder = target.versioning === "enabled" && index < history.saved.length - 1;
      if (!isOlder || !this.#isRefused(entry) || existing.some((file) => isSame(entry, file))) return true;
      this.#reportFailure(entry, plaintextError(this.#deps));
      countSkipped(run, entry.size);
      return false;
    });
    const current = existing.at(-1)?.isDeleteMarker ? undefined : existing.at(-1);
    // Without the current version, an older one would pass for it.
    const lacksCurrent = existing.length < saved.length && saved.slice(-1).some((entry) => this.#isRefused(entry));
    const canContinue =
      target.versioning === "enabled" && !lacksCurrent && isPartlyRestored({ saved, existing }, isSame);
    const getsHistory = canContinue && (!current || options.overwrite || isNewerThanSnapshot);
    if (canContinue && !getsHistory && existing.length < saved.length) {
      run.reporter.note(`${bucket}/${current?.path} may be partly restored; --overwrite adds its later versions`);
    }
    const entries = saved.filter((entry, index) => {
      const isCurrent = index === saved.length - 1 && !entry.deleteMarker;
      const isWritten = getsHistory
        ? this.#shouldWrite(entry, existing[index])
        : isCurrent && this.#shouldWrite(entry, current);
      if (!isWritten) countSkipped(run, entry.size);
      return isWritten;
    });
    const restored = { saved: getsHistory ? saved : entries, existing, isVersioned: getsHistory };
    const originOf = entries.length > 0 ? originsFor?.(restored) : undefined;
    return { entries, version: current?.version, originOf, isHistory: getsHistory };
  }

  /** Writes the first version of all files in parallel, then the second, and so on. */
  async #writeInOrder(files: readonly FileWrites[], target: Target): Promise<void> {
    const cacheOption = files.some(({ entries }) => entries.length > 1)
      ? { recent: new LRUCache<string, Buffer>({ max: recentPacksMax }) }
      : {};
    for (let round = 0, remainingFiles = files; remainingFiles.length > 0; round += 1) {
      const filesByEntry = new Map(
        remainingFiles.flatMap((file) => file.entries.slice(round, round + 1).map((entry) => [entry, file] as const)),
      );
      await readContents(this.#deps.run, [...filesByEntry.keys()], {
        ...cacheOption,
        act: async (entry, content) => {
          const file = filesByEntry.get(entry);
          if (file) await this.#write(entry, content, { file, target });
        },
      });
      remainingFiles = remainingFiles.filter(({ entries }) => entries.length > round + 1);
    }
  }

  /** Decides whether to write an entry. If not, counts it in the result. */
  #shouldWrite(entry: Entry, existing: ListedFile | undefined): boolean {
    const { options, result } = this.#deps;
    const exposureRefusal = this.#exposureRefusal(entry);
    if (existing && isSame(entry, existing)) result.unchanged += this.#unreadable.has(entry) ? 0 : 1;
    else if (entry.error !== undefined)
      this.#reportFailure(entry, corruptError(`it was unreadable during the backup: ${entry.error}`));
    else if (existing && !options.overwrite)
      this.#reportFailure(entry, conflict("the cluster has another version; --overwrite replaces it"));
    else if (this.#isRefused(entry)) this.#reportFailure(entry, plaintextError(this.#deps));
    else if (exposureRefusal) this.#reportFailure(entry, exposureRefusal);
    else if (options.dryRun) {
      this.#deps.namedKeys.expect(entry);
      this.#countRestored(entry, "would restore");
    } else return true;
    return false;
  }

  /** Why the entry cannot come back as protected as it was. */
  #exposureRefusal(entry: Entry): QuorumError | undefined {
    const { cluster, bucket, options } = this.#deps;
    if (entry.lacksAttributes && !options.allowsExposure) {
      const message = "the backup lacks its tags or its ACL, on which a Deny may depend; add --allow-exposure";
      return new QuorumError({ code: "permission_denied", message });
    }
    if (!entry.sealed) return undefined;
    return keyRefusal(entry, this.#key) ?? (options.allowsPlaintext ? undefined : sseRefusal(cluster, bucket));
  }

  #isRefused(entry: Entry): boolean {
    return this.#deps.obstacle !== undefined && entry.size > 0 && !hasEnvelope(entry);
  }

  async #write(
    entry: Entry,
    stored: StoredBytes,
    { file, target }: { readonly file: FileWrites; readonly target: Target },
  ): Promise<void> {
    const { version } = file;
    const { run, cluster, bucket } = this.#deps;
    const condition = version === undefined ? { ifAbsent: true } : version !== "lost" && { ifVersion: version };
    const lock = target.objectLock && lockOf(entry, run);
    const name = `${bucket}/${entry.path}`;
    const origin = file.originOf?.(entry);
    const callOptions = { ...run.call, ...condition, origin };
    try {
      if (entry.deleteMarker) {
        if (version === undefined && !origin) await addMarkerIfAbsent(run, cluster, { bucket, path: entry.path });
        else await cluster.delete(name, { ...callOptions, evenIfAbsent: true });
        file.version = undefined;
      } else {
        const content = entry.sealed ? openedContent(entry, stored, this.#key) : stored.unhashed;
        // The put hashes the content, and calls this before it commits.
        const attributes = ({ etag }: { readonly etag: string }) => {
          if (!entry.sealed) requireDigest(entry, etag);
          return attributesOf(entry);
        };
        const details = { ...(lock && { lock }), size: entry.size, attributes };
        const encryption = { ciphertext: hasEnvelope(entry), keepEncryption: !file.isHistory };
        await this.#deps.namedKeys.note(entry);
        file.version = (await cluster.put(name, content, { ...callOptions, ...details, ...encryption })).file.version;
      }
      this.#countRestored(entry, "restored");
    } catch (thrown) {
      const error = QuorumError.from(thrown);
      const { code, cause } = error;
      const isRefused = error.details.keyUnneeded ?? error.details.neededEncryption;
      if (code === "precondition_failed" || isRefused) {
        this.#reportFailure(entry, isRefused ? error : conflict("it was written during the restore"));
        // Give up the file's later versions too.
        file.entries = [];
      } else
        this.#reportFailure(
          entry,
          rethrowUnlessCorrupt(cause instanceof QuorumError && code === "corrupt" ? cause : thrown),
        );
    }
  }

  #countRestored({ path, size }: Entry, verb: string): void {
    const { run, result, bucket } = this.#deps;
    run.reporter.detail(`${verb} ${bucket}/${path}`);
    result.restored += 1;
    result.bytes += size;
  }

  #reportFailure({ path }: Entry, { code, message }: QuorumError): void {
    const { run, result, bucket } = this.#deps;
    run.reporter.problem(new QuorumError({ code, message: `${bucket}/${path} was not restored: ${message}` }));
    result[code === "corrupt" ? "damaged" : code === "permission_denied" ? "refused" : "conflicts"] += 1;
  }
}

/**
 * The attributes to restore. The gateway keeps a file's S3 ETag and checksums (its "facts") in an attribute that is
 * valid only while its field `of` equals the last digits of the cluster's etag. A file that was uploaded in parts is
 * restored in one piece, so its etag becomes its SHA-256, and `of` must be updated to match.
 */
function attributesOf(entry: Entry): Entry["attributes"] {
  if (entry.etag === entry.sha256) return entry.attributes;
  const facts = JSON.stringify({ ...s3FactsOf(entry), of: entry.sha256.slice(-s3FactsBoundDigits) });
  const attributes = { ...entry.attributes, [s3FactsAttribute]: facts };
  try {
    checkAttributes(new Map(Object.entries(attributes)));
    return attributes;
  } catch {
    // The file was not uploaded through S3, and has no room for another attribute.
    return entry.attributes;
  }
}

/** The settings that are restored before the files. */
function gatewaySettings(documents: SettingsDocuments): SettingsDocuments {
  return Object.fromEntries(
    settingKindsIn("requests").flatMap((kind) => (documents[kind] ? [[kind, documents[kind]]] : [])),
  );
}

/** Whether a bucket with these settings gets the saved ones: it has none of its own, or its restore was interrupted. */
function takesSavedSettings(present: SettingsDocuments, mayChangeSettings: boolean): boolean {
  const { encryption: _kept, ...existing } = gatewaySettings(present);
  const isAsCreated = Object.keys(existing).length === 0 || isDeepStrictEqual(existing, minioSettings);
  return isInterimPolicy(existing.policy) || (mayChangeSettings && isAsCreated);
}

function withClosure(policy: string | undefined, closure: readonly WrittenStatement[]): string {
  return withStatements(policy, [...writtenStatements(policy), ...closure]);
}

function isSame(entry: Entry, file: ListedFile): boolean {
  if (entry.deleteMarker || file.isDeleteMarker) return entry.deleteMarker === file.isDeleteMarker;
  if (file.etag !== entry.etag && file.etag !== entry.sha256) return false;
  const expected = Object.entries(file.etag === entry.etag ? entry.attributes : attributesOf(entry));
  const existing = new Map(Object.entries(file.attributes));
  return (
    expected.length === existing.size &&
    expected.every(
      ([name, value]) => existing.get(name) === value || (name === s3EnvelopeAttribute && hasSameNamedKey(entry, file)),
    )
  );
}

/** A rotation changes only the wrapping. The saved one must not come back, since its key may have been retired. */
function hasSameNamedKey(entry: Entry, file: ListedFile): boolean {
  const [saved, current] = [envelopeOf(entry), envelopeOf(file)];
  return (
    saved?.key !== undefined &&
    saved.key === current?.key &&
    saved.kind === current.kind &&
    saved.context === current.context
  );
}

function needsNamedKey(cluster: QuorumFs, encryption: SettingsDocuments["encryption"]): boolean {
  return encryption !== undefined && (encryption !== "AES256" || !cluster.buckets.areEncrypted());
}

function plaintextError({ bucket, obstacle }: RestorerDeps): QuorumError {
  const message = `it is not encrypted, and ${bucket} takes only encrypted content, but ${obstacle}`;
  return new QuorumError({ code: "permission_denied", message });
}

function conflict(message: string): QuorumError {
  return new QuorumError({ code: "precondition_failed", message });
}

function notFound(message: string): QuorumError {
  return new QuorumError({ code: "not_found", message });
}
