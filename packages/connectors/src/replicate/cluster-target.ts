import { isDeepStrictEqual } from "node:util";
import { gatewaysLacking, reportedKeys } from "@quorumfs/client/keys";
import {
  chunkBytesMax,
  envelopeOf,
  hasEnvelope,
  isContentHash,
  keepingEnvelope,
  keyVersionText,
  noop,
  QuorumError,
  type Random,
  s3FactsAttribute,
  versionIn,
} from "@quorumfs/core";
import { digestOf, downloading } from "@quorumfs/platform";
import type { ClusterBucket } from "./cluster-bucket.js";
import type { Target, TargetFile } from "./target.js";

const sourceAttribute = "quorumfs-source";

/** Every write is conditional, so a request that was delayed in the network cannot undo a later one. */
export async function clusterTarget(bucket: ClusterBucket, random: Random): Promise<Target> {
  const { client, call } = bucket;
  const keysAtHand = new Set<string>();
  return {
    bucket,
    identity: await bucket.identify(),
    list: (after) => bucket.list(after),
    stat: (path) => bucket.stat(path),
    isListed: async (path) => (await bucket.stat(path)) !== undefined,
    isCopyOf,
    async digest(path, source) {
      const read = await client.read(bucket.nameOf(path), { ...call, ciphertext: hasEnvelope(source) });
      return downloading(read, (content) => digestOf(content, { size: read.length }), { checksHash: false });
    },
    // Nothing to report, because isCopyOf already compares all attributes.
    alteredAttributes: async () => [],
    async put(task, { file, content, needsEncryption, losses }, replacing) {
      const hasKey = client.buckets.encryptionOf(bucket.scope.bucket) !== undefined;
      if (needsEncryption && !hasKey && !client.buckets.areEncrypted()) {
        const message = `it has AES256, and would be plain text in ${bucket.scope.bucket}; start the DataNodes with --encrypt-with, or give the bucket a default encryption`;
        losses.accept({ part: "encryption", message });
      }
      // For a file of several chunks, the task keeps the put's request id, so that a later attempt can resume it.
      const resume = task.upload !== undefined;
      if (file.size > chunkBytesMax) task.upload ??= { id: random.bytes(16).toHex(), version: file.version };
      // An empty file hides nothing.
      const encrypts = file.size > 0 && !hasEnvelope(file) && hasKey;
      await client.put(bucket.nameOf(task.path), content, {
        ...call,
        ...(replacing ? { ifVersion: replacing.version } : { ifAbsent: true }),
        // `resume` would imply `mayHaveRun`, but the id is kept only until the commit begins (see below).
        ...(task.upload && { requestId: task.upload.id, resume, mayHaveRun: false }),
        size: file.size,
        ciphertext: !encrypts,
        // The source has decided whether new content keeps the key of the old.
        keepEncryption: false,
        attributes({ etag }) {
          // The commit that follows uses up the request id, so the upload cannot be resumed after this point.
          task.upload = undefined;
          const attributes = attributesOfCopy(file, etag);
          if (attributes) return encrypts ? attributesToEncrypt(file) : attributes;
          throw new QuorumError({ code: "corrupt", message: "the content does not match its SHA-256" });
        },
      });
    },
    async addLock(path, { versionId }, lock) {
      await client.lock(bucket.nameOf(path), { ...call, ...lock, versionId });
    },
    async keyProblemOf(path, source) {
      const envelope = envelopeOf(source);
      const version = envelope && versionIn(envelope);
      if (!version || keysAtHand.has(keyVersionText(version))) return undefined;
      const gateways = await reportedKeys(client, call);
      const need = `its copy needs ${keyVersionText(version)}`;
      if (gateways && gatewaysLacking(gateways, version).length > 0)
        return `${need}, which the target's gateways lack; give it to them`;
      if (!gateways && !(await canDecrypt(bucket, path)))
        return `${need}, which the target is not known to have; with the right observe, its key could ask the gateways`;
      keysAtHand.add(keyVersionText(version));
      return undefined;
    },
    async delete(path, { version }) {
      await client.delete(bucket.nameOf(path), { ...call, ifVersion: version });
    },
    // Nothing to do: the DataNodes delete the upload's chunks when their lease ends.
    abandon: async () => undefined,
    close: () => client.close(),
  };
}

async function canDecrypt(bucket: ClusterBucket, path: string): Promise<boolean> {
  try {
    const read = await bucket.client.read(bucket.nameOf(path), { ...bucket.call, length: 1 });
    await downloading(read, (content) => content.writeTo(noop), { checksHash: false });
    return true;
  } catch {
    return false;
  }
}

function isCopyOf(copy: TargetFile, source: TargetFile): boolean {
  if (hasEnvelope(source) || !hasEnvelope(copy))
    return isDeepStrictEqual({ ...copy.attributes }, attributesOfCopy(source, copy.etag));
  const own = keepingEnvelope(Object.entries(copy.attributes), { stored: new Map() });
  return isDeepStrictEqual(Object.fromEntries(own), attributesToEncrypt(source));
}

/** For the encrypted copy of a plain file. It names the source's version, since a hash would tell about the content. */
function attributesToEncrypt({ attributes, version, modifiedAt }: TargetFile): Record<string, string> {
  const { [s3FactsAttribute]: _checksums, ...others } = attributes;
  return { ...others, [sourceAttribute]: `version ${version} of ${modifiedAt?.toISOString()}` };
}

/**
 * The attributes that a copy with this etag must have. The etag of a multipart upload is not its SHA-256, so its copy
 * gets a different etag, and an extra attribute links the two.
 *
 * @returns undefined if content with this etag cannot be a copy
 */
function attributesOfCopy(source: TargetFile, etag: string): Record<string, string> | undefined {
  if (etag === source.etag) return { ...source.attributes };
  return isContentHash(source.etag) ? undefined : { ...source.attributes, [sourceAttribute]: `${source.etag} ${etag}` };
}
