/**
 * Copy-on-write for snapshots (PROTOCOL.md, "Snapshots"). Each head carries the epoch in which it became current, and a
 * snapshot shows it if that is not later than the snapshot's. The change that replaces such a head first *preserves* it
 * in an entry, and lists that entry in the new head.
 *
 * Preserved files are no versions. Pinning versions instead would make purges fail, let tags change in a snapshot, and
 * give every bucket a history.
 */
import type { Update } from "../register/update.js";
import { inlineBytesMax, type Value } from "../register/value.js";
import {
  blockOf,
  type EpochSpan,
  hasVersions,
  versionIdText,
  withBlock,
  withoutBlock,
  type PreservedSpan,
} from "../versions/block.js";
import { type ChangePlan, updateOf, versionOf } from "../versions/change.js";

/** A bucket's present epoch, and all its snapshots, also one that is being taken. */
export interface SnapshotEpochs {
  readonly epoch: number;
  readonly list: readonly { readonly epoch: number }[];
}

/** Above every version's id, so that the rules for versions hide these entries. */
const firstPreservedId = 2 ** 52;

/** A file is preserved at most once in an epoch. */
export function preservedId({ to }: EpochSpan): number {
  return firstPreservedId + to;
}

export function isPreservedId(id: number): boolean {
  return id >= firstPreservedId;
}

export function isWithin(epoch: number, { from, to }: EpochSpan): boolean {
  return from <= epoch && epoch < to;
}

/** Whether it is proved that no snapshot needs a span. A view from before its end cannot know. */
export function isReleased(span: EpochSpan, { epoch, list }: SnapshotEpochs): boolean {
  return epoch >= span.to && !list.some((snapshot) => isWithin(snapshot.epoch, span));
}

/** What the snapshot of an epoch shows of a file: its head, the entry with this id, or nothing. */
export function shownBy(epoch: number, head: Value | undefined): "head" | number | undefined {
  const { epoch: since = 0, preserved = [] } = blockOf(head);
  const grafted = graftOf(epoch, preserved);
  if (grafted) return grafted.graft === "file" ? preservedId(grafted) : undefined;
  if (since <= epoch) return head?.kind === "live" ? "head" : undefined;
  const span = preserved.find((candidate) => isWithin(epoch, candidate));
  return span && preservedId(span);
}

export function graftOf(epoch: number, preserved: readonly PreservedSpan[]): PreservedSpan | undefined {
  return preserved.find(({ graft, from }) => graft && from === epoch);
}

interface ChangedFile {
  readonly head: Value | undefined;
  /** Its preserved entries, if its head may have been lost or set back. */
  readonly survivors: readonly Value[];
  readonly isHeadLost?: boolean;
}

/** Makes a change keep what the snapshots show. */
export function withPreservation(
  plan: ChangePlan,
  { head, survivors, isHeadLost }: ChangedFile,
  snapshots: SnapshotEpochs,
): ChangePlan {
  if (plan.refusal) return plan;
  const before = blockOf(head);
  // An entry has the revision of the head that it preserves, so a higher one proves that heads were lost.
  const forgotten = survivors.flatMap((entry) => {
    const { original, revision } = blockOf(entry);
    return original && revision > before.revision ? listedSpan(original, entry) : [];
  });
  // A change to an older version, or to a lock, leaves the version of the head as it is.
  const trial = plan.update.make({ counter: Number.MAX_SAFE_INTEGER, node: 0, incarnation: 0 });
  const laterEpochs = forgotten.flatMap(({ from, graft }) => (graft ? [] : from));
  const replacesHead = trial.version.counter !== head?.version.counter || laterEpochs.length > 0;
  const span = { from: before.epoch ?? 0, to: Math.min(snapshots.epoch, ...laterEpochs) };
  const shownHead = replacesHead && head?.kind === "live" && !isReleased(span, snapshots) ? head : undefined;
  const { kept, releasesChunks } = spansOf(head, snapshots);
  const preserved = [...kept, ...forgotten.filter((one) => !isReleased(one, snapshots))];
  if (shownHead) preserved.push(listedSpan(span, shownHead));
  // A span without an entry is a gap. Without it, a restore would take the file for added, and delete it.
  const unknown = {
    from: Math.max(0, ...forgotten.flatMap(({ to, graft }) => (graft ? [] : to))),
    to: snapshots.epoch,
  };
  if (isHeadLost && !isReleased(unknown, snapshots)) preserved.push(unknown);
  const make: Update["make"] = (ballot) => {
    const value = plan.update.make(ballot);
    const block = blockOf(value);
    const needsBlock = preserved.length > 0 || (value.kind === "live" && snapshots.list.length > 0);
    if (!needsBlock && !hasVersions(value)) return { ...value, attributes: withoutBlock(value.attributes) };
    const attributes = withBlock(value.attributes, {
      ...block,
      epoch: replacesHead ? snapshots.epoch : before.epoch,
      preserved: preserved.length > 0 ? preserved : undefined,
      chunksRemovedAt: releasesChunks ? block.revision : block.chunksRemovedAt,
    });
    return { ...value, attributes };
  };
  // `make` must not throw during the vote, so see now whether the block fits.
  make({ ...trial.version, counter: Number.MAX_SAFE_INTEGER });
  return { ...plan, update: { ...plan.update, make }, preserves: shownHead && preservedEntry(shownHead, span) };
}

/** Drops from a head what only deleted snapshots showed. @returns undefined if there is nothing to drop */
export function releaseOf(head: Value, snapshots: SnapshotEpochs): Update | undefined {
  const block = blockOf(head);
  const { kept, releasesChunks } = spansOf(head, snapshots);
  if (kept.length === (block.preserved?.length ?? 0)) return undefined;
  return updateOf(head, ({ counter: revision }) => ({
    ...versionOf(head),
    attributes: withBlock(head.attributes, {
      ...block,
      revision,
      pending: undefined,
      preserved: kept.length > 0 ? kept : undefined,
      chunksRemovedAt: releasesChunks ? revision : block.chunksRemovedAt,
    }),
  }));
}

function spansOf(head: Value | undefined, snapshots: SnapshotEpochs) {
  const { preserved = [] } = blockOf(head);
  return {
    kept: preserved.filter((span) => !isReleased(span, snapshots)),
    releasesChunks: preserved.some((span) => span.hasChunks && isReleased(span, snapshots)),
  };
}

function listedSpan({ from, to, graft }: PreservedSpan, { size }: Value): PreservedSpan {
  return { from, to, graft, hasChunks: size > inlineBytesMax || undefined };
}

function preservedEntry(head: Value, span: EpochSpan): Value {
  const block = blockOf(head);
  const original = { ...span, version: head.version.counter, versionId: versionIdText(block) };
  const attributes = withBlock(head.attributes, { id: preservedId(span), revision: block.revision, original });
  return { ...versionOf(head), attributes, ring: [] };
}
