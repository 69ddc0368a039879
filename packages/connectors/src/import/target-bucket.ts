/**
 * One bucket of the cluster, as an import sees and changes it.
 *
 * An import keeps no state: the cluster's listing tells what has been copied. To tell its own versions from those of
 * applications, it marks each with an attribute. Copying, restoring and appending keep attributes, so the mark is a
 * hash of the source's URL, the key and the time, and holds for no other version.
 */
import { createHash } from "node:crypto";
import type { FileLock, FileRetention, QuorumFs, VersionInfo } from "@quorumfs/client";
import {
  type BucketEncryption,
  hasEnvelope,
  invalidArgument,
  keyNameOfDefault,
  type KeyService,
  plaintextSizeOf,
  type Random,
  type Retention,
  s3FactsAttribute,
  s3FactsOf,
  s3EnvelopeAttribute,
  s3SealedAttribute,
  type VersionLock,
  withStorageClass,
} from "@quorumfs/core";
import {
  attributeOfFacts,
  type ContentFacts,
  factsOf,
  openChecksums,
  openSealedAttribute,
  unwrapWithNamedKey,
} from "@quorumfs/platform";
import { dateOf } from "../backup/adapters/host.js";
import { encrypted, type Stored, type WantedEncryption } from "./encryption.js";
import { type History, historyOf } from "./history.js";
import {
  type Copy,
  isSameLock,
  isSameRetention,
  keepsId,
  latestRetentionEndMs,
  type SourceVersion,
  hasNewId,
} from "./version.js";

const markAttribute = "s3:import";

export interface TargetOptions {
  readonly cluster: QuorumFs;
  readonly name: string;
  /** `absent`: the bucket has not been created yet, and counts as empty. */
  readonly state: "absent" | "unversioned" | "versioned";
  readonly sourceUrl: string;
  readonly encryption?: BucketEncryption | undefined;
  readonly kms?: KeyService | undefined;
  readonly random: Random;
  readonly call: { readonly timeoutMs: number; readonly signal: AbortSignal };
}

/** The state in which a write expects the file, so that it cannot undo what another writer has done since. */
export type Expected = { readonly ifVersion: number } | { readonly ifAbsent: true };

export function expectedOf({ newest }: History<Copy>): Expected {
  return newest && !newest.isMarker ? { ifVersion: newest.revision } : { ifAbsent: true };
}

export interface Addition {
  readonly version: SourceVersion;
  readonly expected: Expected;
  /** See `VersionOrigin`. */
  readonly reservedIds: number | undefined;
  /** Whether `expected` would hold again after another import has added this version and a marker; see `Turns`. */
  readonly needsTurn: boolean;
}

export interface Content {
  readonly bytes: Uint8Array | AsyncIterable<Uint8Array>;
  readonly attributes: Readonly<Record<string, string>>;
  readonly lock: VersionLock;
  /** How the source has encrypted it. */
  readonly encryption?: WantedEncryption | undefined;
  /** Called once all content has been read. If it throws, nothing is stored. */
  readonly facts: () => ContentFacts;
}

export class TargetBucket {
  readonly #options: TargetOptions;

  constructor(options: TargetOptions) {
    this.#options = options;
  }

  async *versions(prefix = "", after = ""): AsyncGenerator<Copy> {
    const { cluster, name, state, call } = this.#options;
    if (state === "absent") return;
    for await (const entry of cluster.versions(name, {
      ...call,
      prefix,
      after,
      ...(prefix !== "" && { pageSize: 50 }),
    }))
      if (entry.kind === "version") yield this.copyOf(entry);
  }

  history(key: string): Promise<History<Copy>> {
    return historyOf(key, this.versions(key));
  }

