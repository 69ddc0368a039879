/** As in MinIO, a directory that is made in the drive becomes a bucket. Scripts do that with `mkdir -p /data/NAME`. */
import { watch } from "node:fs";
import { rmdir } from "node:fs/promises";
import { join } from "node:path";
import type { QuorumFs } from "@quorumfs/client";
import { type Clock, type Log, noop, pause, QuorumError } from "@quorumfs/core";
import { Changes } from "../../changes.js";
import { createDefaultBuckets } from "../default-buckets.js";
import { foldersIn, unservedNotice } from "../drives.js";
import { systemFiles } from "./system-files.js";

/** For retries, and for volumes that report no changes, such as those of a virtual machine's host. */
const scanEveryMs = 5000;

export class FolderBuckets {
  readonly #drive: string;
  readonly #clock: Clock;
  readonly #log: Log;
  /** Whether each directory was empty. It counts once, so that a deleted bucket does not come back at the next scan. */
  #seen: ReadonlyMap<string, boolean>;

  constructor(drive: string, { clock, log }: { readonly clock: Clock; readonly log: Log }) {
    this.#drive = drive;
    this.#clock = clock;
    this.#log = log;
    // The notices of the start have named those with files.
    this.#seen = new Map(
      foldersIn(drive, systemFiles).flatMap(({ name, isEmpty }) => (isEmpty ? [] : [[name, false]])),
    );
  }

  /** @throws QuorumError if a bucket cannot be created; the next scan tries again */
  async scan(cluster: QuorumFs): Promise<void> {
    const folders = foldersIn(this.#drive, systemFiles);
    const added = folders.filter(({ name }) => !this.#seen.has(name));
    const buckets = added.flatMap(({ name, isEmpty }) => (isEmpty ? { name, policy: undefined } : []));
    if (buckets.length > 0) await createDefaultBuckets(cluster, buckets);
    // `cp -r` makes a directory before its files.
    for (const { name } of folders.filter(({ name, isEmpty }) => !isEmpty && this.#seen.get(name) !== false)) {
      this.#log.warn("server.minio-setting", { reason: unservedNotice(join(this.#drive, name)) });
    }
    const wereBuckets = folders.flatMap(({ name, isEmpty }) => (isEmpty && this.#seen.get(name) ? name : []));
    this.#seen = new Map(folders.map(({ name, isEmpty }) => [name, isEmpty]));
    if (wereBuckets.length > 0) await this.#removeDeleted(cluster, wereBuckets);
  }

  /** The directory would bring its bucket back at the next start. `rmdir` leaves one that has any file. */
  async #removeDeleted(cluster: QuorumFs, names: readonly string[]): Promise<void> {
    const buckets = await cluster.buckets.list().catch(noop);
    if (!buckets) return;
    const existing = new Set(buckets.map(({ name }) => name));
    for (const name of names) if (!existing.has(name)) await rmdir(join(this.#drive, name)).catch(noop);
  }

  /** Runs until the signal is aborted. Never rejects. */
  async follow(cluster: QuorumFs, signal: AbortSignal): Promise<void> {
    const changes = new Changes();
    signal.addEventListener("abort", () => changes.announce());
    try {
      watch(this.#drive, { signal }, () => changes.announce()).on("error", noop);
    } catch {
      // The system has no watch to spare, so the scans have to do.
    }
    while (!signal.aborted) {
      const changed = changes.next;
      await this.scan(cluster).catch((thrown: unknown) => {
        if (!signal.aborted) this.#log.warn("server.bucket-not-created", { reason: QuorumError.from(thrown).message });
      });
      await pause(this.#clock, scanEveryMs, changed);
    }
  }
}
