/** Finds the objects whose data keys are wrapped with named keys, and replaces their envelopes. */
import {
  attributeOfEnvelope,
  type Envelope,
  envelopeOf,
  ignore,
  isReadOnlyHere,
  QuorumError,
  s3EnvelopeAttribute,
  s3UploadRecords,
  withAddedWrapping,
} from "@quorumfs/core";
import type { FileInfo } from "../model/file.js";
import type { OperationOptions } from "../options.js";
import type { QuorumFs } from "../quorumfs.js";
import type { KeyRecord } from "./key-record.js";

export interface WrappedObject {
  /** It has a `versionId` only in a versioned bucket. */
  readonly file: Pick<FileInfo, "name" | "version" | "attributes"> & { readonly versionId?: string | undefined };
  readonly envelope: Envelope;
  readonly keyName: string;
  readonly isInSnapshot: boolean;
  /** Its bucket's name, if that has a second site. */
  readonly siteBucket: string | undefined;
  /** Only a rewrap at the other site can change it. */
  readonly isReadOnly: boolean;
}

interface Access {
  readonly cluster: QuorumFs;
  readonly call?: OperationOptions;
}

interface Search {
  /** Default: all. */
  readonly buckets?: readonly string[];
  /** They are the likeliest to need an old version, so `first` ends its fence sooner. New snapshots always come last. */
  readonly snapshots: "first" | "last" | "none";
  readonly onListed?: () => void;
  /** Waits for the snapshots that are being taken, which may have preserved what the listing has missed. */
  readonly awaitSnapshots?: () => Promise<void>;
}

/** The rewrap of a file's current version can fail the condition for its null version once. */
const nullVersionAttempts = 2;

/** Open uploads come before objects, and new snapshots after them, so that what moves on is still found. */
export async function* wrappedObjects(
  { cluster, call }: Access,
  { buckets = [], snapshots, onListed, awaitSnapshots }: Search,
): AsyncGenerator<WrappedObject> {
  const named = await Promise.all(buckets.map((name) => cluster.buckets.info(name, call)));
  const list = () => cluster.buckets.list({ ...call, internal: true });
  const all = await list();
  const isUploads = ({ name }: { readonly name: string }) => name === s3UploadRecords.bucket;
  const isChosen = (bucket: (typeof all)[number]) =>
    !isUploads(bucket) && (named.length === 0 || named.some(({ id }) => id === bucket.id));
  const chosen = all.filter(isChosen);
  async function* objectsIn(bucket: (typeof all)[number], snapshot?: string): AsyncGenerator<WrappedObject> {
    const prefix = isUploads(bucket) ? s3UploadRecords.uploadsFolder : "";
    const place = { isInSnapshot: snapshot !== undefined, siteBucket: bucket.site && bucket.name };
    try {
      for await (const listed of cluster.versions(snapshot ?? bucket.name, { ...call, prefix })) {
        onListed?.();
        if (listed.kind !== "version") continue;
        const envelope = envelopeOf(listed);
        if (envelope?.key === undefined) continue;
        const bucketId = isUploads(bucket) && s3UploadRecords.parse(listed).bucketId;
        if (bucketId !== false && !chosen.some(({ id }) => id === bucketId)) continue;
        const file = bucket.versioning ? listed : { ...listed, versionId: undefined };
        yield { file, envelope, keyName: envelope.key, isReadOnly: isReadOnlyHere(bucket), ...place };
      }
    } catch (thrown) {
      const now = (await list()).find(({ id }) => id === bucket.id);
      const isDeleted = snapshot ? !now?.snapshots?.some(({ readAs }) => readAs === snapshot) : !now;
      if (!isDeleted) throw thrown;
    }
  }
  const seen = new Set<string>();
  async function* inUnseenSnapshots(of: typeof all): AsyncGenerator<WrappedObject> {
    for (const bucket of of) {
      for (const { readAs, createdAt } of bucket.snapshots ?? []) {
        const identity = `${readAs} ${createdAt.getTime()}`;
        if (!seen.has(identity)) yield* objectsIn(bucket, readAs);
        seen.add(identity);
      }
    }
  }
  if (snapshots === "first") yield* inUnseenSnapshots(chosen);
  for (const bucket of [...all.filter(isUploads), ...chosen]) yield* objectsIn(bucket);
  await awaitSnapshots?.();
  if (snapshots !== "none") yield* inUnseenSnapshots((await list()).filter(isChosen));
}

/** Adds the versions that objects from before the record need. Ends early if another process has done that. */
export async function completeRecord(record: KeyRecord): Promise<void> {
  if ((await record.read()).isComplete) return;
  for await (const { envelope, siteBucket } of wrappedObjects(record.options, { snapshots: "last" })) {
    if ((await record.read()).isComplete) return;
    await record.note(envelope, siteBucket);
  }
  await record.update((keys) => ({ ...keys, isComplete: true }));
}

/**
 * Gives a version another wrapping of the same data key. Under a lock, it keeps the earlier ones too.
 *
 * @param change.isNeedless asked under a lock, where each wrapping takes room
 * @returns false if that was needless, or the version has been deleted or changed
 */
export async function replaceWrapping(
  access: Access,
  { file, envelope }: Pick<WrappedObject, "file" | "envelope">,
  { wrapped, isNeedless }: { readonly wrapped: string; readonly isNeedless?: () => Promise<boolean> },
): Promise<boolean> {
  try {
    return await store(access, file, { ...envelope, wrapped, former: undefined });
  } catch (thrown) {
    // Only the cluster can tell whether a lock still holds.
    if (!QuorumError.from(thrown).details.locked) throw thrown;
    return !(await isNeedless?.()) && store(access, file, withAddedWrapping(envelope, wrapped));
  }
}

async function store(access: Access, file: WrappedObject["file"], envelope: Envelope): Promise<boolean> {
  const attributes = { ...file.attributes, ...attributeOfEnvelope(envelope) };
  for (let left = file.versionId === "null" ? nullVersionAttempts : 1; left > 0; left -= 1) {
    const only = await onlyAsListed(access, file);
    if (!only) return false;
    const stored = await access.cluster
      .setAttributes(file.name, attributes, { ...access.call, ...only, rewrap: true, inPlace: true })
      .catch(ignore("not_found", "precondition_failed"));
    if (stored) return true;
  }
  return false;
}

/**
 * While versioning is suspended, a copy onto itself makes a new null version with the same content and another key. So
 * that id needs a condition, which always refers to the current version, or to its absence behind a delete marker.
 *
 * @returns undefined if the version is gone, or has another envelope by now
 */
async function onlyAsListed({ cluster, call }: Access, file: WrappedObject["file"]) {
  const { name, versionId, version } = file;
  if (versionId === undefined) return { ifVersion: version };
  if (versionId !== "null") return { versionId };
  const current = await cluster.stat(name, call).catch(ignore("not_found"));
  const found =
    current?.file.versionId === versionId
      ? current
      : await cluster.stat(name, { ...call, versionId }).catch(ignore("not_found"));
  if (found?.file.attributes[s3EnvelopeAttribute] !== file.attributes[s3EnvelopeAttribute]) return undefined;
  return { versionId, ...(current ? { ifVersion: current.file.version } : { ifAbsent: true }) };
}