  async read(copy: Copy): Promise<AsyncIterable<Uint8Array>> {
    const { cluster, call } = this.#options;
    const dataKey = () => this.#dataKeyOf(copy);
    return (await cluster.read(this.#nameOf(copy), { ...call, ...this.#idOf(copy), dataKey })).body;
  }

  async factsOf(copy: Copy): Promise<ContentFacts> {
    const { attributes, hash, storedBytes } = copy;
    const facts = factsOf({ etag: hash, attributes });
    if (!hasEnvelope(copy)) return facts;
    const [name, dataKey] = [this.#nameOf(copy), await this.#dataKeyOf(copy)];
    const { sums } = openSealedAttribute({ name, size: storedBytes, attributes }, dataKey);
    return sums
      ? { ...facts, ...(JSON.parse(openChecksums(sums, { name, dataKey })) as Partial<ContentFacts>) }
      : facts;
  }

  async #dataKeyOf(copy: Copy): Promise<Uint8Array> {
    const { kms } = this.#options;
    if (!kms) throw invalidArgument("the copy is encrypted; add --kms-key-file or --kms-vault");
    return unwrapWithNamedKey(copy, kms);
  }

  async #storedOf(content: Content, size: number): Promise<Stored> {
    const { cluster, encryption, kms, random } = this.#options;
    const plain = { bytes: content.bytes, size, attributesOf: attributeOfFacts };
    const byDefault =
      encryption && ({ kind: encryption === "AES256" ? "s3" : "kms", keyId: keyNameOfDefault(encryption) } as const);
    const wanted = content.encryption ?? byDefault;
    // As in a gateway, encrypted disks provide SSE-S3.
    const disksSuffice = wanted?.kind === "s3" && byDefault?.kind !== "kms" && cluster.buckets.areEncrypted();
    return kms && wanted && !disksSuffice ? encrypted(plain, wanted, { kms, random }) : plain;
  }

  /** @returns what the next write has to expect */
  async addVersion(addition: Addition, content: Content): Promise<Expected> {
    const { cluster, random, call } = this.#options;
    const { version, expected } = addition;
    const { attributes, lock, facts } = content;
    const { storageClass } = version;
    const { bytes, size, attributesOf } = await this.#storedOf(content, version.size);
    const { file } = await cluster.put(this.#nameOf(version), bytes, {
      size,
      ciphertext: bytes !== content.bytes,
      keepOnFailure: false,
      origin: this.#originOf(addition),
      attributes: ({ etag }) => ({
        [markAttribute]: this.#markOf(version),
        ...attributes,
        ...attributesOf(etag, facts()),
      }),
      ...call,
      ...expected,
      ...lockAndClassOf({ lock, storageClass }, random),
    });
    return { ifVersion: file.version };
  }

  async addMarker(addition: Addition): Promise<Expected> {
    const { cluster, call } = this.#options;
    const options = { ...call, ...addition.expected, evenIfAbsent: true, origin: this.#originOf(addition) };
    await cluster.delete(this.#nameOf(addition.version), options);
    return { ifAbsent: true };
  }

  /** Replaces what {@link describedAttributes} returns. */
  async setAttributes(copy: Copy, attributes: Readonly<Record<string, string>>): Promise<void> {
    const { cluster, call } = this.#options;
    const kept = Object.entries(copy.attributes).filter(([name]) => isBookkeeping(name));
    const options = { ...call, ...this.#only(copy), inPlace: true };
    await cluster.setAttributes(this.#nameOf(copy), { ...attributes, ...Object.fromEntries(kept) }, options);
  }

  async setLock(copy: Copy, lock: VersionLock): Promise<void> {
    const { cluster, call } = this.#options;
    if (isSameLock(copy.lock, lock)) return;
    await cluster.lock(this.#nameOf(copy), {
      ...call,
      ...this.#idOf(copy),
      ...(!isSameRetention(copy.lock, lock) && { retention: lock.retention ? retentionOf(lock.retention) : null }),
      ...(copy.lock.legalHold !== lock.legalHold && { legalHold: lock.legalHold ?? false }),
      bypassGovernance: isGoverned(copy),
    });
  }

  /** Overrides a hold and a governance retention: whoever purged the version in the source has done the same. */
  async purge(copy: Copy): Promise<void> {
    const { cluster, call } = this.#options;
    await this.setLock(copy, { retention: copy.lock.retention });
    await cluster.delete(this.#nameOf(copy), {
      ...call,
      ...this.#only(copy),
      ...(isGoverned(copy) && { bypassGovernance: true }),
    });
  }

  #nameOf({ key }: { readonly key: string }): string {
    return `${this.#options.name}/${key}`;
  }

  /** The sequence number names a version directly, while an id that was kept has to be searched for. */
  #idOf({ id, sequence }: Copy): { readonly versionId?: string } {
    return this.#options.state === "versioned" ? { versionId: id === "null" ? id : String(sequence) } : {};
  }

