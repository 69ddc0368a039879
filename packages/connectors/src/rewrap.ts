/**
 * Wraps every object's data key with the current version of its named key. It keeps no state: the envelopes in the
 * listings tell what is left, so a run can be stopped and repeated.
 */
import type { QuorumFs, SetAttributesOptions, VersionInfo } from "@quorumfs/client";
import {
  attributeOfEnvelope,
  type Envelope,
  envelopeOf,
  type KeyService,
  keyVersionOf,
  QuorumError,
  s3EnvelopeAttribute,
  s3UploadRecords,
  withAddedWrapping,
} from "@quorumfs/core";
import { unwrapWithNamedKey } from "@quorumfs/platform";
import { inParallel } from "./in-parallel.js";
import { unlessMissing } from "./unless-missing.js";

export interface RewrapOptions {
  readonly cluster: QuorumFs;
  readonly kms: KeyService;
  /** Empty for all. */
  readonly buckets: readonly string[];
  readonly dryRun: boolean;
  readonly parallel: number;
  readonly call: { readonly timeoutMs: number; readonly signal: AbortSignal };
  readonly onFailure: (error: QuorumError) => void;
  /** Updated as the work goes on. */
  readonly progress: { listed: number; rewrapped: number; failed: number };
}

export interface KeyVersionUse {
  readonly key: string;
  readonly version: string;
  readonly isCurrent: boolean;
  /** The versions of objects, their copies in snapshots and the open uploads that cannot be read without it. */
  neededBy: number;
  /** Those that were rewrapped under a lock, and that it can still open. */
  alsoOpens: number;
}

interface Wrapped {
  readonly file: VersionInfo;
  readonly isVersioned: boolean;
  readonly envelope: Envelope;
  readonly keyName: string;
}

const batchSize = 1000;
/** The rewrap of a file's current version can fail the condition for its null version once. */
const nullVersionAttempts = 2;

/** @returns the versions of named keys that a listing after the work has found in use */
export async function rewrapObjects(options: RewrapOptions): Promise<readonly KeyVersionUse[]> {
  const currentVersions = new Map<string, string | undefined>();
  const currentOf = async (keyName: string): Promise<string | undefined> => {
    if (!currentVersions.has(keyName)) {
      const version = await options.kms.currentVersion(keyName).catch((thrown: unknown) => fail(options, "", thrown));
      currentVersions.set(keyName, version);
    }
    return currentVersions.get(keyName);
  };
  if (!options.dryRun) {
    const batch: Wrapped[] = [];
    const flush = () => inParallel(batch.splice(0), options, (object) => rewrap(object, options));
    for await (const object of wrappedObjects(options)) {
      const current = await currentOf(object.keyName);
      const { wrapped, former } = object.envelope;
      if (current !== undefined && (former || keyVersionOf(wrapped) !== current)) batch.push(object);
      if (batch.length === batchSize) await flush();
    }
    await flush();
  }
  // Counting apart from the work also finds what was copied or completed with an old envelope meanwhile.
  const uses = new Map<string, KeyVersionUse>();
  for await (const { envelope, keyName: key } of wrappedObjects(options, { withSnapshots: true })) {
    const current = await currentOf(key);
    for (const [index, version] of [envelope.wrapped, ...(envelope.former ?? [])].map(keyVersionOf).entries()) {
      const id = `${key} ${version}`;
      const use = uses.get(id) ?? { key, version, isCurrent: version === current, neededBy: 0, alsoOpens: 0 };
      use[index === 0 ? "neededBy" : "alsoOpens"] += 1;
      uses.set(id, use);
    }
  }
  return [...uses.values()].sort((a, b) => a.key.localeCompare(b.key) || Number(b.isCurrent) - Number(a.isCurrent));
}

