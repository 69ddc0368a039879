/**
 * One bucket of the cluster, as an import sees and changes it.
 *
 * An import keeps no state: the cluster's listing tells what has been copied. To tell its own versions from those of
 * applications, it marks each with an attribute. Copying, restoring and appending keep attributes, so the mark is a
 * hash of the source's URL, the key and the time, and holds for no other version.
 */
import { createHash } from "node:crypto";
import type { VersionInfo } from "@quorumfs/client";
import { type AcceptedKeys, encryptContent, encryptionFor, type NamedEncryption } from "@quorumfs/client/keys";
import {
  type BucketEncryption,
  type ByteSource,
  hasEnvelope,
  invalidArgument,
  s3EnvelopeAttribute,
  s3FactsAttribute,
  s3SealedAttribute,
  type VersionLock,
} from "@quorumfs/core";
import {
  attributeOfFacts,
  copiedAttribute,
  followSource,
  type ContentFacts,
  factsOf,
  openChecksums,
  downloading,
  openSealedAttribute,
  unwrapWithNamedKey,
} from "@quorumfs/platform";
import { dateOf } from "../backup/adapters/host.js";
import { keyNameOfSource, type WantedEncryption } from "./encryption.js";
import { ClusterVersions, type Expected, type VersionsOptions } from "../history/cluster-versions.js";
import { type Copy, hasNewId, type SourceVersion } from "../history/version.js";

const markAttribute = "s3:import";

interface TargetOptions extends VersionsOptions {
  readonly sourceUrl: string;
  readonly encryption?: BucketEncryption | undefined;
  readonly kms?: AcceptedKeys | undefined;
}

export interface Addition {
  readonly version: SourceVersion;
  readonly expected: Expected;
  readonly keepsId: boolean;
  /** See `VersionOrigin`. */
  readonly reservedIds: number | undefined;
  /** Whether `expected` would hold again after another import has added this version and a marker; see `Turns`. */
  readonly needsTurn: boolean;
}

export interface Content {
  readonly bytes: Uint8Array | ByteSource;
  readonly attributes: Readonly<Record<string, string>>;
  readonly lock: VersionLock;
  /** How the source has encrypted it. */
  readonly encryption?: WantedEncryption | undefined;
  /** Called once all content has been read. If it throws, nothing is stored. */
  readonly facts: () => ContentFacts;
}

export class TargetBucket extends ClusterVersions<TargetOptions> {
  async *current(): AsyncGenerator<Copy> {
    for await (const copy of this.versions()) if (copy.isLatest && !copy.isMarker) yield copy;
  }

  /** Fails after the last byte unless the content is what was stored. */
  async read<Result>(copy: Copy, consume: (content: ByteSource) => Promise<Result>): Promise<Result> {
    const { cluster, call } = this.options;
    const dataKey = () => this.#dataKeyOf(copy);
    return downloading(await cluster.read(this.nameOf(copy), { ...call, ...this.idOf(copy), dataKey }), consume);
  }

  async factsOf(copy: Copy): Promise<ContentFacts> {
    const { attributes, hash, storedBytes } = copy;
    const facts = factsOf({ etag: hash, attributes });
    if (!hasEnvelope(copy)) return facts;
    const [name, dataKey] = [this.nameOf(copy), await this.#dataKeyOf(copy)];
    const { sums } = openSealedAttribute({ name, size: storedBytes, attributes }, dataKey);
    return sums
      ? { ...facts, ...(JSON.parse(openChecksums(sums, { name, dataKey })) as Partial<ContentFacts>) }
      : facts;
  }

  async #dataKeyOf(copy: Copy): Promise<Uint8Array> {
    const { kms } = this.options;
    if (!kms) throw invalidArgument("the copy is encrypted; add --kms-key-file or --kms-vault");
    return unwrapWithNamedKey(copy, kms);
  }

  #encryptionOf({ encryption: ofSource }: Content): NamedEncryption | undefined {
    const { cluster, encryption } = this.options;
    const requested = ofSource && { ...ofSource, key: ofSource.keyId && keyNameOfSource(ofSource.keyId) };
    const encryptsByDefault = cluster.buckets.autoEncryption().isOn;
    return encryptionFor(
      { encryption, encryptsByDefault, areDisksEncrypted: cluster.buckets.areEncrypted() },
      requested,
    );
  }

  /** @returns what the next write has to expect */
  async addVersion(addition: Addition, content: Content): Promise<Expected> {
    const { version, expected } = addition;
    const { bytes, attributes, lock, facts } = content;
    const { kms: keys, random } = this.options;
    const { size } = version;
    const wanted = keys && this.#encryptionOf(content);
    const encrypted =
      wanted &&
      (await encryptContent({ bytes, size }, wanted, {
        keys,
        random,
      }));
    const attributesOfContent = (hash: string) => {
      if (!encrypted) return attributeOfFacts(hash, facts());
      const { checksum, partSums, ...open } = facts();
      const checksums = checksum && JSON.stringify({ checksum, partSums });
      return { ...attributeOfFacts(hash, open), ...encrypted.attributes(checksums) };
    };
    const file = await this.put({ ...version, lock }, encrypted?.bytes ?? bytes, {
      ...expected,
      size,
      ...encrypted?.putOptions,
      origin: this.#originOf(addition),
      attributes: ({ etag }) => ({
        [markAttribute]: this.#markOf(version),
        ...followSource(version.key, { source: attributes }).attributes,
        ...attributesOfContent(etag),
      }),
    });
    return { ifVersion: file.version };
  }

  addMarker(addition: Addition): Promise<Expected> {
    return this.putMarker(addition.version, { ...addition.expected, origin: this.#originOf(addition) });
  }

  /** Replaces what {@link describedAttributes} returns, and the note of what was copied if one is given. */
  async setAttributes(copy: Copy, attributes: Readonly<Record<string, string>>): Promise<void> {
    const { cluster, call } = this.options;
    const kept = Object.entries(copy.attributes).filter(([name]) => isBookkeeping(name));
    const options = { ...call, ...this.only(copy), inPlace: true };
    await cluster.setAttributes(this.nameOf(copy), { ...Object.fromEntries(kept), ...attributes }, options);
  }

  #originOf({ version, keepsId, reservedIds }: Addition) {
    if (!this.isVersioned && (version.id !== "null" || version.isMarker))
      throw invalidArgument("the source has turned versioning on during this pass; the next one copies this key");
    const versionId = this.isVersioned && keepsId ? version.id : undefined;
    return { modifiedAt: dateOf(version.modifiedMs), versionId, reservedIds };
  }

  #markOf({ key, modifiedMs }: Pick<Copy, "key" | "modifiedMs">): string {
    const { sourceUrl, name } = this.options;
    return createHash("sha256").update(`${sourceUrl} ${modifiedMs} ${name}/${key}`).digest("base64url").slice(0, 12);
  }

  protected override copyOf(file: VersionInfo): Copy {
    const copy = super.copyOf(file);
    // A marker has no attributes, but one that an application has made has its sequence number as its id.
    const isImported = copy.isMarker ? !hasNewId(copy) : copy.attributes[markAttribute] === this.#markOf(copy);
    return { ...copy, isImported };
  }
}

/** The attributes that a `Description` has too. */
export function describedAttributes({ attributes }: Copy): Record<string, string> {
  return Object.fromEntries(Object.entries(attributes).filter(([name]) => !isBookkeeping(name)));
}

function isBookkeeping(name: string): boolean {
  return [markAttribute, copiedAttribute, s3FactsAttribute, s3EnvelopeAttribute, s3SealedAttribute].includes(name);
}
