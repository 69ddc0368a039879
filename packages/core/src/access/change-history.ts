/**
 * Tells, without a clock, whether another site has seen a change to a key, group or policy. Each change gets a random
 * id, and the ids travel with the item. Contents could not tell: a right that was given and taken back leaves no trace.
 */

/** By title, such as `key alice`: the ids of the item's changes, oldest first. */
export type ChangeHistories = ReadonlyMap<string, readonly string[]>;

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
