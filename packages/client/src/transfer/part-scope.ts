import { parseFileName } from "@quorumfs/core";
import type { ChunkOwner } from "./chunk-owner.js";
import type { Lifetime } from "./lifetime.js";
import { Progress } from "./progress.js";
import type { TransferContext } from "./transfer-context.js";
import { Upload } from "./upload.js";

/** The context of one call on an upload in parts. */
export interface PartScope {
  /** The name of the target file. */
  readonly name: string;
  /**
   * The 16-byte upload id. The extents of this upload refer to this same object, so they can be recognized by identity.
   */
  readonly upload: Uint8Array;
  readonly owner: ChunkOwner;
  /** The longest time without progress. */
  readonly timeoutMs: number;
  readonly lifetime: Lifetime;
}

/** Creates the `Upload` that sends this call's chunks. */
export function uploadOf(context: TransferContext, scope: PartScope): Upload {
  const progress = new Progress(context.clock, { totalBytes: undefined, lifetime: scope.lifetime });
  return new Upload(context, { ...scope, bucket: parseFileName(scope.name).bucket, progress, resume: false });
}
