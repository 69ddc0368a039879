/** A bucket at either site, version by version. Content and attributes travel as they are stored, also if encrypted. */
import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type { FileInfo, ReadResult, VersionInfo } from "@quorumfs/client";
import type { KeyRecord } from "@quorumfs/client/keys";
import {
  canKeepVersionId,
  envelopeOf,
  isContentHash,
  numberOfVersionId,
  QuorumError,
  s3EnvelopeAttribute,
  s3FactsAttribute,
  s3FactsBoundDigits,
  s3FactsOf,
  siteVersionId,
  snapshotBucketName,
} from "@quorumfs/core";
import { consuming } from "@quorumfs/platform";
import { dateOf } from "../backup/adapters/host.js";
import { History } from "../history/history.js";
import { ClusterVersions, type Expected } from "../history/cluster-versions.js";
import type { Copy } from "../history/version.js";
import { ensureBucket } from "../stored-json.js";
import { unlessMissing } from "../unless-missing.js";

/** Internal, so that only operators can read it. */
const keptBucket = ".site-kept";
export const progressBucket = ".site-progress";
/** Leaves room for the bucket's name and a suffix. */
const keptPathBytesMax = 900;
/** Ends the id of a copy whose number could not be kept. */
const renumbered = siteVersionId("", "");

export class SiteBucket extends ClusterVersions {
  readonly #keys: KeyRecord | undefined;

  /** @param keys for the side that is written to */
  constructor(options: ConstructorParameters<typeof ClusterVersions>[0], keys?: KeyRecord) {
    super(options);
    this.#keys = keys;
  }

  async *filesOf(snapshot: string): AsyncGenerator<Copy> {
    const { cluster, name, call } = this.options;
    for await (const entry of cluster.versions(name, { ...call, snapshot }))
      if (entry.kind === "version") yield this.versionOf(entry);
  }

  override async history(key: string): Promise<History<Copy>> {
    if (this.isVersioned) return super.history(key);
    // A listing asks every partition.
    const { cluster, name, call } = this.options;
    const found = await unlessMissing(cluster.stat(`${name}/${key}`, call));
    const history = new History<Copy>(key);
    if (found) await history.addOlder(this.versionOf(found.file));
    return history;
  }

  versionOf(file: FileInfo): Copy {
    const { versionId = "null", version: sequence } = file;
    return this.copyOf({ ...file, versionId, sequence, isLatest: true, isDeleteMarker: false });
  }

  protected override copyOf(file: VersionInfo): Copy {
    const copy = super.copyOf(file);
    return copy.id.endsWith(renumbered) ? { ...copy, id: copy.id.slice(0, -renumbered.length) } : copy;
  }

  /** Asks by name, since a listing leaves out a version whose record is lost. */
  async has({ key, id, modifiedMs, isMarker }: Copy): Promise<boolean> {
    const { cluster, name, call } = this.options;
    if (!this.isVersioned || isMarker) return false;
    const found = await unlessMissing(cluster.stat(`${name}/${key}`, { ...call, versionId: id }));
    return found?.file.modifiedAt.getTime() === modifiedMs;
  }

  read({ key, sequence }: Copy, snapshot?: string): Promise<ReadResult> {
    const { cluster, name, call } = this.options;
    return cluster.read(`${snapshot ? snapshotBucketName({ bucket: name, snapshot }) : name}/${key}`, {
      ...call,
      ciphertext: true,
      ...(this.isVersioned && !snapshot && { versionId: String(sequence) }),
    });
  }

  /** @param content undefined for a marker. @returns what the next write has to expect */
  async add(
    version: Copy,
    content: ReadResult | undefined,
    { expected, reservedIds, keepsNumber }: { expected: Expected; reservedIds: number; keepsNumber: boolean },
  ): Promise<Expected> {
    const isKept = canKeepVersionId(version.id) && (keepsNumber || numberOfVersionId(version.id) === undefined);
    const id = isKept ? version.id : version.id + renumbered;
    const origin = { modifiedAt: dateOf(version.modifiedMs), ...(this.isVersioned && { versionId: id, reservedIds }) };
    if (!content) return this.putMarker(version, { ...expected, origin });
    const file = await this.#notingKey(version, () =>
      this.put(version, content.body, { ...expected, ...storedAs(version), origin }),
    );
    return { ifVersion: file.version };
  }

  /** Sets what an arriving snapshot shows at a path: nothing, or a file, `from` another snapshot or from its bytes. */
  graft(snapshot: string, path: string, shown?: { file: Copy; from: string | ReadResult["body"] }): Promise<unknown> {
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
  async setAside(copy: Copy): Promise<void> {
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
    if (isMarker) return void (await cluster.put(kept, "", options));
    const { body } = await this.read(copy);
    await consuming(body, () => cluster.put(kept, body, { ...options, ...storedAs(copy) }));
  }
}

export function hasSameAttributes(a: Copy, b: Copy): boolean {
  return isDeepStrictEqual({ ...a.attributes, [s3FactsAttribute]: "" }, { ...b.attributes, [s3FactsAttribute]: "" });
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
