/** Moves the buckets of an S3 store into the cluster. See docs/guides/FROM-MINIO.md. */
import { setMaxListeners } from "node:events";
import type { QuorumFs } from "@quorumfs/client";
import { AcceptedKeys, KeyRecord } from "@quorumfs/client/keys";
import {
  assert,
  type Clock,
  type KeyService,
  countText,
  invalidArgument,
  noop,
  notFound,
  QuorumError,
  type Random,
  refused,
} from "@quorumfs/core";
import { obstacleToOrigins } from "../backup/restore-origins.js";
import { Retries } from "../replicate/retries.js";
import type { Reporter } from "../reporter.js";
import { S3Connection, type S3ConnectionOptions } from "../s3/adapters/s3-connection.js";
import { S3Retries } from "../s3/s3-retries.js";
import { unlessMissing } from "../unless-missing.js";
import { type BucketPass, forEachKey } from "./bucket-pass.js";
import type { Consent } from "./continuity.js";
import { type CopyCounts, copyKey } from "./copy-key.js";
import { compareCurrent } from "./current-objects.js";
import { requireKeyOfGateways } from "./encryption.js";
import { SourceLosses } from "./source-losses.js";
import { type Finding, leavesOut, type Verdicts } from "./finding.js";
import { autoEncryptionMessage, hiddenKeysMessage } from "./messages.js";
import { SettingsImport, type SettingsPlan } from "./settings.js";
import { type BucketFacts, SourceBucket } from "./source-bucket.js";
import { listBuckets, type ListedBucket } from "./source-listing.js";
import { type Survey, surveyBucket } from "./survey.js";
import { TargetBucket } from "./target-bucket.js";
import { Turns } from "./turns.js";
import { type VerifyCounts, verifyKey } from "./verify-key.js";
import { judgeRoom } from "../room.js";
import { isCopyOf } from "../history/version.js";
import { withHistories } from "../history/walk.js";

/** Beyond these, a key of a bucket may be reported twice. */
const failedKeysMax = 100_000;

type PlannedBucket = SettingsPlan["buckets"][number];

/** The caller hands each `finding` to its judgement. What has failed, differs or was not compared is a loss of content. */
export type ImportEvent =
  | ({ readonly event: "bucket" } & PlannedBucket & Readonly<Survey>)
  | ({ readonly event: "accounts" } & NonNullable<SettingsPlan["accounts"]>)
  | ({ readonly event: "finding"; readonly versionId?: string } & Finding);

export interface ImportOptions {
  readonly source: Omit<S3ConnectionOptions, "bucket">;
  /** An operator's. */
  readonly cluster: QuorumFs;
  /** Empty for all. */
  readonly buckets: readonly string[];
  /** Whether to include MinIO's users, groups and policies. */
  readonly accounts: boolean;
  /** Whether they were asked for by name. */
  readonly requiresAccounts: boolean;
  /** Whether to go on with buckets whose import has ended. */
  readonly again: boolean;
  readonly consent: Consent;
  /** The gateways' named keys. Without them, objects have only the encryption of the DataNodes. */
  readonly kms?: KeyService | undefined;
  readonly verdicts: Verdicts;
  readonly skipsUnreadable: boolean;
  readonly acceptsDamage: boolean;
  readonly parallel: number;
  /** How many small objects count as one of `parallel`. Default: 1. */
  readonly smallFilesAsOne?: number | undefined;
  readonly call: { readonly timeoutMs: number; readonly signal: AbortSignal };
  readonly stopping: AbortSignal;
  readonly clock: Clock;
  readonly random: Random;
  readonly reporter: Reporter;
  readonly onEvent: (event: ImportEvent) => Promise<void>;
}

interface Selection {
  readonly plan: SettingsPlan;
  readonly listed: readonly ListedBucket[];
  /** All that were asked for, and those of them that are not left out. */
  readonly asked: readonly string[];
  readonly names: readonly string[];
}

interface Surveyed {
  readonly losses: SourceLosses;
  readonly facts: BucketFacts;
  readonly missingBytes: number;
}

export class Import {
  /** Updated as the work goes on. */
  readonly copyCounts: CopyCounts = { copied: 0, bytes: 0, updated: 0, purged: 0 };
  readonly verifyCounts: VerifyCounts = { compared: 0, bytes: 0, current: 0 };
  readonly #options: ImportOptions;
  readonly #turns: Turns;
  readonly #keys: AcceptedKeys | undefined;
  /** By bucket: what the plan, or the beginning of this pass, has found. */
  readonly #surveyed = new Map<string, Surveyed>();

