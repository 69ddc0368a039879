/**
 * The part of an import that is not objects: buckets with their settings, and MinIO's accounts. Every call reads the
 * source and the cluster anew and writes only the difference, so each can be repeated, also after a kill.
 */
import {
  type BucketVersioning,
  checkBucketName,
  isInternalBucket,
  type KeyService,
  QuorumError,
  type SettingKind,
  settingTable,
} from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";
import { inParallel } from "../in-parallel.js";
import { type AccountChanges, planAccounts } from "./access.js";
import {
  admit,
  checkSettings,
  claim,
  type PresentBucket,
  type SettingItem,
  createBucket,
  holdsFiles,
  interimSettings,
  itemsOf,
  presentBucket,
  requireRoom,
  sayKept,
  type SourceBucket,
  type Stage,
  writeSettings,
} from "./bucket-settings.js";
import { type Consent, isProven, requireContinuity, type Tally } from "./continuity.js";
import type { Destination } from "../stored-json.js";
import { isSame, type Item, Ledger } from "./ledger.js";
import { readMinioAccounts } from "./minio-accounts.js";
import { type Finding, leavesOut, reasonOf, sayTo, type Verdicts } from "./finding.js";
import { SettingsStore, type StoreOptions } from "./settings-store.js";
import { readSourceSettings } from "./source-settings.js";

/** Each bucket takes about 15 small requests, one after the other. */
const parallel = 8;

export interface SettingsImportOptions extends Destination {
  readonly source: StoreOptions;
  /** Whether to import MinIO's users, service accounts, groups and policies. */
  readonly accounts: boolean;
  /** Whether they were asked for by name, and so are missed from a store that cannot give them out. */
  readonly requiresAccounts?: boolean;
  readonly verdicts: Verdicts;
  readonly kms?: KeyService | undefined;
  readonly consent: Consent;
  /** What the listings have shown of the buckets' versions. They are judged together with the settings and accounts. */
  readonly versions: {
    readonly tallies: () => readonly Tally[];
    /** Whether the source has, right now, a version exactly as it was copied. */
    readonly hasWitness: () => Promise<boolean>;
  };
}

export interface SettingsPlan {
  /** Without those that are left out. */
  readonly buckets: readonly {
    readonly name: string;
    /** Whether the cluster has it. */
    readonly exists: boolean;
    readonly versioning?: BucketVersioning;
    readonly objectLock: boolean;
    /** The source does not tell whether it has versions, so only the current objects are copied. */
    readonly isCurrentOnly?: true;
    /** The names of its other settings, for people. */
    readonly settings: readonly string[];
  }[];
  /** Undefined if none are imported. */
  readonly accounts: AccountChanges["counts"] | undefined;
  /** All that is not carried over, is changed, or stays as the cluster has it. */
  readonly findings: readonly Finding[];
}

interface ReadBucket extends SourceBucket {
  readonly exists: boolean;
}

interface Reading {
  readonly store: SettingsStore;
  readonly ledger: Ledger;
  /** Without those that are left out. */
  readonly buckets: readonly ReadBucket[];
  readonly findings: Finding[];
}

/** No call retries. All take the names of buckets, which are the same on both sides, and need the right to operate. */
export class SettingsImport {
  readonly #options: SettingsImportOptions;
  readonly #said = new Set<string>();

  constructor(options: SettingsImportOptions) {
    this.#options = options;
  }

  /** Writes nothing. @throws QuorumError `precondition_failed` if a bucket of the cluster is not fit for the import */
  async plan(names: readonly string[]): Promise<SettingsPlan> {
    const reading = await this.#read(names);
    const { store, findings } = reading;
    const buckets = [];
    for (const { name, final, exists } of reading.buckets) {
      // Every bucket from MinIO drops leading slashes, so that is not worth a mention.
      const { versioning, objectLock, leadingSlash: _, ...others } = final;
      const settings = Object.entries(others).flatMap(([kind, value]) =>
        value ? settingTable[kind as SettingKind].title : [],
      );
      buckets.push({
        name,
        exists,
        ...(versioning && { versioning }),
        objectLock: !!objectLock,
        settings,
        ...(!("versioning" in final) && { isCurrentOnly: true as const }),
      });
    }
    const accounts = await this.#accounts(reading);
    const sites = store.isMinio ? await store.admin("site-replication/info") : undefined;
    if (sites?.outcome === "found" && /"enabled":\s*true/.test(sites.bytes.toString())) {
      sayTo(findings, "site replication")("it is not carried over; see `quorumfs replicate`", "settings");
    }
    this.#unsaid(findings);
    return { buckets, accounts: accounts?.counts, findings };
  }

  /** Writes nothing. @throws QuorumError as {@link prepare} */
  async check(names: readonly string[]): Promise<void> {
    await this.#judge(await this.#read(names));
  }

  /**
   * Makes the buckets ready for the objects, and imports the accounts.
   *
   * @returns the findings that no call has returned yet
   * @throws QuorumError as {@link plan}, or if the source may have had an accident; before it changes anything
   */
  prepare(names: readonly string[]): Promise<readonly Finding[]> {
    return this.#apply(names, "interim");
  }

