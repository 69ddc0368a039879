/**
 * A restored version has the chunks of its source, and a preserved file those of its version. The head notes which of
 * them share their chunks, so that a quota can count these once without reading any entry. Nothing is kept or deleted
 * because of these notes.
 */
import type { Update } from "../register/update.js";
import { inlineBytesMax, type Value } from "../register/value.js";
import { isPreservedId, preservedId } from "../snapshots/preservation.js";
import { blockOf, hasBlock, type SharedContent, type VersionBlock, withBlock } from "./block.js";
import type { ChangePlan } from "./change.js";

/** These keep the notes to a few KiB. The oldest ones go first, and their content then counts each time again. */
const contentsMax = 16;
const idsMax = 16;

/** By how much the sizes of a head and its entries exceed what they store. */
export function sharedBytesOf(head: VersionBlock, headBytes: number): number {
  const repeated = remainingIn(head, head.shared ?? []).map(({ size, ids }) => size * (ids.length - 1));
  return repeated.reduce((sum, bytes) => sum + bytes, head.hasEntry ? headBytes : 0);
}

/**
 * Makes a change keep the head's notes up to date.
 *
 * @param file.restored the version or preserved file that the change restores
 */
export function withSharing(
  plan: ChangePlan,
  { head, restored }: { readonly head: Value | undefined; readonly restored: Value | undefined },
): ChangePlan {
  let { shared: before = [] } = blockOf(head);
  if (head && plan.preserves) before = withCopy(before, head, blockOf(plan.preserves).id);
  if (plan.refusal || (before.length === 0 && !restored)) return plan;
  const make: Update["make"] = (ballot) => {
    const value = plan.update.make(ballot);
    if (!hasBlock(value)) return value;
    const block: VersionBlock = { ...blockOf(value), ...(restored && { isRestored: true }) };
    const shared = remainingIn(block, restored ? withCopy(before, restored, block.id) : before).slice(-contentsMax);
    return {
      ...value,
      attributes: withBlock(value.attributes, { ...block, shared: shared.length > 0 ? shared : undefined }),
    };
  };
  // `make` must not throw during the vote, so see now whether the block fits.
  make({ counter: Number.MAX_SAFE_INTEGER, node: 0, incarnation: 0 });
  return { ...plan, update: { ...plan.update, make } };
}

function withCopy(shared: readonly SharedContent[], source: Value, copyId: number): readonly SharedContent[] {
  // Small content is part of each record, so it does take its space again.
  if (source.size <= inlineBytesMax) return shared;
  const { id } = blockOf(source);
  const known = shared.find(({ ids }) => ids.includes(id));
  const ids = [...(known?.ids ?? [id]), copyId].slice(-idsMax);
  return [...shared.filter((content) => content !== known), { size: source.size, ids }];
}

/** Leaves out what the head has removed or released. */
function remainingIn(head: VersionBlock, shared: readonly SharedContent[]): readonly SharedContent[] {
  const { preserved = [], pending, isPlain } = head;
  const remains = (id: number): boolean => {
    if (isPreservedId(id)) return preserved.some((span) => preservedId(span) === id);
    return isPlain ? id === head.id : pending?.kind !== "remove" || pending.id !== id;
  };
  return shared.map(({ size, ids }) => ({ size, ids: ids.filter(remains) })).filter(({ ids }) => ids.length > 1);
}
