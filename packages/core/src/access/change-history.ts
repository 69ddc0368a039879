/**
 * Tells, without a clock, whether another site has seen a change to a key, group or policy. Each change gets a random
 * id, and the ids travel with the item. Contents could not tell: a right that was given and taken back leaves no trace.
 */

/** By title, such as `key alice`: the ids of the item's changes, oldest first. */
export type ChangeHistories = ReadonlyMap<string, readonly string[]>;

/** What a site remembers of a key, group or policy that it shares with another. */
export interface ItemHistory {
  /** Of its changes, oldest first. */
  readonly ids: readonly string[];
  /** Until the key's next change: it was disabled for a missed change to the item with this title. */
  readonly disabledFor?: string | undefined;
  /** An operator of this site has deleted, disabled or revoked it. */
  readonly isRevokedHere?: boolean | undefined;
  /** Until its next change: what the operator should know of how the last one arrived. */
  readonly note?: string | undefined;
}

/** A change that a copy has, and its source has never seen. */
export interface MissedChange {
  readonly title: string;
  readonly id: string;
}

/** What two sites that share users tell each other about them. */
export interface UserChanges {
  /** From the source. */
  readonly histories: ChangeHistories;
  /** From the copy. */
  readonly missed: readonly MissedChange[];
  /** The time of each revocation, by its name. */
  readonly revokedSessions: ReadonlyMap<string, number>;
}

/** Stands for all that happened before the users were shared. */
const firstId = "0";
/** After a change of roles, a copy that is further behind on one item takes its own last change for missed. */
const idsMax = 100;
const idCharsMax = 16;
/** Begins the id of a change that takes nothing away. */
export const addingMark = "+";

export function onlyAddsRights(id: string): boolean {
  return id.startsWith(addingMark);
}

/** This site's changes since the last one that the other has seen. If some are forgotten, the first id stands for them. */
export function unseenChanges(own: readonly string[] = [firstId], theirs?: readonly string[]): readonly string[] {
  const last = own.findLastIndex((id) => hasSeenChange(theirs, id));
  return last < 0 ? [firstId, ...own] : own.slice(last + 1);
}

export function lastChangeOf(ids: readonly string[] | undefined): string {
  return ids?.at(-1) ?? firstId;
}

export function hasSeenChange(ids: readonly string[] | undefined, id: string): boolean {
  return id === firstId || ids?.includes(id) === true;
}

export function mayHaveDroppedChanges(ids: readonly string[] = []): boolean {
  return ids.length >= idsMax;
}

export function withChanges(ids: readonly string[] = [firstId], later: readonly string[] = [firstId]): string[] {
  const all = [...ids.filter((id) => !later.includes(id)), ...later];
  return all.slice(-idsMax).map((id) => id.slice(0, idCharsMax));
}
