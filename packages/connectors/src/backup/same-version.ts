/** Compares a saved version with one in the cluster. */
import {
  checkAttributes,
  envelopeOf,
  s3EnvelopeAttribute,
  s3FactsAttribute,
  s3FactsBoundDigits,
  s3FactsOf,
} from "@quorumfs/core";
import type { Entry } from "./format.js";
import type { ListedFile } from "./listing.js";

export type PresentVersion = ListedFile & {
  /** Why its content cannot be read. */
  readonly readError?: string;
};

/** A file's versions in the backup and in the cluster, each oldest first. */
export interface Histories {
  readonly saved: readonly Entry[];
  readonly existing: readonly PresentVersion[];
}

/** Whether it has the entry's content and attributes. Its id, time and lock may differ. */
export function isSame(entry: Entry, file: PresentVersion): boolean {
  if (file.readError !== undefined) return false;
  if (entry.deleteMarker || file.isDeleteMarker) return entry.deleteMarker === file.isDeleteMarker;
  if (file.etag !== entry.etag && file.etag !== entry.sha256) return false;
  const expected = Object.entries(file.etag === entry.etag ? entry.attributes : attributesOf(entry));
  const existing = new Map(Object.entries(file.attributes));
  return (
    expected.length === existing.size &&
    expected.every(
      ([name, value]) => existing.get(name) === value || (name === s3EnvelopeAttribute && hasSameNamedKey(entry, file)),
    )
  );
}

export function hasSameId({ versionId = "null" }: Entry, file: PresentVersion): boolean {
  return versionId === (file.versionId ?? "null");
}

/**
 * The attributes to restore. The gateway keeps a file's S3 ETag and checksums (its "facts") in an attribute that is
 * valid only while its field `of` equals the last digits of the cluster's etag. A file that was uploaded in parts is
 * restored in one piece, so its etag becomes its SHA-256, and `of` must be updated to match.
 */
export function attributesOf(entry: Entry): Entry["attributes"] {
  if (entry.etag === entry.sha256) return entry.attributes;
  const facts = JSON.stringify({ ...s3FactsOf(entry), of: entry.sha256.slice(-s3FactsBoundDigits) });
  const attributes = { ...entry.attributes, [s3FactsAttribute]: facts };
  try {
    checkAttributes(new Map(Object.entries(attributes)));
    return attributes;
  } catch {
    // The file was not uploaded through S3, and has no room for another attribute.
    return entry.attributes;
  }
}

/** A rotation changes only the wrapping. The saved one must not come back, since its key may have been retired. */
function hasSameNamedKey(entry: Entry, file: ListedFile): boolean {
  const [saved, current] = [envelopeOf(entry), envelopeOf(file)];
  return (
    saved?.key !== undefined &&
    saved.key === current?.key &&
    saved.kind === current.kind &&
    saved.context === current.context
  );
}
