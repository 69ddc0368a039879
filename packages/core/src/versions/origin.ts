/**
 * Versions that keep the time and the id which they had elsewhere, after an import or a restore (PROTOCOL.md, "Versions
 * from elsewhere"). The old id is only an *alias*. The version's place in its history is still the counter that created
 * it, because a counter that was used again could be hit by a late removal of its earlier owner.
 */
import { invalidArgument } from "../errors/invalid-argument.js";
import { quote } from "../file/quote.js";

export interface VersionOrigin {
  readonly modifiedAtMs: number;
  /** `null` or an alias. Undefined: the version gets an id as usual. */
  readonly versionId?: string | undefined;
  /** The version's counter is above this one, so that the numbers up to it are free for aliases. */
  readonly reservedIds: number;
  /** Makes the write a graft into this arriving snapshot. */
  readonly snapshot?: string | undefined;
}

/** Reserving numbers raises counters, which must stay far below those that a recovery starts from. */
export const reservedIdsMax = 2 ** 31 - 1;

/** The end of the year 9999, the last that S3's dates can name. */
const modifiedAtMsMax = 253_402_300_799_999;

/** Whether a text has the form of another store's version id. Shorter texts are more likely mistakes. */
export function isForeignVersionId(text: string): boolean {
  return /^[\w.+/=-]{16,256}$/.test(text) && /\D/.test(text);
}

/** @returns undefined unless the text has the form of our own ids */
export function numberOfVersionId(text: string): number | undefined {
  return /^[1-9][0-9]{0,15}$/.test(text) && Number.isSafeInteger(Number(text)) ? Number(text) : undefined;
}

/** Whether an origin can have this version id. */
export function canKeepVersionId(text: string): boolean {
  return text === "null" || isForeignVersionId(text) || (numberOfVersionId(text) ?? Infinity) <= reservedIdsMax;
}

/** @returns the origin, with its own id among the reserved ones. @throws QuorumError `invalid_argument` */
export function checkOrigin({ modifiedAtMs, versionId, reservedIds, snapshot }: VersionOrigin): VersionOrigin {
  if (!Number.isInteger(modifiedAtMs) || modifiedAtMs < 0 || modifiedAtMs > modifiedAtMsMax) {
    throw invalidArgument("the time of an origin must lie in the years 1970 to 9999");
  }
  if (versionId !== undefined && !canKeepVersionId(versionId)) {
    throw invalidArgument(
      `${quote(versionId)} cannot be kept as a version id; that takes null, a number up to ${reservedIdsMax}, or 16 to 256 letters, digits and _.+/=-`,
    );
  }
  if (!Number.isInteger(reservedIds) || reservedIds < 0 || reservedIds > reservedIdsMax) {
    throw invalidArgument(`reservedIds must be a whole number up to ${reservedIdsMax}, got ${reservedIds}`);
  }
  return {
    modifiedAtMs,
    versionId,
    reservedIds: Math.max(reservedIds, numberOfVersionId(versionId ?? "") ?? 0),
    ...(snapshot !== undefined && { snapshot }),
  };
}

/** The id of a version in a bucket with a second site. A bare counter could name another version there. */
export function siteVersionId(counter: number | string, clusterId: string): string {
  return `${counter}.${clusterId.slice(0, 16).padEnd(16, "0")}`;
}

/** The counter in an id of ours, which is the version's place at the site that has written it. */
export function counterOfVersionId(text: string): number | undefined {
  return numberOfVersionId(text.replace(/\.[\da-f]{16}$/, ""));
}
