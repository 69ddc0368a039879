/**
 * Restores a bucket's configuration. A snapshot has it in two parts: `settings` (quorums, durability and so on) and
 * `documents` (policy, CORS rules, lifecycle rules and so on), which the SDK's `buckets.settings` calls "settings" too.
 *
 * An existing bucket keeps what it has. The steps only set what they may; what the bucket then lacks is judged once, at
 * the end. A dry run takes the same steps, on this object's picture of the bucket.
 */
import { isDeepStrictEqual } from "node:util";
import type { BucketInfo, BucketSettings as Documents, QuorumFs } from "@quorumfs/client";
import {
  isInternalBucket,
  isPolicyPublic,
  minioSettings,
  partOfSetting,
  publicAccessBlock,
  QuorumError,
  type SettingKind,
  settingKindsIn,
  settingTable,
  withStatements,
  type WrittenStatement,
  writtenStatements,
  spelledOutSchedule,
} from "@quorumfs/core";
import { unlessDenied } from "../unless-missing.js";
import type { Restoration } from "./restoration.js";
import {
  denialsOf,
  hasBlock,
  interimPolicy,
  isInterimPolicy,
  missingStatements,
  policyOfCopy,
} from "./restore-policy.js";

type ClusterStatus = Awaited<ReturnType<QuorumFs["status"]>>;

/** The bucket while its files are written. */
export interface Target extends Pick<Documents, "versioning" | "objectLock" | "lifecycle"> {
  /** The rules that it gets after the files. */
  readonly laterLifecycle: Documents["lifecycle"];
}

export class SettingsRestorer {
  readonly #restoration: Restoration;
  readonly #status: ClusterStatus;
  readonly #saved: Documents;
  /** Whether the bucket gets the settings that it lacks. */
  readonly #mayChange: boolean;
  readonly #isCopy: boolean;
  #present: Documents;
  /** The documents that wait for the end, behind an interim policy. */
  #last: Documents | undefined;

  constructor(restoration: Restoration, status: ClusterStatus) {
    const { saved, bucket, before, settingsBefore, isRebuild } = restoration;
    this.#restoration = restoration;
    this.#status = status;
    this.#saved = { ...saved.documents, ...pick(saved.settings, settingKindsIn("protection")) };
    this.#mayChange = !before || isRebuild;
    this.#isCopy = bucket !== saved.name;
    this.#present = settingsBefore ?? pick(before ?? {}, settingKindsIn("protection"));
  }

