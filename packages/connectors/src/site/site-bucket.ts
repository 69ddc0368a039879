/** A bucket at either site, version by version. Content and attributes travel as they are stored, also if encrypted. */
import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type { FileInfo, ListOptions, ReadResult, VersionInfo } from "@quorumfs/client";
import type { KeyRecord } from "@quorumfs/client/keys";
import {
  type ByteSource,
  canKeepVersionId,
  envelopeOf,
  ignore,
  isContentHash,
  ListingGaps,
  noop,
  numberOfVersionId,
  QuorumError,
  s3EnvelopeAttribute,
  s3FactsAttribute,
  s3FactsBoundDigits,
  s3FactsOf,
  siteVersionId,
  snapshotBucketName,
} from "@quorumfs/core";
import { downloading } from "@quorumfs/platform";
import { dateOf } from "../backup/adapters/host.js";
import { requireAllAttributes } from "../hidden-attributes.js";
import { History, historyOf } from "../history/history.js";
import { ClusterVersions, type Expected, type VersionsOptions } from "../history/cluster-versions.js";
import type { Copy } from "../history/version.js";
import { ensureBucket } from "../stored-json.js";
import { unlessMissing } from "../unless-missing.js";

/** Internal, so that only operators can read it. */
export const keptBucket = ".site-kept";
export const progressBucket = ".site-progress";
/** Leaves room for the bucket's name and a suffix. */
const keptPathBytesMax = 900;
/** Ends the id of a copy whose number could not be kept. */
const renumbered = siteVersionId("", "");

/** A version, or the file of a snapshot. */
export interface HeldFile {
  readonly file: Copy;
  readonly snapshot?: string;
}

export interface Addition {
  readonly expected: Expected;
  readonly reservedIds: number;
  readonly keepsNumber: boolean;
}

interface SiteBucketOptions extends VersionsOptions {
  /** For the source: throws if the content must not leave it. */
  readonly beforeRead?: (file: Copy) => void;
}

export class SiteBucket extends ClusterVersions<SiteBucketOptions> {
  readonly #keys: KeyRecord | undefined;

  /** @param keys for the side that is written to */
  constructor(options: SiteBucketOptions, keys?: KeyRecord) {
    super(options);
    this.#keys = keys;
  }

  async *filesOf(snapshot: string, onGap?: ListOptions["onGap"]): AsyncGenerator<Copy> {
    const { cluster, name, call } = this.options;
    for await (const entry of cluster.versions(name, { ...call, snapshot, onGap }))
      if (entry.kind === "version") {
        requireAllAttributes(entry.path, entry);
        yield this.versionOf(entry);
      }
  }

  /** Oldest first. */
  snapshotNames(): readonly string[] {
    const { cluster, name } = this.options;
    const { snapshots = [] } = cluster.buckets.known().find((one) => one.name === name) ?? {};
    return snapshots.map((one) => one.name);
  }

  /** @returns undefined if the file or the snapshot is missing */
  async inSnapshot(snapshot: string, key: string): Promise<Copy | undefined> {
    const { cluster, name, call } = this.options;
    const found = await unlessRefused(cluster.stat(`${snapshotBucketName({ bucket: name, snapshot })}/${key}`, call));
    return found && this.versionOf(found.file);
  }

  /**
   * @param onIncomplete called if earlier versions may be lost; without it, a gap among them throws too
   * @throws QuorumError `corrupt` if the current version may be lost
   */
  override async history(key: string, onIncomplete?: () => void): Promise<History<Copy>> {
    if (this.isVersioned) return this.#listedHistory(key, onIncomplete);
    // A listing asks every partition.
    const { cluster, name, call } = this.options;
    const found = await unlessMissing(cluster.stat(`${name}/${key}`, call));
    const history = new History<Copy>(key);
    if (found) await history.addOlder(this.versionOf(found.file));
    return history;
  }