/** Snapshots never change, so their objects can only be counted. */
async function* wrappedObjects(
  { cluster, buckets, call, progress }: RewrapOptions,
  { withSnapshots = false } = {},
): AsyncGenerator<Wrapped> {
  const all = await cluster.buckets.list({ ...call, internal: true });
  const isUploads = ({ name }: { readonly name: string }) => name === s3UploadRecords.bucket;
  const named = await Promise.all([...new Set(buckets)].map((name) => cluster.buckets.info(name, call)));
  const chosen = (named.length > 0 ? named : all).filter((bucket) => !isUploads(bucket));
  const snapshots = chosen.flatMap((bucket) =>
    (bucket.snapshots ?? []).map(({ readAs }) => ({ ...bucket, name: readAs })),
  );
  // Uploads come first: one that is completed meanwhile then shows up as an object.
  for (const bucket of [...all.filter(isUploads), ...chosen, ...(withSnapshots ? snapshots : [])]) {
    const prefix = isUploads(bucket) ? s3UploadRecords.uploadsFolder : "";
    for await (const file of cluster.versions(bucket.name, { ...call, prefix })) {
      progress.listed += 1;
      if (file.kind !== "version") continue;
      const envelope = envelopeOf(file);
      if (envelope?.key === undefined) continue;
      const bucketId = isUploads(bucket) && s3UploadRecords.parse(file).bucketId;
      if (bucketId !== false && !chosen.some(({ id }) => id === bucketId)) continue;
      yield { file, envelope, keyName: envelope.key, isVersioned: bucket.versioning !== undefined };
    }
  }
}

async function rewrap(object: Wrapped, options: RewrapOptions): Promise<void> {
  const { file, isVersioned, envelope, keyName } = object;
  const { kms } = options;
  try {
    const use = { keyName, context: envelope.context ?? "" };
    const dataKey = await unwrapWithNamedKey(file, kms);
    const wrapped = await kms.wrap(dataKey, use);
    // Only the cluster can tell whether a lock still holds.
    await store(object, { ...envelope, wrapped, former: undefined }, options).catch(async (thrown: unknown) => {
      if (!QuorumError.from(thrown).details.locked) throw thrown;
      // The cluster cannot check a wrapping that is added under a lock, so its label proves nothing.
      const isCurrent = keyVersionOf(wrapped) === keyVersionOf(envelope.wrapped);
      const opened = isCurrent && (await kms.unwrap(envelope.wrapped, use).catch(() => undefined));
      if (opened && Buffer.compare(opened, dataKey) === 0) return;
      await store(object, withAddedWrapping(envelope, wrapped), options);
    });
  } catch (thrown) {
    fail(options, isVersioned ? `${file.name}, version ${file.versionId}: ` : `${file.name}: `, thrown);
  }
}

/** Skips what was deleted or changed since the listing. The count shows whether anything is left of it. */
async function store(object: Wrapped, envelope: Envelope, options: RewrapOptions): Promise<void> {
  const { file } = object;
  const attributes = { ...file.attributes, ...attributeOfEnvelope(envelope) };
  for (let left = file.versionId === "null" ? nullVersionAttempts : 1; left > 0; left -= 1) {
    try {
      const only = await onlyAsListed(object, options);
      if (!only) return;
      await options.cluster.setAttributes(file.name, attributes, {
        ...options.call,
        ...only,
        rewrap: true,
        inPlace: true,
      });
      options.progress.rewrapped += 1;
      return;
    } catch (thrown) {
      if (!["not_found", "precondition_failed"].includes(QuorumError.from(thrown).code)) throw thrown;
    }
  }
}

/**
 * While versioning is suspended, a copy onto itself makes a new null version with the same content and another key. So
 * that id needs a condition, which always refers to the current version.
 *
 * @returns undefined if the version has another envelope by now
 */
async function onlyAsListed(
  { file, isVersioned }: Wrapped,
  { cluster, call }: RewrapOptions,
): Promise<SetAttributesOptions | undefined> {
  const { name, versionId, version } = file;
  if (!isVersioned) return { ifVersion: version };
  if (versionId !== "null") return { versionId };
  if (file.isLatest) return { versionId, ifVersion: version };
  const current = await unlessMissing(cluster.stat(name, call));
  const { attributes } = (await cluster.stat(name, { ...call, versionId })).file;
  if (attributes[s3EnvelopeAttribute] !== file.attributes[s3EnvelopeAttribute]) return undefined;
  return { versionId, ...(current && { ifVersion: current.file.version }) };
}

/** An outage ends the run, since it would fail every other object too. */
function fail({ progress, onFailure }: RewrapOptions, subject: string, cause: unknown): undefined {
  const { code, message } = QuorumError.from(cause);
  const error = new QuorumError({ code, message: subject + message, cause });
  if (code === "unavailable" || code === "cancelled") throw error;
  progress.failed += 1;
  onFailure(error);
}
