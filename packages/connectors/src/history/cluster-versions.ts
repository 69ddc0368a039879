/** Lists and writes a bucket version by version, with ids, times and locks, for an import and for a second site. */
import type {
  DeleteOptions,
  FileInfo,
  FileRetention,
  ListOptions,
  PutOptions,
  QuorumFs,
  VersionInfo,
} from "@quorumfs/client";
import {
  plaintextSizeOf,
  type Random,
  type Retention,
  s3ClassAttribute,
  s3FactsOf,
  type VersionLock,
  withStorageClass,
} from "@quorumfs/core";
import { dateOf } from "../backup/adapters/host.js";
import type { Destination } from "../stored-json.js";
import { type History, historyOf } from "./history.js";
import { type Copy, isSameLock, isSameRetention, latestRetentionEndMs } from "./version.js";

export interface VersionsOptions extends Destination {
  readonly name: string;
  /** `absent`: the bucket has not been created yet, and counts as empty. */
  readonly state: "absent" | "unversioned" | "versioned";
  readonly random: Random;
}

/** The state in which a write expects the file, so that it cannot undo what another writer has done since. */
export type Expected = { readonly ifVersion: number } | { readonly ifAbsent: true };

export function expectedOf({ newest }: History<Copy>): Expected {
  return newest && !newest.isMarker ? { ifVersion: newest.revision } : { ifAbsent: true };
}

export class ClusterVersions<Options extends VersionsOptions = VersionsOptions> {
  readonly isVersioned: boolean;
  protected readonly options: Options;

  constructor(options: Options) {
    this.isVersioned = options.state === "versioned";
    this.options = options;
  }

  async *versions(prefix = "", after = "", onGap?: ListOptions["onGap"]): AsyncGenerator<Copy> {
    const { cluster, name, state, call } = this.options;
    if (state === "absent") return;
    for await (const entry of cluster.versions(name, {
      ...call,
      prefix,
      after,
      onGap,
      ...(prefix !== "" && { pageSize: 50 }),
    }))
      if (entry.kind === "version") yield this.copyOf(entry);
  }

  history(key: string): Promise<History<Copy>> {
    return historyOf(key, this.versions(key));
  }

  /** @returns what the next write has to expect */
  protected async put(
    { key, lock, storageClass }: Pick<Copy, "key" | "lock" | "storageClass">,
    content: Parameters<QuorumFs["put"]>[1],
    options: PutOptions,
  ): Promise<FileInfo> {
    const { cluster, call, random } = this.options;
    const [retention, legalHold] = [lock.retention, lock.legalHold ?? false];
    const { file } = await cluster.put(this.nameOf({ key }), content, {
      ...call,
      ...options,
      keepOnFailure: false,
      // A caller that adds a version has decided on its encryption.
      ciphertext: true,
      keepEncryption: false,
      ...((retention ?? legalHold) && { lock: { legalHold, ...(retention && { retention: retentionOf(retention) }) } }),
      // DataNodes read the class from the id under which the content is uploaded.
      ...(storageClass !== "STANDARD" && {
        requestId: withStorageClass(random.bytes(16), storageClass).toHex(),
      }),
    });
    return file;
  }

  protected async putMarker(marker: Pick<Copy, "key">, options: DeleteOptions): Promise<Expected> {
    await this.options.cluster.delete(this.nameOf(marker), { ...this.options.call, ...options, evenIfAbsent: true });
    return { ifAbsent: true };
  }

  async setLock(copy: Copy, lock: VersionLock): Promise<void> {
    const { cluster, call } = this.options;
    if (isSameLock(copy.lock, lock)) return;
    await cluster.lock(this.nameOf(copy), {
      ...call,
      ...this.idOf(copy),
      ...(!isSameRetention(copy.lock, lock) && { retention: lock.retention ? retentionOf(lock.retention) : null }),
      ...(copy.lock.legalHold !== lock.legalHold && { legalHold: lock.legalHold ?? false }),
      bypassGovernance: isGoverned(copy),
    });
  }

  /** Overrides a hold and a governance retention: whoever purged the version in the source has done the same. */
  async purge(copy: Copy): Promise<void> {
    const { cluster, call } = this.options;
    await this.setLock(copy, { retention: copy.lock.retention });
    await cluster.delete(this.nameOf(copy), {
      ...call,
      ...this.only(copy),
      ...(isGoverned(copy) && { bypassGovernance: true }),
    });
  }

  protected nameOf({ key }: { readonly key: string }): string {
    return `${this.options.name}/${key}`;
  }

  /** The sequence number names a version directly, while an id that was kept has to be searched for. */
  protected idOf({ id, sequence }: Copy): { readonly versionId?: string } {
    return this.isVersioned ? { versionId: id === "null" ? id : String(sequence) } : {};
  }

  /** Selects this version, and never one that has replaced it. */
  protected only(copy: Copy): { readonly versionId?: string; readonly ifVersion?: number } {
    return this.isVersioned ? this.idOf(copy) : { ifVersion: copy.revision };
  }

  protected copyOf(file: VersionInfo): Copy {
    const { path: key, versionId: id, isDeleteMarker: isMarker, attributes, lock } = file;
    return {
      key,
      id,
      isLatest: file.isLatest,
      isMarker,
      modifiedMs: file.modifiedAt.getTime(),
      size: plaintextSizeOf(file),
      storedBytes: file.size,
      etag: isMarker ? "" : s3FactsOf(file).etag,
      storageClass: attributes[s3ClassAttribute] ?? "STANDARD",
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

function isGoverned({ lock }: Copy): boolean {
  return lock.retention?.mode === "governance";
}

function retentionOf({ mode, untilMs }: Retention): FileRetention {
  return { mode, until: dateOf(Math.min(untilMs, latestRetentionEndMs())) };
}