  async #listedHistory(key: string, onIncomplete: (() => void) | undefined): Promise<History<Copy>> {
    const gaps = new ListingGaps();
    const history = await historyOf(key, this.versions(key, "", gaps.add));
    const [isInGap, mayLackOlder] = [gaps.mayHide(key), gaps.mayHide(key, { olderVersions: true })];
    if ((isInGap && !history.newest) || (mayLackOlder && !onIncomplete)) {
      await history.close();
      gaps.requireNone(this.options.name);
    }
    // A current version within a gap may have replaced a lost one.
    if (isInGap || mayLackOlder) onIncomplete?.();
    return history;
  }

  versionOf(file: FileInfo): Copy {
    const { versionId = "null", version: sequence } = file;
    return this.copyOf({ ...file, versionId, sequence, isLatest: true, isDeleteMarker: false });
  }

  protected override copyOf(file: VersionInfo): Copy {
    const { isRestored = false, hasHiddenAttributes } = file;
    const copy = { ...super.copyOf(file), isRestored, ...(hasHiddenAttributes && { hasHiddenAttributes }) };
    return copy.id.endsWith(renumbered) ? { ...copy, id: copy.id.slice(0, -renumbered.length) } : copy;
  }

  /** Asks by name, since a listing leaves out a version whose record is lost. */
  async has({ key, id, modifiedMs, isMarker }: Copy): Promise<boolean> {
    const { cluster, name, call } = this.options;
    if (!this.isVersioned || isMarker) return false;
    const found = await unlessMissing(cluster.stat(`${name}/${key}`, { ...call, versionId: id }));
    return found?.file.modifiedAt.getTime() === modifiedMs;
  }

  async read(file: Copy, snapshot?: string): Promise<ReadResult> {
    const { cluster, name, call, beforeRead } = this.options;
    const { key, sequence } = file;
    beforeRead?.(file);
    return cluster.read(`${snapshot ? snapshotBucketName({ bucket: name, snapshot }) : name}/${key}`, {
      ...call,
      ciphertext: true,
      ...(this.isVersioned && !snapshot && { versionId: String(sequence) }),
    });
  }

  /** @param content undefined for a marker. @returns what the next write has to expect */
  async add(version: Copy, content: ByteSource | undefined, addition: Addition): Promise<Expected> {
    const [{ expected }, origin] = [addition, this.#originOf(version, addition)];
    if (!content) return this.putMarker(version, { ...expected, origin });
    const file = await this.#notingKey(version, () =>
      this.put(version, content, { ...expected, ...storedAs(version), origin }),
    );
    return { ifVersion: file.version };
  }

  /** Like {@link add}, with content that this bucket holds. @returns undefined if the content has to travel after all */
  async addHeld(version: Copy, { file: held, snapshot }: HeldFile, addition: Addition): Promise<Expected | undefined> {
    const { cluster, call } = this.options;
    const from = snapshot === undefined ? this.idOf(held) : { snapshot };
    const options = { ...call, ...from, ...addition.expected, origin: this.#originOf(version, addition) };
    if (!(await this.#isReadable(held, snapshot))) return undefined;
    const restored = await unlessRefused(
      this.#notingKey(version, () => cluster.restore(this.nameOf(version), options)),
    );
    if (!restored) return undefined;
    if (restored.file.etag !== held.hash)
      throw new QuorumError({ code: "not_found", message: `the copy of ${version.key} was replaced meanwhile` });
    await this.setLock(this.versionOf(restored.file), version.lock);
    return { ifVersion: restored.file.version };
  }

  /** Content that is damaged here must not stand in for the source's. */
  async #isReadable(file: Copy, snapshot: string | undefined): Promise<boolean> {
    try {
      await downloading(await this.read(file, snapshot), (content) => content.writeTo(noop));
      return true;
    } catch {
      return false;
    }
  }

  #originOf({ id, modifiedMs }: Copy, { reservedIds, keepsNumber }: Addition) {
    const isKept = canKeepVersionId(id) && (keepsNumber || numberOfVersionId(id) === undefined);
    const versionId = isKept ? id : id + renumbered;
    return { modifiedAt: dateOf(modifiedMs), ...(this.isVersioned && { versionId, reservedIds }) };
  }

  /** Sets what an arriving snapshot shows at a path: nothing, or a file, `from` another snapshot or from its bytes. */
  graft(snapshot: string, path: string, shown?: { file: Copy; from: string | ByteSource }): Promise<unknown> {
    const { cluster, name, call } = this.options;
    const { id = "null", modifiedMs = 0 } = shown?.file ?? {};
    const versionId = canKeepVersionId(id) ? id : id + renumbered;
    const options = { ...call, origin: { snapshot, versionId, modifiedAt: dateOf(modifiedMs) } };
    if (!shown) return cluster.delete(`${name}/${path}`, options);
    const { file, from } = shown;
    if (typeof from === "string") return cluster.restore(`${name}/${path}`, { ...options, snapshot: from });
    return this.#notingKey(file, () => this.put(file, from, { ...options, ...storedAs(file) }));
  }

  /** Gives a copy the lock and the attributes of its original. Only in a versioned bucket. */
  async amend(copy: Copy, version: Copy): Promise<void> {
    try {
      await this.#setAttributes(copy, version);
    } catch (thrown) {
      if (!QuorumError.from(thrown).details.locked) throw thrown;
      // A lock freezes most attributes, so the source has lifted it for this change, if only for a moment.
      const lock = copy.lock.retention?.mode === "compliance" ? { retention: copy.lock.retention } : {};
      await this.setLock(copy, lock);
      try {
        return await this.#setAttributes(copy, version);
      } finally {
        await this.setLock({ ...copy, lock }, version.lock);
      }
    }
    await this.setLock(copy, version.lock);
  }

  async #setAttributes(copy: Copy, version: Copy): Promise<void> {
    const { cluster, name, call } = this.options;
    const attributes = attributesFor(version, copy.hash);
    const set = (rewrap: boolean) =>
      cluster.setAttributes(`${name}/${copy.key}`, attributes, { ...call, versionId: String(copy.sequence), rewrap });
    if (attributes[s3EnvelopeAttribute] !== copy.attributes[s3EnvelopeAttribute])
      await this.#notingKey(version, () => set(true));
    if (!hasSameAttributes(copy, version)) await set(false);
  }

  /** The record comes first, in case this process dies. */
  async #notingKey<Result>(version: Copy, write: () => Promise<Result>): Promise<Result> {
    await this.#keys?.expect(envelopeOf(version), this.options.name);
    return write();
  }

  /** Saves a version for the operator, under a name that no other version has. A marker becomes an empty file. */
  async setAside(copy: Copy, snapshot?: string): Promise<void> {
    const { cluster, name, call } = this.options;
    const { key, id, hash, attributes, isMarker } = copy;
    const modifiedAt = dateOf(copy.modifiedMs);
    const digest = createHash("sha256")
      .update(JSON.stringify([key, id, hash, attributes]))
      .digest("hex")
      .slice(0, 12);
    const path =
      Buffer.byteLength(key) > keptPathBytesMax
        ? Array.from(key)
            .slice(0, keptPathBytesMax / 4)
            .join("")
        : key;
    const kept = `${keptBucket}/${name}/${path}~${modifiedAt.toISOString().replaceAll(/[-:]/g, "")}-${digest}${isMarker ? ".deleted" : ""}`;
    const options = { ...call, siteTurn: undefined, origin: { modifiedAt } };
    await ensureBucket(this.options, keptBucket);
    if (await unlessMissing(cluster.stat(kept, options))) return;
    if (isMarker) return void (await cluster.put(kept, "", { ...options, ciphertext: true }));
    const download = await this.read(copy, snapshot);
    await copying(download, (content) => cluster.put(kept, content, { ...options, ...storedAs(copy) }));
  }
}

