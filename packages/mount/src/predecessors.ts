/**
 * Editors save by putting a new file in the place of the old one. Its key, tags and ACL decide who can read it, and no
 * editor knows of them, so the mount passes them on.
 */
import type { FileInfo } from "@quorumfs/client";
import {
  type BucketEncryption,
  type Clock,
  s3AclAttribute,
  s3EncryptionAttribute,
  s3TagsAttribute,
} from "@quorumfs/core";
import { LRUCache } from "lru-cache";
import type { Edits } from "./metadata.js";

/** What a new file takes over. */
export interface Heritage {
  readonly encryption?: BucketEncryption | undefined;
  /** The file whose tags and ACL it gets. The DataNodes look there for those that the key may not see. */
  readonly tagsOf?: FileInfo | undefined;
}

// An editor makes the new file right after it has moved the old one away. This only has to cover a stalled machine.
const lastingMs = 60_000;
// Bounds the memory during an `rm -r`.
const pathsMax = 10_000;

/** The paths that a file has just left through this mount. */
export class Predecessors {
  readonly #clock: Clock;
  readonly #byPath = new LRUCache<string, { readonly heritage: Heritage; readonly untilMs: number }>({ max: pathsMax });

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call when a rename or a delete has taken a file from its path. */
  note(path: string, heritage: Heritage): void {
    this.#byPath.delete(path);
    if (!heritage.encryption && !heritage.tagsOf) return;
    this.#byPath.set(path, { heritage, untilMs: this.#clock.nowMs() + lastingMs });
  }

  at(path: string): Heritage {
    const left = this.#byPath.get(path);
    return left && this.#clock.nowMs() < left.untilMs ? left.heritage : {};
  }
}

/** The third says that encrypted disks provide SSE-S3, so that backups and replicas encrypt the file too. */
const passedOn = [s3TagsAttribute, s3AclAttribute, s3EncryptionAttribute];

/** The edits that give a file those of the tags and the ACL of `source` that the key can see, and its mark of SSE-S3. */
export function tagsFrom(source: FileInfo | undefined): Edits {
  const entries = Object.entries(source?.attributes ?? {});
  return Object.fromEntries(entries.filter(([name]) => passedOn.includes(name)));
}
