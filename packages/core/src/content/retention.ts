/**
 * Decides how long a DataNode keeps a chunk (PROTOCOL.md, "When a chunk may go"). Notices of chosen versions may arrive
 * late, twice, out of order or never; the rules hold regardless:
 *
 * - Chunks that the newest known version references are kept.
 * - An upload belongs to a single mutation. Once a chosen version has referenced it, any of its chunks that a newer
 *   version drops can never be referenced again, and may be deleted.
 * - An upload that no version has referenced may still be waiting for its vote. It is deleted only after it has
 *   {@link hasEnded ended}, or its lease has expired and an identity round has settled what could still be chosen.
 * - An abort deletes an upload at once, but only from nodes whose copies no other DataNode has relied on.
 */
import { type Ballot, compareBallots } from "../register/ballot.js";

/** What a DataNode knows about an upload. */
export type UploadStanding =
  /**
   * No chosen version is known to reference the upload. Its client may still be uploading until `untilMs` (wall clock).
   */
  | {
      readonly kind: "leased";
      readonly untilMs: number;
      /**
       * Set while the upload can still be aborted: no coordinator has counted these copies, and no node has handed its
       * own over to this one.
       */
      readonly abortable?: true;
      /** Set by an abort that came too late for that, until the upload is renewed. Changes when it is counted. */
      readonly abortId?: number;
      /** Nobody will resume the upload, so it is aborted once its client falls silent. An abort clears this. */
      readonly isShort?: true | undefined;
    }
  /** The upload's mutation has taken effect. */
  | { readonly kind: "kept" };

/** Why no vote on an upload is to come. */
export type UploadEnd =
  /** Its mutation has taken effect. */
  | { readonly kind: "closed"; readonly upload: Uint8Array }
  /** After this abort, no node was running its put, and then an identity round has settled the file. */
  | { readonly kind: "aborted"; readonly upload: Uint8Array; readonly abortId: number };

/** Whether this ends an upload's lease. An abort does not if the upload has been used since. */
export function hasEnded(upload: UploadStanding | undefined, end: UploadEnd): boolean {
  return upload?.kind === "leased" && (end.kind === "closed" || upload.abortId === end.abortId);
}

/** What happens to a chunk when a DataNode learns of a chosen version. `leave`: it stays as it is for now. */
export type ChunkFate = "keep" | "retire" | "leave";

/**
 * Whether a notice is at least as new as the newest known version.
 *
 * @param newestKnown undefined if no version is known
 */
export function isNews(newestKnown: Ballot | undefined, version: Ballot): boolean {
  return newestKnown === undefined || compareBallots(version, newestKnown) >= 0;
}

/**
 * Decides what happens to a chunk on the notice of a version for which {@link isNews} holds.
 *
 * @param options.named whether the version references this chunk
 * @param options.afterIdentityRound whether nothing older than this version can be chosen any more
 */
export function fateOf(options: {
  readonly named: boolean;
  readonly upload: UploadStanding;
  readonly afterIdentityRound: boolean;
  readonly nowMs: number;
}): ChunkFate {
  const { named, upload, afterIdentityRound, nowMs } = options;
  if (named) return "keep";
  if (upload.kind === "kept") return "retire";
  return afterIdentityRound && isLeaseOver(upload, nowMs) ? "retire" : "leave";
}

/** Extends an upload's lease, after another chunk or a renewal. Never shortens it, even if the wall clock goes back. */
export function renewed(
  upload: UploadStanding | undefined,
  time: { readonly nowMs: number; readonly leaseMs: number },
): UploadStanding {
  const untilMs = time.nowMs + time.leaseMs;
  if (!upload) return { kind: "leased", untilMs, abortable: true };
  if (upload.kind === "kept") return upload;
  const { abortId: _cancelled, ...lease } = upload;
  return { ...lease, untilMs: Math.max(upload.untilMs, untilMs) };
}

/** Records that another DataNode relies on the local copies, so that no abort may delete them at once. */
export function reliedOn(upload: UploadStanding): UploadStanding {
  if (upload.kind === "kept") return upload;
  return { kind: "leased", untilMs: upload.untilMs, ...(upload.isShort && { isShort: true }) };
}

export function isAbortable(upload: UploadStanding | undefined): boolean {
  return upload?.kind === "leased" && upload.abortable === true;
}

export function isAborted(upload: UploadStanding | undefined): boolean {
  return upload?.kind === "leased" && upload.abortId !== undefined;
}

export function isLeaseOver(upload: UploadStanding, nowMs: number): boolean {
  return upload.kind === "leased" && upload.untilMs <= nowMs;
}

/**
 * Whether a retired chunk may be restored when its upload resumes. That is allowed while the upload is only leased,
 * because the stored bytes equal those that would be resent. Once a version has referenced the upload, nothing can
 * reference the chunk again.
 */
export function isRevivable(upload: UploadStanding): boolean {
  return upload.kind === "leased";
}