/** For content that a {@link SiteBucket} stores. Its put compares the SHA-256 before the commit, so the read does not. */
export function copying<Result>(
  download: ReadResult,
  store: (content: ByteSource) => Promise<Result>,
): Promise<Result> {
  return downloading(download, store, { checksHash: false });
}

export function hasSameAttributes(a: Copy, b: Copy): boolean {
  return isDeepStrictEqual({ ...a.attributes, [s3FactsAttribute]: "" }, { ...b.attributes, [s3FactsAttribute]: "" });
}

/** A snapshot may go at any time. */
function unlessRefused<Result>(call: Promise<Result>): Promise<Result | undefined> {
  return call.catch(ignore("not_found", "precondition_failed", "permission_denied", "corrupt"));
}

function storedAs(version: Copy) {
  const attributes = ({ etag }: { readonly etag: string }) => {
    if (etag === version.hash || !isContentHash(version.hash)) return attributesFor(version, etag);
    throw new QuorumError({ code: "corrupt", message: "the content does not match its SHA-256" });
  };
  return { size: version.storedBytes, ciphertext: true, keepOnFailure: false, attributes };
}

/** The copy of a multipart upload has another hash. S3's ETag, checksums and parts are bound to that one. */
function attributesFor({ hash, attributes }: Copy, etag: string): Readonly<Record<string, string>> {
  if (etag === hash) return attributes;
  const facts = { ...s3FactsOf({ etag: hash, attributes }), of: etag.slice(-s3FactsBoundDigits) };
  return { ...attributes, [s3FactsAttribute]: JSON.stringify(facts) };
}