  constructor(options: ImportOptions) {
    this.#keys = options.kms && new AcceptedKeys(options.kms, new KeyRecord(options));
    this.#turns = new Turns(options, options.random);
    const stopping = AbortSignal.any([options.stopping, this.#turns.lost]);
    const outages = new Retries({ ...options, once: true, signal: stopping });
    // What still fails after the retries is reported, and owed to the next pass.
    const retries = new S3Retries({ ...options, signal: stopping, onRetry: (error) => outages.reportOutage(error) });
    this.#options = { ...options, stopping, source: { ...options.source, retries, isReadOnly: true } };
    setMaxListeners(0, options.call.signal, stopping);
  }

  /** Whether a later import has taken over one of the buckets. No further pass can then succeed. */
  get isTakenOver(): boolean {
    return this.#turns.lost.aborted;
  }

  /**
   * Reports what an import would do, and what it cannot carry over. Writes nothing.
   *
   * @param options.withRoom also report whether it fits onto the disks
   */
  async plan({ withRoom = false } = {}): Promise<void> {
    const { accounts, cluster, call, onEvent } = this.#options;
    const obstacle = await obstacleToOrigins(cluster, call);
    if (obstacle !== undefined) {
      throw refused(`an import must keep the times and ids of versions, but ${obstacle}`);
    }
    if (this.#keys) await requireKeyOfGateways(this.#keys);
    const selection = await this.#select(this.#settings(accounts));
    let isMinio = false;
    await this.#forEachBucket(selection, async (pass, bucket) => {
      const survey = await this.#survey(pass);
      await onEvent({ event: "bucket", ...bucket, ...survey });
      await this.#reportUploads(pass);
      await this.#report(hiddenFindings(pass.source));
      isMinio ||= pass.source.isMinio;
      if (pass.source.isMinio || survey.missing === 0) return;
      const message = "the listing does not show encryption and ACLs; what they lose is reported during the copy";
      await onEvent({ event: "finding", subject: `bucket ${bucket.name}`, message });
    });
    if (selection.plan.accounts) await onEvent({ event: "accounts", ...selection.plan.accounts });
    if (isMinio) await onEvent({ event: "finding", subject: "MinIO", message: hiddenKeysMessage });
    await this.#report(selection.plan.findings);
    const planned = [...this.#surveyed].map(([bucket, { missingBytes: bytes }]) => ({ bucket, bytes }));
    const room = withRoom && (await judgeRoom(cluster, planned, call));
    if (room) await this.#report([room]);
  }

  /** Follows {@link plan}, and writes nothing. @throws QuorumError `precondition_failed` if {@link copy} would stop */
  async check(): Promise<void> {
    this.#requireKeysForAutoEncryption();
    await this.#settings(this.#options.accounts).check([...this.#surveyed.keys()]);
  }

  /**
   * Copies what the cluster lacks, and follows what has changed.
   *
   * @param pass `first` and `last` include the accounts. `last` also looks for changes that the listing does not show,
   *   compares the current objects, and then turns on the settings that would have disturbed the import, such as lifecycle rules.
   * @throws QuorumError `precondition_failed`, before it changes anything, if the source may have had an accident
   */
  async copy(pass: "first" | "later" | "last"): Promise<void> {
    try {
      await this.#copy(pass);
    } finally {
      this.#surveyed.clear();
    }
  }

  async #copy(pass: "first" | "later" | "last"): Promise<void> {
    const { accounts, again, skipsUnreadable, acceptsDamage } = this.#options;
    const settings = this.#settings(accounts && pass !== "later");
    const selection = await this.#select(settings);
    const { names } = selection;
    this.#requireKeysForAutoEncryption();
    await this.#turns.take(names, { again });
    // The copy reports the same findings.
    const silent = { fail: async () => {}, lose: async () => {}, remark: noop };
    await this.#forEachBucket(selection, async (bucketPass, { name }) => {
      if (!this.#surveyed.has(name)) await this.#survey({ ...bucketPass, ...silent });
    });
    await this.#report([...selection.plan.findings, ...(await settings.prepare(names))]);
    const [counts, isThorough] = [this.copyCounts, pass === "last"];
    await this.#forEachBucket(selection, async (bucketPass, { name }) => {
      const checkTurn = () => this.#turns.check(name);
      const sourceLosses = this.#surveyed.get(name)?.losses;
      assert(sourceLosses !== undefined, "every bucket is surveyed before it is copied");
      const copyPass = { ...bucketPass, sourceLosses, counts, isThorough, skipsUnreadable, acceptsDamage, checkTurn };
      await forEachKey(copyPass, (histories) => copyKey(copyPass, histories));
      if (pass !== "last") return;
      const mend = (key: string) => withHistories(copyPass, key, (histories) => copyKey(copyPass, histories));
      // What any other store has left out is unexplained, and may be more than the current objects show.
      await compareCurrent(bucketPass, { allowsChanges: true, mend: bucketPass.source.isSeaweedFs ? mend : undefined });
      await this.#reportUploads(bucketPass);
    });
    if (pass !== "last") return;
    for (const name of names) await this.#turns.check(name);
    await this.#report(await settings.finish(names));
    await this.#turns.end(names);
  }

  /** Reports every difference as a problem. Writes nothing. */
  async verify({ readsContent }: { readonly readsContent: boolean }): Promise<void> {
    const settings = this.#settings(this.#options.accounts);
    const selection = await this.#select(settings);
    await this.#report(selection.plan.findings);
    let isMinio = false;
    await this.#forEachBucket(selection, async (bucketPass) => {
      const verifyPass = { ...bucketPass, counts: this.verifyCounts, readsContent };
      await forEachKey(verifyPass, (histories) => verifyKey(verifyPass, histories));
      this.verifyCounts.current += await compareCurrent(bucketPass, { allowsChanges: false });
      isMinio ||= bucketPass.source.isMinio;
    });
    if (isMinio) await this.#report([{ subject: "MinIO", message: hiddenKeysMessage }]);
    const beyond = this.#options.buckets.length === 0 ? await settings.bucketsBeyond(selection.asked) : [];
    const differences = [...beyond, ...(await settings.verify(selection.names))];
    await this.#report(differences.map((difference) => ({ ...difference, part: "content" })));
  }

  #requireKeysForAutoEncryption(): void {
    const { kms, cluster } = this.#options;
    if (!kms && cluster.buckets.autoEncryption().isOn) throw refused(autoEncryptionMessage);
  }

  #settings(accounts: boolean): SettingsImport {
    const { source, cluster, call, consent, kms, verdicts, requiresAccounts } = this.#options;
    const versions = {
      tallies: () => [...this.#surveyed.values()].map(({ losses }) => losses.tally),
      hasWitness: () => this.#hasWitness(),
    };
    return new SettingsImport({ source, cluster, call, accounts, requiresAccounts, verdicts, consent, versions, kms });
  }

  async #survey(pass: BucketPass): ReturnType<typeof surveyBucket> {
    const { facts } = pass.source;
    const losses = new SourceLosses(facts.name);
    const survey = await surveyBucket(pass, losses);
    this.#surveyed.set(facts.name, { losses, facts, missingBytes: survey.missingBytes });
    return survey;
  }

  /** Asks the source again, since the survey may be hours old. */
  async #hasWitness(): Promise<boolean> {
    for (const { losses, facts } of this.#surveyed.values()) {
      const source = new SourceBucket(this.#options.source, facts);
      try {
        for (const copy of losses.witnesses) {
          for await (const version of source.versions(copy.key)) {
            if (version.key !== copy.key) break;
            if (isCopyOf(copy, version)) return true;
          }
        }
      } finally {
        source.close();
      }
    }
    return false;
  }

  async #select(settings: SettingsImport): Promise<Selection> {
    const { source, cluster, call, buckets: wanted } = this.#options;
    const connection = new S3Connection({ ...source, bucket: "" });
    const listed = await listBuckets(connection)
      .catch((thrown: unknown): readonly ListedBucket[] => {
        // A key for some buckets need not have the right to list them all.
        const { code, message } = QuorumError.from(thrown);
        if (code !== "permission_denied") throw thrown;
        const advice = "name the buckets, or use a key that has s3:ListAllMyBuckets";
        if (wanted.length === 0) throw new QuorumError({ code, message: `${message}; ${advice}`, cause: thrown });
        return wanted.map((name) => ({ name, createdMs: undefined }));
      })
      .finally(() => connection.close());
    // The gateway may have taken over the store's address. Compared with itself, a cluster would lack nothing.
    const ownCreatedMs = new Map((await cluster.buckets.list(call)).map((own) => [own.name, own.createdAt.getTime()]));
    if (listed.some(({ name, createdMs }) => createdMs !== undefined && createdMs === ownCreatedMs.get(name)))
      throw invalidArgument(`${source.endpoint.origin} is a gateway of this cluster; give the URL of the other store`);
    const unknown = wanted.find((name) => !listed.some((bucket) => bucket.name === name));
    if (unknown !== undefined) throw notFound(`${source.endpoint.origin} has no bucket ${unknown}`);
    const asked = wanted.length > 0 ? [...new Set(wanted)] : listed.map(({ name }) => name);
    const plan = await settings.plan(asked);
    return { plan, listed, asked, names: plan.buckets.map(({ name }) => name) };
  }

  async #forEachBucket(
    { plan, listed }: Selection,
    walk: (pass: BucketPass, bucket: PlannedBucket) => Promise<void>,
  ): Promise<void> {
    const { source: store, cluster, random, call, stopping, kms, verdicts, onEvent } = this.#options;
    const { parallel, smallFilesAsOne = 1 } = this.#options;
    const encryptors = { hasNamedKeys: kms !== undefined, areDisksEncrypted: cluster.buckets.areEncrypted() };
    for (const bucket of plan.buckets) {
      const { name, versioning, objectLock: hasObjectLock, isCurrentOnly } = bucket;
      const info = await unlessMissing(cluster.buckets.info(name, call));
      const state = info ? (info.versioning ? "versioned" : "unversioned") : "absent";
      const keys = { kms: this.#keys, encryption: info?.encryption };
      const target = new TargetBucket({
        ...keys,
        cluster,
        name,
        state,
        sourceUrl: store.endpoint.origin,
        random,
        call,
      });
      const createdMs = listed.find((other) => other.name === name)?.createdMs;
      const facts = { name, createdMs, isVersioned: versioning !== undefined, hasObjectLock, isCurrentOnly };
      const source = new SourceBucket(store, facts);
      const remarks = new Map<string, number>();
      const remark = (text: string): void => void remarks.set(text, (remarks.get(text) ?? 0) + 1);
      const failedKeys = new Set<string>();
      const hasFailed = (key: string): boolean => failedKeys.has(key);
      const lose: BucketPass["lose"] = async ({ key, id = "null" }, losses) => {
        for (const loss of losses) {
          if (leavesOut(verdicts, loss) && failedKeys.size < failedKeysMax) failedKeys.add(key);
          await onEvent({
            event: "finding",
            subject: `${name}/${key}`,
            ...(id !== "null" && { versionId: id }),
            ...loss,
          });
        }
      };
      const fail: BucketPass["fail"] = (what, message) => lose(what, [{ part: "content", message }]);
      try {
        await walk(
          {
            source,
            target,
            ...encryptors,
            verdicts,
            parallel,
            smallFilesAsOne,
            stopping,
            fail,
            lose,
            hasFailed,
            remark,
          },
          bucket,
        );
      } finally {
        source.close();
        for (const [text, count] of remarks)
          await onEvent({
            event: "finding",
            subject: `bucket ${name}`,
            message: `${countText(count, "version")} ${text}`,
          });
      }
    }
  }

  async #reportUploads({ source }: BucketPass): Promise<void> {
    const message = await source.unfinishedUpload().then(
      (key) => key && `unfinished multipart uploads, such as that of ${key}, are not copied`,
      (thrown: unknown) => `unfinished multipart uploads, if any, are not copied: ${QuorumError.from(thrown).message}`,
    );
    if (message) await this.#options.onEvent({ event: "finding", subject: `bucket ${source.facts.name}`, message });
  }

  async #report(findings: readonly Finding[]): Promise<void> {
    for (const finding of findings) await this.#options.onEvent({ event: "finding", ...finding });
  }
}

/** The plan's forecast from the first object. The copy judges each version by itself. */
function hiddenFindings({ hidden, facts }: SourceBucket): Finding[] {
  return [...hidden].map((subresource) => ({
    subject: `bucket ${facts.name}`,
    part: subresource === "tagging" ? "denials" : "locks",
    message: `the objects whose ${subresource} the source's key may not read`,
    right: {
      tagging: "s3:GetObjectTagging",
      retention: "s3:GetObjectRetention",
      "legal-hold": "s3:GetObjectLegalHold",
    }[subresource],
  }));
}
