/**
 * Writes the planned versions. Every write is conditional on what the listing showed (for delete markers, see
 * `addMarkerIfAbsent`), so concurrent writes are never lost.
 */
import type { QuorumFs } from "@quorumfs/client";
import { hasEnvelope, QuorumError } from "@quorumfs/core";
import { LRUCache } from "lru-cache";
import { readContents, recentPacksMax, requireDigest, type StoredBytes } from "./content.js";
import type { Entry } from "./format.js";
import { rethrowUnlessCorrupt } from "./repository.js";
import { countRestored, leaveOut, type Restoration, writtenMeanwhile } from "./restoration.js";
import type { RestoredKeys } from "./restore-keys.js";
import { defaultLockOf, lockOf } from "./restore-locks.js";
import type { OriginOf } from "./restore-origins.js";
import type { Target } from "./restore-settings.js";
import { type BackupRun, countSkipped } from "./run.js";
import { attributesOf } from "./same-version.js";
import { type ContentKey, openedContent } from "./sealed-content.js";

/** The versions of one file that are to be written, oldest first. */
export interface FileWrites {
  entries: readonly Entry[];
  /** The version that the next write replaces; undefined means that the file is absent. */
  version: number | "lost" | undefined;
  readonly originOf: OriginOf | undefined;
  /** Each write follows the version that it followed in the backup, and so takes no key over from it. */
  readonly isHistory: boolean;
}

interface WriteOptions {
  readonly target: Target;
  readonly key: ContentKey | undefined;
  readonly namedKeys: RestoredKeys;
}

/** Writes the first version of all files in parallel, then the second, and so on. A dry run only counts them. */
export async function writeFiles(
  restoration: Restoration,
  files: readonly FileWrites[],
  options: WriteOptions,
): Promise<void> {
  if (restoration.options.dryRun) {
    for (const entry of files.flatMap(({ entries }) => entries)) {
      options.namedKeys.expect(entry);
      countRestored(restoration, entry);
      countSkipped(restoration.run, entry.size);
    }
    return;
  }
  const cacheOption = files.some(({ entries }) => entries.length > 1)
    ? { recent: new LRUCache<string, Buffer>({ max: recentPacksMax }) }
    : {};
  for (let round = 0, remainingFiles = files; remainingFiles.length > 0; round += 1) {
    const filesByEntry = new Map(
      remainingFiles.flatMap((file) => file.entries.slice(round, round + 1).map((entry) => [entry, file] as const)),
    );
    await readContents(restoration.run, [...filesByEntry.keys()], {
      ...cacheOption,
      async act(entry, stored) {
        const file = filesByEntry.get(entry);
        if (file) await write(restoration, { file, entry, stored }, options);
      },
    });
    remainingFiles = remainingFiles.filter(({ entries }) => entries.length > round + 1);
  }
}

async function write(
  restoration: Restoration,
  { file, entry, stored }: { readonly file: FileWrites; readonly entry: Entry; readonly stored: StoredBytes },
  { target, key, namedKeys }: WriteOptions,
): Promise<void> {
  const { run, cluster, saved, bucket } = restoration;
  const { version } = file;
  const condition = version === undefined ? { ifAbsent: true } : version !== "lost" && { ifVersion: version };
  const name = `${bucket}/${entry.path}`;
  const origin = file.originOf?.(entry);
  const callOptions = { ...run.call, ...condition, origin };
  try {
    if (entry.deleteMarker) {
      if (version === undefined && !origin) await addMarkerIfAbsent(run, cluster, { bucket, path: entry.path });
      else await cluster.delete(name, { ...callOptions, evenIfAbsent: true });
      file.version = undefined;
    } else {
      const content = entry.sealed ? openedContent(entry, stored, key) : stored.unhashed;
      // The put hashes the content, and calls this before it commits.
      const attributes = ({ etag }: { readonly etag: string }) => {
        if (!entry.sealed) requireDigest(entry, etag);
        return attributesOf(entry);
      };
      // The cluster adds no default retention to a version with an origin. That is right only if it has had its own.
      const needsDefault = origin && !saved.settings.objectLock?.defaultRetention;
      const lock = target.objectLock && { ...(needsDefault && defaultLockOf(target, run)), ...lockOf(entry, run) };
      const details = { ...((lock?.retention ?? lock?.legalHold) && { lock }), size: entry.size, attributes };
      const encryption = { ciphertext: hasEnvelope(entry), keepEncryption: !file.isHistory };
      await namedKeys.note(entry);
      file.version = (await cluster.put(name, content, { ...callOptions, ...details, ...encryption })).file.version;
    }
    countRestored(restoration, entry);
  } catch (thrown) {
    const { code, cause, message, details } = QuorumError.from(thrown);
    const isRefused = details.keyUnneeded ?? details.neededEncryption;
    if (code === "precondition_failed" || isRefused) {
      leaveOut(restoration, entry, isRefused ? { count: "refused", message } : writtenMeanwhile);
      // Give up the file's later versions too.
      file.entries = [];
    } else {
      const damage = rethrowUnlessCorrupt(cause instanceof QuorumError && code === "corrupt" ? cause : thrown);
      leaveOut(restoration, entry, { count: "damaged", message: damage.message });
    }
  }
}

/**
 * Adds a delete marker to a file that should be absent. A delete without an origin cannot have that condition, so this checks afterwards
 * which version lies under the marker, and purges the marker again if it hides a file.
 *
 * @throws QuorumError `precondition_failed` if the file existed
 */
async function addMarkerIfAbsent(
  { call, reporter }: BackupRun,
  cluster: QuorumFs,
  { bucket, path }: { readonly bucket: string; readonly path: string },
): Promise<void> {
  const name = `${bucket}/${path}`;
  const { versionId } = await cluster.delete(name, { ...call, evenIfAbsent: true });
  // There is no marker if the DataNode does not know yet that the bucket is versioned.
  if (versionId === undefined) throw new QuorumError({ code: "precondition_failed", message: `${name} existed` });
  const listOptions = { ...call, prefix: path, after: path, afterVersionId: versionId, pageSize: 1 };
  for await (const older of cluster.versions(bucket, listOptions)) {
    if (older.kind === "prefix" || older.path !== path || older.isDeleteMarker) return;
    await cluster.delete(name, { ...call, versionId }).catch((thrown: unknown) => {
      const { code } = QuorumError.from(thrown);
      const message = `cannot purge the marker that hides ${name}; \`quorumfs undelete ${name}\` brings the file back`;
      reporter.problem(new QuorumError({ code, message, cause: thrown }));
      if (code !== "permission_denied") throw thrown;
    });
    throw new QuorumError({ code: "precondition_failed", message: `${name} exists` });
  }
}
