/**
 * Tells a store from an old copy of it. Counters alone cannot, because those of a copy catch up once it runs. So a store
 * lists where each of its runs began, and whatever others have seen of it must lie on that list.
 */
import { sameBytes } from "./condition.js";

/** A moment in the life of a DataNode's store. */
export interface StorePosition {
  readonly incarnation: number;
  /** Random, and drawn at each start. Empty if unknown. */
  readonly runId: Uint8Array;
  readonly commits: number;
}

/**
 * Why a store must have gone back since it was `seen`, as a phrase that follows the node's name; undefined if nothing
 * proves that.
 *
 * @param store.starts oldest first. Leaving some out can hide a rollback, but never feign one
 */
export function rollbackEvidence(
  store: { readonly starts: readonly StorePosition[]; readonly now: StorePosition },
  seen: StorePosition,
): string | undefined {
  const { starts, now } = store;
  if (now.incarnation < seen.incarnation) {
    return `has started ${seen.incarnation} times, but this store has recorded only ${now.incarnation}`;
  }
  const sameStart = [...starts, now].find(({ incarnation }) => incarnation === seen.incarnation);
  if (sameStart && seen.runId.length > 0 && !sameBytes(sameStart.runId, seen.runId)) {
    return `has already run start number ${seen.incarnation} of its store`;
  }
  const endOfRun = starts.find(({ incarnation }) => incarnation > seen.incarnation) ?? now;
  if (endOfRun.commits < seen.commits) {
    return `has made ${seen.commits} commits, but this store has only ${endOfRun.commits}`;
  }
  return undefined;
}