  /**
   * Creates the bucket, and gives it what protects the files from the first one on.
   *
   * @param closure statements that its policy gets in any case
   */
  async prepare(closure: readonly WrittenStatement[]): Promise<Target> {
    const { saved, bucket, before } = this.#restoration;
    // Before the bucket is created, since it may refuse.
    if (this.#isCopy && !before) policyOfCopy(this.#saved.policy, { from: saved.name, to: bucket });
    await this.#restoreStorage(before ? await this.#addVersioning(before) : await this.#create());
    await this.#restoreDocuments(closure);
    const laterLifecycle = this.#mayChange && !this.#isCopy ? this.#saved.lifecycle : undefined;
    return { ...pick(this.#present, ["versioning", "objectLock", "lifecycle"]), laterLifecycle };
  }

  /** Call it after the files. */
  async finish(): Promise<void> {
    await this.#restoreProtection();
    await this.#restoreRules();
    await this.#restoreEncryption();
    // Last, since the bucket's policy may deny the steps above.
    if (this.#last) await this.#setDocuments(this.#last);
    for (const kind of settingKindsIn("protection", "requests", "rules")) if (this.#lacks(kind)) this.#lose(kind);
  }

  /** A default retention would lock versions that had no lock, so it follows the files. */
  get #versioningForFiles(): Documents {
    const { versioning, objectLock } = this.#saved;
    return { ...(versioning && { versioning: "enabled" }), ...(objectLock && { objectLock: {} }) };
  }

  get #quorums() {
    const { replicas, readQuorum, writeQuorum } = this.#restoration.saved.settings;
    return replicas === this.#status.replicas ? { readQuorum, writeQuorum } : undefined;
  }

  /** @returns undefined in a dry run */
  async #create(): Promise<BucketInfo | undefined> {
    const { run, cluster, options, result, saved, bucket } = this.#restoration;
    const { durability, audit, replicas } = saved.settings;
    if (!this.#quorums)
      run.reporter.note(`${bucket} gets the default quorums: N was ${replicas} and is ${this.#status.replicas}`);
    result.buckets.push(bucket);
    this.#present = this.#versioningForFiles;
    if (options.dryRun) return undefined;
    const settings = { ...this.#quorums, ...this.#versioningForFiles, durability, audit, ignoresMinioRules: true };
    return cluster.buckets.create(bucket, { ...run.call, ...settings });
  }

  async #addVersioning(before: BucketInfo): Promise<BucketInfo> {
    const { isRebuild, saved } = this.#restoration;
    // A bucket with durability `memory` cannot have versions, and a suspended one cannot have Object Lock.
    const mayGetIt = isRebuild && before.durability === saved.settings.durability && before.versioning !== "suspended";
    const lacking = settingKindsIn("protection").filter((kind) => before[kind] === undefined);
    if (mayGetIt) await this.#set(pick(this.#versioningForFiles, lacking));
    return before;
  }

  /** The settings that are no documents. */
  async #restoreStorage(info: BucketInfo | undefined): Promise<void> {
    if (!info) return;
    const { run, cluster, options, saved, bucket } = this.#restoration;
    const { call, reporter } = run;
    const { durability, audit, feedKeepMs, store } = saved.settings;
    const { defaultScheme } = this.#status;
    const getsAudit = this.#mayChange && info.audit === "off" && audit !== "off";
    const getsFeed = this.#mayChange && info.feedKeepMs === undefined && feedKeepMs !== undefined;
    const getsStore = this.#mayChange && info.store?.scheme === defaultScheme && store !== undefined;
    if (getsAudit && !options.dryRun) await cluster.buckets.setAudit(bucket, audit, call);
    if (getsFeed && !options.dryRun) await cluster.buckets.setFeed(bucket, feedKeepMs, call);
    if (getsStore && !options.dryRun) {
      // A smaller cluster may have no room for the scheme. Restore the files anyway.
      await cluster.buckets.setStore(bucket, store, call).catch((thrown: unknown) => {
        const { code, message } = QuorumError.from(thrown);
        if (code !== "precondition_failed") throw thrown;
        reporter.note(`${bucket} keeps ${defaultScheme ?? "N copies"}: ${message}`);
      });
    }
    const present = new Map(Object.entries(info));
    const differences = Object.entries({
      ...{ ...this.#quorums, durability },
      ...(!getsAudit && audit !== "off" && { audit }),
      ...(!getsFeed && { feedKeepMs }),
      ...(!getsStore && { store }),
    }).filter(([name, value]) => value !== undefined && !isDeepStrictEqual(present.get(name), value));
    if (differences.length === 0 || !this.#isAsked) return;
    const values = differences.map(([name, value]) => `${name} ${JSON.stringify(value)}`).join(", ");
    const message = `it keeps its own settings; the backup has ${values}`;
    options.judgement.lose({ part: "settings", subject: `bucket ${bucket}`, message });
  }

  /** The policy, the public access block and so on. A copy under another name stays private, and keeps each Deny. */
  async #restoreDocuments(closure: readonly WrittenStatement[]): Promise<void> {
    const { run, saved: savedBucket, bucket } = this.#restoration;
    const saved = requestSettings(this.#saved);
    if (Object.keys(saved).length === 0) {
      await this.#close(closure);
      if (this.#isCopy && this.#mayChange && !isInternalBucket(bucket)) await this.#ignorePublicAcls();
      return;
    }
    const condition = await this.#read();
    if (!condition || !takesSavedSettings(this.#present, this.#mayChange)) return this.#close(closure);
    const { policy, acl: _acl, ...others } = saved;
    const block = { ...(others.publicAccessBlock ?? publicAccessBlock(false)), ignorePublicAcls: true };
    const denials = this.#isCopy && policyOfCopy(policy, { from: savedBucket.name, to: bucket });
    const open = this.#isCopy ? { ...others, publicAccessBlock: block, ...(denials && { policy: denials }) } : saved;
    const desired = closure.length > 0 ? { ...open, policy: withClosure(open.policy, closure) } : open;
    // Without TLS, there is no key, and no policy applies to the restore.
    const ownKey = this.#status.key?.name;
    if (ownKey === undefined || denialsOf(policy, savedBucket.name).length === 0)
      return this.#setDocuments(desired, condition);
    run.reporter.note(`only ${ownKey} can use ${bucket} until its restore is complete, because its policy has a Deny`);
    await this.#setDocuments({ ...desired, policy: interimPolicy(ownKey) }, condition);
    this.#last = desired;
  }

  async #close(closure: readonly WrittenStatement[]): Promise<void> {
    if (closure.length === 0) return;
    const condition = await this.#read();
    if (!condition) {
      const message = `this key may not read the settings of ${this.#restoration.bucket}, and so cannot close it`;
      throw new QuorumError({ code: "permission_denied", message });
    }
    const policy = withClosure(this.#present.policy, closure);
    await this.#setDocuments({ policy, ...pick(this.#present, ["publicAccessBlock"]) }, condition);
  }

  /** Keeps a new copy private when the original has no settings: its files may still have public ACLs. */
  async #ignorePublicAcls(): Promise<void> {
    const { run, bucket } = this.#restoration;
    const block = { ...publicAccessBlock(false), ignorePublicAcls: true };
    await this.#set({ publicAccessBlock: block }).catch((thrown: unknown) => {
      // The block needs the right `all` and a fully upgraded cluster, which the rest of this restore does not.
      const { code, message } = QuorumError.from(thrown);
      if (code !== "permission_denied" && code !== "precondition_failed") throw thrown;
      run.reporter.note(`files with a public ACL are public in ${bucket} too, because it got no block: ${message}`);
    });
  }

  async #restoreProtection(): Promise<void> {
    if (!this.#mayChange) return;
    await this.#read();
    const { objectLock, quotaBytes } = this.#present;
    // The restore itself has turned on versioning and Object Lock.
    const isUnset = {
      versioning: !this.#restoration.before?.versioning && this.#present.versioning !== undefined,
      objectLock: objectLock !== undefined && !objectLock.defaultRetention,
      quotaBytes: quotaBytes === undefined,
    };
    const kinds = settingKindsIn("protection").filter((kind) => isUnset[kind] && this.#lacks(kind));
    await this.#set(pick(this.#saved, kinds));
  }

  /**
   * They follow the files, so that restoring those sends no notifications. A copy under another name gets none: it
   * should not expire files or send the original's notifications.
   */
  async #restoreRules(): Promise<void> {
    const { run, cluster, options } = this.#restoration;
    if (!this.#mayChange || this.#isCopy) return;
    for (const kind of settingKindsIn("rules").filter((one) => this.#saved[one])) {
      const condition = await this.#read();
      if (!condition || this.#present[kind]) continue;
      if (kind === "notifications" && !options.dryRun) {
        const missingTargets = new Set(this.#saved.notifications?.map(({ target }) => target));
        for (const name of await cluster.notificationTargets.list(run.call)) missingTargets.delete(name);
        for (const name of missingTargets) await cluster.notificationTargets.add(name, run.call);
      }
      await this.#set(pick(this.#saved, [kind]), condition);
    }
  }

  /** Follows the files, because it would refuse those that are older than the setting, and so not encrypted. */
  async #restoreEncryption(): Promise<void> {
    const { run, cluster, bucket, isNewerThanSnapshot } = this.#restoration;
    const { encryption } = this.#saved;
    if (!encryption || !(this.#mayChange || isNewerThanSnapshot)) return;
    if (!(await this.#read()) || this.#present.encryption) return;
    await this.#set({ encryption });
    if (encryption !== "AES256" || !cluster.buckets.areEncrypted())
      run.reporter.note(`${bucket} asks for encryption, so the gateways and SuperNodes need its key`);
  }

  /** A restore of one file or directory does not ask for the bucket's settings. */
  get #isAsked(): boolean {
    return !this.#restoration.options.part?.path;
  }

  #lacks(kind: SettingKind): boolean {
    const { saved: savedBucket, bucket } = this.#restoration;
    const [saved, present] = [this.#saved, this.#present];
    if (saved[kind] === undefined || isDeepStrictEqual(saved[kind], present[kind])) return false;
    if (kind === "snapshotSchedule") return !isDeepStrictEqual(spelledOutSchedule(saved[kind]), present[kind]);
    if (kind === "publicAccessBlock") return !hasBlock(present, saved);
    if (kind === "objectLock") return !present.objectLock || saved.objectLock?.defaultRetention !== undefined;
    return kind !== "policy" || missingStatements(saved, present, { from: savedBucket.name, to: bucket }).length > 0;
  }

  #lose(kind: SettingKind): void {
    const { options, bucket } = this.#restoration;
    if (!this.#isAsked) return;
    const { judgement } = options;
    // The files have been judged by what protects them, so none is left out here.
    const part = judgement.verdictOn(partOfSetting[kind]) === "left out" ? "settings" : partOfSetting[kind];
    const value = kind === "policy" ? "" : ` ${JSON.stringify(this.#saved[kind])}`;
    const message = `it lacks the saved ${settingTable[kind].title}${value}, because ${this.#reasonForLoss()}`;
    judgement.lose({ part, subject: `bucket ${bucket}`, message });
  }

  #reasonForLoss(): string {
    const { saved, before, settingsBefore } = this.#restoration;
    if (settingsBefore) return "it existed, and keeps its own settings";
    if (before || !this.#isCopy) return "this key may not read its settings";
    return `a copy under another name gets no rules and no grants from ${saved.name}`;
  }

  /** Catches up with what others have set. @returns the condition for a change; undefined if the key may not read */
  async #read(): Promise<{ readonly ifRevision?: number } | undefined> {
    const { run, cluster, options, bucket, before, settingsBefore } = this.#restoration;
    if (options.dryRun) return before && !settingsBefore ? undefined : {};
    const found = await unlessDenied(cluster.buckets.settings(bucket, run.call));
    if (found) this.#present = found.settings;
    return found && { ifRevision: found.revision };
  }

  async #setDocuments(documents: Documents, condition = {}): Promise<void> {
    const { policy, acl, publicAccessBlock: block } = documents;
    // The public access block may be newer than a public policy or ACL, and would refuse them if it were set with them.
    const isBlocked =
      (block?.blockPublicAcls && acl) ||
      (block?.blockPublicPolicy && policy && isPolicyPublic(policy, this.#restoration.bucket));
    if (!isBlocked) return this.#set(documents, condition);
    const unblocked = { ...block, blockPublicAcls: false, blockPublicPolicy: false };
    await this.#set({ ...documents, publicAccessBlock: unblocked }, condition);
    await this.#set({ publicAccessBlock: block });
  }

  async #set(change: Documents, condition = {}): Promise<void> {
    const { run, cluster, options, bucket } = this.#restoration;
    if (Object.keys(change).length === 0) return;
    const { snapshotSchedule: schedule } = change;
    const documents = { ...change, ...(schedule && { snapshotSchedule: spelledOutSchedule(schedule) }) };
    if (!options.dryRun) await cluster.buckets.setSettings(bucket, documents, { ...run.call, ...condition });
    this.#present = { ...this.#present, ...change };
  }
}

/** Whether a bucket with these settings gets the saved ones: it has none of its own, or its restore was interrupted. */
export function takesSavedSettings(present: Documents, mayChange: boolean): boolean {
  const existing = requestSettings(present);
  const isAsCreated = Object.keys(existing).length === 0 || isDeepStrictEqual(existing, minioSettings);
  return isInterimPolicy(existing.policy) || (mayChange && isAsCreated);
}

/** The settings that are restored before the files. */
function requestSettings(documents: Documents): Documents {
  const { encryption: _afterFiles, ...settings } = pick(documents, settingKindsIn("requests"));
  return settings;
}

function pick<Kind extends SettingKind>(documents: Pick<Documents, NoInfer<Kind>>, kinds: readonly Kind[]): Documents {
  return Object.fromEntries(kinds.flatMap((kind) => (documents[kind] ? [[kind, documents[kind]]] : [])));
}

function withClosure(policy: string | undefined, closure: readonly WrittenStatement[]): string {
  return withStatements(policy, [...writtenStatements(policy), ...closure]);
}