  /** Selects this version, and never one that has replaced it. */
  #only(copy: Copy): { readonly versionId?: string; readonly ifVersion?: number } {
    return this.#options.state === "versioned" ? this.#idOf(copy) : { ifVersion: copy.revision };
  }

  #originOf({ version, reservedIds }: Addition) {
    const isVersioned = this.#options.state === "versioned";
    if (!isVersioned && (version.id !== "null" || version.isMarker))
      throw invalidArgument("the source has turned versioning on during this pass; the next one copies this key");
    const versionId = isVersioned && keepsId(version) ? version.id : undefined;
    return { modifiedAt: dateOf(version.modifiedMs), versionId, reservedIds };
  }

  #markOf({ key, modifiedMs }: Pick<Copy, "key" | "modifiedMs">): string {
    const { sourceUrl, name } = this.#options;
    return createHash("sha256").update(`${sourceUrl} ${modifiedMs} ${name}/${key}`).digest("base64url").slice(0, 12);
  }

  copyOf(file: VersionInfo): Copy {
    const { path: key, versionId: id, isDeleteMarker: isMarker, attributes, lock } = file;
    const modifiedMs = file.modifiedAt.getTime();
    return {
      key,
      id,
      isLatest: file.isLatest,
      isMarker,
      modifiedMs,
      size: plaintextSizeOf(file),
      storedBytes: file.size,
      etag: isMarker ? "" : s3FactsOf(file).etag,
      // A marker has no attributes, but one that an application has made has its sequence number as its id.
      isImported: isMarker
        ? !hasNewId({ id, sequence: file.sequence })
        : attributes[markAttribute] === this.#markOf({ key, modifiedMs }),
      sequence: file.sequence,
      revision: file.version,
      hash: file.etag,
      attributes,
      lock: {
        retention: lock?.retention && { mode: lock.retention.mode, untilMs: lock.retention.until.getTime() },
        legalHold: lock?.legalHold || undefined,
      },
    };
  }
}

/** The attributes that a `Description` has too. */
export function describedAttributes({ attributes }: Copy): Record<string, string> {
  return Object.fromEntries(Object.entries(attributes).filter(([name]) => !isBookkeeping(name)));
}

function isBookkeeping(name: string): boolean {
  return [markAttribute, s3FactsAttribute, s3EnvelopeAttribute, s3SealedAttribute].includes(name);
}

function isGoverned({ lock }: Copy): boolean {
  return lock.retention?.mode === "governance";
}

function retentionOf({ mode, untilMs }: Retention): FileRetention {
  return { mode, until: dateOf(Math.min(untilMs, latestRetentionEndMs())) };
}

/** The options that give a put its lock and its storage class. */
export function lockAndClassOf({ lock, storageClass }: { lock: VersionLock; storageClass: string }, random: Random) {
  return {
    ...((lock.retention ?? lock.legalHold) && { lock: fileLockOf(lock) }),
    // DataNodes read the class from the id under which the content is uploaded.
    ...(storageClass !== "STANDARD" && {
      requestId: Buffer.from(withStorageClass(random.bytes(16), storageClass)).toString("hex"),
    }),
  };
}

function fileLockOf({ retention, legalHold }: VersionLock): FileLock {
  return { legalHold: legalHold ?? false, ...(retention && { retention: retentionOf(retention) }) };
}
