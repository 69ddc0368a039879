/**
 * A snapshot reaches a second site as a hidden snapshot of the copy, in which *grafts* correct the files that differ
 * (PROTOCOL.md, "A second site"). A graft is a preserved state that counts for one epoch, before all others.
 *
 * Setting the copy's files back for a moment would need no grafts, but a promotion could leave them so.
 */
import { QuorumError } from "../errors.js";
import type { Update } from "../register/update.js";
import { inlineBytesMax, tombstoneAt, type Value } from "../register/value.js";
import { blockOf, hasVersions, type VersionBlock, withBlock } from "../versions/block.js";
import { type Body, type ChangePlan, refusalPlan, updateOf, versionOf } from "../versions/change.js";
import type { VersionOrigin } from "../versions/origin.js";
import { graftOf, preservedId } from "./preservation.js";

interface Graft {
  readonly epoch: number;
  /** Undefined if the snapshot has no such file. */
  readonly body: Body | undefined;
  readonly origin: VersionOrigin;
}

/**
 * Gives one attempt a revision of its own. Two attempts have different chunks, so the late entry of one must not
 * replace that of the other.
 */
export function claimOf(head: Value | undefined, nowMs: number): Update {
  return revised(head, nowMs, {});
}

/** @param head the result of {@link claimOf} */
export function planGraft(head: Value, { epoch, body, origin }: Graft): ChangePlan {
  const { revision, preserved = [] } = blockOf(head);
  if (graftOf(epoch, preserved)) {
    const error = new QuorumError({ code: "precondition_failed", message: "the snapshot has this file already" });
    return refusalPlan({ head }, { kind: "forbidden", error });
  }
  // The epoch after a snapshot's is closed, so no other span ends there.
  const span = { from: epoch, to: epoch + 1, graft: body ? "file" : "none" } as const;
  const hasChunks = (body?.size ?? 0) > inlineBytesMax || undefined;
  const update = revised(head, head.modifiedAtMs, {
    preserved: [...preserved, { ...span, hasChunks }],
  });
  // `make` must not throw during the vote, so see now whether the block fits.
  update.make({ ...head.version, counter: Number.MAX_SAFE_INTEGER });
  const original = { ...span, version: revision, versionId: origin.versionId ?? "null" };
  // An absent file gets an entry too, since releases find their work by the entries.
  const block: VersionBlock = { id: preservedId(span), revision, original, isMarker: body ? undefined : true };
  const { size, etag, content } = body ?? head;
  const attributes = withBlock(body?.attributes ?? [], block);
  const entry = { ...versionOf(head), size, etag, content, attributes, modifiedAtMs: origin.modifiedAtMs, ring: [] };
  return { update, copiesHead: false, preserves: entry };
}

/** Changes only the block, and so nothing that users see of the file. */
function revised(head: Value | undefined, nowMs: number, fields: Partial<VersionBlock>): Update {
  const block = { ...blockOf(head), isPlain: !hasVersions(head) || undefined, pending: undefined, ...fields };
  return updateOf(head, (ballot) => ({
    ...(head ? versionOf(head) : tombstoneAt(ballot, nowMs)),
    attributes: withBlock(head?.attributes ?? [], { ...block, revision: ballot.counter }),
  }));
}