  /** Gives the buckets all their settings, after the last object. Otherwise like {@link prepare}. */
  finish(names: readonly string[]): Promise<readonly Finding[]> {
    return this.#apply(names, "final");
  }

  /** Writes nothing. @returns how the cluster differs from the source, apart from the losses that {@link plan} finds */
  async verify(names: readonly string[]): Promise<readonly Finding[]> {
    const reading = await this.#read(names);
    const differences: Finding[] = [];
    const describe = ({ present, wanted }: { present: unknown; wanted: unknown }) =>
      present === undefined ? "missing here" : wanted === undefined ? "not in the source" : "not as in the source";
    const isNews = (item: Item, verdict: SettingItem["verdict"]) =>
      verdict === "write" || (verdict === "keep" && item.wanted === undefined);
    for (const { name, final } of reading.buckets) {
      const say = (message: string) => differences.push({ subject: `bucket ${name}`, message });
      const present = await presentBucket(this.#options, name);
      if (!present) say("missing here");
      for (const item of present ? itemsOf(reading.ledger, present, final) : []) {
        if (isNews(item, item.verdict)) say(`${settingTable[item.kind].title} ${describe(item)}`);
      }
    }
    const accounts = await this.#accounts(reading);
    for (const item of accounts?.items ?? []) {
      if (isNews(item, reading.ledger.verdict(item)))
        differences.push({ subject: item.subject, message: describe(item) });
    }
    return differences;
  }

  /** Writes nothing. @param names all that the source has @returns the other buckets that were imported from it */
  async bucketsBeyond(names: readonly string[]): Promise<readonly Finding[]> {
    const { source, cluster, call } = this.#options;
    const ledger = await Ledger.open(this.#options, source.endpoint);
    const message =
      "it was imported, but the source no longer lists it; delete it here, or name the buckets to compare";
    return (await cluster.buckets.list(call))
      .filter(({ name, id }) => ledger.has(`bucket/${id}`) && !names.includes(name))
      .map(({ name }) => ({ subject: `bucket ${name}`, message }));
  }

  async #apply(names: readonly string[], stage: Stage): Promise<readonly Finding[]> {
    const reading = await this.#read(names);
    const { ledger, findings } = reading;
    const destination = { ...this.#options, ledger };
    const { found, accountItems } = await this.#judge(reading);
    const changes: { present: PresentBucket; items: SettingItem[] }[] = [];
    for (const { bucket, present: existing } of found) {
      const present = existing ?? (await createBucket(destination, bucket));
      if (!existing) claim(ledger, bucket, present);
      changes.push({ present, items: itemsOf(ledger, present, bucket[stage]) });
    }
    const accountWrites = accountItems.filter((item) => ledger.verdict(item) === "write");
    const bucketItems = changes.flatMap(({ items }) => items.filter(({ verdict }) => verdict !== "keep"));
    await ledger.change([...bucketItems, ...accountItems], async () => {
      // Buckets first, so that their policies hold from the moment that the keys work.
      await writeAll(destination, changes);
      for (const { write } of accountWrites) await write();
    });
    return this.#unsaid(findings);
  }

  /** Checks everything that can refuse a change. @returns the buckets and accounts as the cluster has them */
  async #judge(reading: Reading) {
    const { store, ledger } = reading;
    const { consent, versions } = this.#options;
    await requireRoom(this.#options, reading.buckets);
    const found = [];
    const settings: Item[] = [];
    for (const bucket of reading.buckets) {
      const present = await presentBucket(this.#options, bucket.name);
      found.push({ bucket, present });
      if (!present) continue;
      await admit({ ...this.#options, ledger }, bucket, present);
      checkSettings(present, itemsOf(ledger, present, bucket.final));
      // MinIO cannot lose this one, so it must not make its losses look smaller.
      const { leadingSlash: _, ...stored } = bucket.final;
      // A setting that is only postponed or stands in for the final one is not the source's doing.
      const items = itemsOf(ledger, present, stored).filter(({ verdict }) => verdict !== "keep");
      settings.push(
        ...items.filter((item) => item.verdict === "same" || !isSame(item.present, bucket.interim[item.kind])),
      );
    }
    const accounts = await this.#accounts(reading);
    accounts?.checkLimits();
    const accountItems = accounts?.items ?? [];
    // The evidence is gathered last, so that it covers a source that was exchanged while it was read.
    const id = await store.deploymentId();
    const identity = ledger.identityOf(id);
    const evidence = { id, identity, hasWitness: identity === "unknown" && (await versions.hasWitness()) };
    const tallies = [
      tallyOf("bucket settings", settings, ledger),
      tallyOf("accounts and policies", accountItems, ledger),
    ];
    requireContinuity([...versions.tallies(), ...tallies], evidence, consent);
    if (id !== undefined && (ledger.isEmpty || isProven(evidence, consent))) ledger.adoptSource(id);
    return { found, accountItems };
  }

  async #read(names: readonly string[]): Promise<Reading> {
    const { source, cluster, call, kms, verdicts } = this.#options;
    const store = await SettingsStore.open(source);
    const ledger = await Ledger.open(this.#options, source.endpoint);
    const ownKey = (await cluster.status(call)).key?.name;
    const encryptors = { hasNamedKeys: kms !== undefined, areDisksEncrypted: cluster.buckets.areEncrypted() };
    const slots = names.map((name) => ({ name, findings: new Array<Finding>(), read: new Array<ReadBucket>() }));
    await inParallel(slots, { parallel, call }, async ({ name, findings, read }) => {
      const say = sayTo(findings, `bucket ${name}`);
      const isLeftOut = () => findings.some((finding) => leavesOut(verdicts, finding));
      try {
        checkBucketName(name);
      } catch (thrown) {
        return say(`it is left out: ${reasonOf(thrown)}`, "content");
      }
      if (isInternalBucket(name))
        return say("it is left out: names that begin with a dot are the cluster's", "content");
      const final = await readSourceSettings({ store, bucket: name, say, ownKey, ...encryptors });
      if (!final) return say("the source has no such bucket", "content");
      if (isLeftOut()) return;
      const bucket = { name, final, interim: interimSettings(final, { bucket: name, ownKey, isMinio: store.isMinio }) };
      const present = await presentBucket(this.#options, name);
      // The versions that an earlier import has copied would all seem to be gone from the source.
      if (present?.info.versioning && !("versioning" in final))
        return say("it is left out: it has versions here, so the source's key needs s3:GetBucketVersioning", "content");
      if (present) {
        await admit({ ...this.#options, ledger }, bucket, present);
        sayKept(bucket, itemsOf(ledger, present, final), say);
      }
      if (!isLeftOut()) read.push({ ...bucket, exists: present !== undefined });
    });
    const [buckets, findings] = [slots.flatMap((slot) => slot.read), slots.flatMap((slot) => slot.findings)];
    return { store, ledger, buckets, findings };
  }

  async #accounts({ store, ledger, buckets, findings }: Reading): Promise<AccountChanges | undefined> {
    const {
      accounts,
      cluster,
      call,
      source: { credentials },
    } = this.#options;
    if (!accounts) return undefined;
    const say = sayTo(findings, "accounts");
    if (!store.isMinio) {
      const message = "they are not carried over, since the source is not MinIO; see `quorumfs key create`";
      return void say(message, this.#options.requiresAccounts ? "users" : undefined);
    }
    const source = await readMinioAccounts(store, say);
    if (!source) return undefined;
    const otherBuckets = [];
    for (const { name, id } of await cluster.buckets.list(call)) {
      const isImported = ledger.has(`bucket/${id}`) || buckets.some((bucket) => bucket.name === name);
      if (!isImported && (await holdsFiles(this.#options, name))) otherBuckets.push(name);
    }
    const sourcePair = { accessKey: credentials.accessKeyId, secretKey: credentials.secretAccessKey };
    const isSession = credentials.sessionToken !== undefined;
    const nowMs = systemClock().wallMs();
    const changes = await planAccounts({
      cluster,
      call,
      ledger,
      source,
      sourcePair,
      isSession,
      otherBuckets,
      findings,
      nowMs,
    });
    for (const { subject, wanted } of changes.items.filter((item) => ledger.verdict(item) === "keep")) {
      const message = "what was set in this cluster stays, and differs from the source";
      sayTo(findings, subject)(message, wanted === undefined ? undefined : "users");
    }
    return changes;
  }

  #unsaid(findings: readonly Finding[]): Finding[] {
    return findings.filter(({ subject, message }) => this.#said.size < this.#said.add(`${subject}: ${message}`).size);
  }
}

/** A bucket that refuses its settings does not keep the others from theirs. @throws QuorumError that names each such bucket */
async function writeAll(
  destination: Destination,
  changes: readonly { readonly present: PresentBucket; readonly items: readonly SettingItem[] }[],
): Promise<void> {
  const reasons: string[] = [];
  let cause: QuorumError | undefined;
  for (const { present, items } of changes) {
    try {
      await writeSettings(destination, present, items);
    } catch (thrown) {
      cause = QuorumError.from(thrown);
      reasons.push(`cannot write the settings of bucket ${present.info.name}: ${cause.message}`);
      // Without the cluster, each further bucket would only wait for its timeout.
      if (["unavailable", "cancelled"].includes(cause.code)) break;
    }
  }
  if (cause) throw new QuorumError({ code: cause.code, message: reasons.join("; "), details: cause.details, cause });
}

function tallyOf(what: string, items: readonly Item[], ledger: Ledger): Tally {
  const imported = items.filter(({ id, present }) => ledger.has(id) && present !== undefined);
  const changed = imported.filter((item) => ledger.verdict(item) === "write");
  const lost = changed.filter(({ wanted }) => wanted === undefined).length;
  return { what, imported: imported.length, lost, replaced: changed.length - lost };
}
