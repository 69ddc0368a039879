/**
 * Where S3 gateways record open multipart uploads: small files in an internal bucket. Part of the storage format.
 *
 * ```
 * uploads/BUCKET/KEY␁UPLOAD    an open upload; in the order in which S3 lists them
 * parts/UPLOAD/00001           a part; the last one sent under its number counts
 * ```
 */
import { utf8Length } from "./utf8.js";

/** The object that an upload will create. */
export interface S3UploadTarget {
  /** An id, not a name, so that a re-created bucket does not inherit the old one's uploads. */
  readonly bucketId: number;
  readonly key: string;
}

const uploadsFolder = "uploads/";
const partsFolder = "parts/";
/** Sorts before every character that clients use in keys. */
const separator = "\u0001";
/** The longest key that fits into a record's path. A longer one is cut there, and stored in full in an attribute. */
const keyBytesMax = 900;
const keyAttribute = "key";

export const s3UploadRecords = {
  bucket: ".s3-uploads",
  uploadsFolder,
  partsFolder,

  /** The path prefix of all uploads whose key begins with this one. */
  prefixOf: ({ bucketId, key }: S3UploadTarget): string => `${uploadsFolder}${bucketId}/${cutKey(key)}`,

  pathOf: (target: S3UploadTarget, uploadId: string): string => s3UploadRecords.prefixOf(target) + separator + uploadId,

  /** The attributes of an upload's record: the full key, if it was cut to fit into the path. */
  attributesOf: (key: string): Record<string, string> => (cutKey(key) === key ? {} : { [keyAttribute]: key }),

  /** The path prefix of an upload's parts. */
  partsOf: (uploadId: string): string => `${partsFolder}${uploadId}/`,

  /** The upload that a file below `uploadsFolder` stands for. */
  parse(file: {
    readonly path: string;
    readonly attributes: Readonly<Record<string, string>>;
  }): S3UploadTarget & { readonly uploadId: string } {
    const { path, attributes } = file;
    const begin = path.indexOf("/", uploadsFolder.length);
    const end = path.lastIndexOf(separator);
    const bucketId = Number(path.slice(uploadsFolder.length, begin));
    return { bucketId, key: attributes[keyAttribute] ?? path.slice(begin + 1, end), uploadId: path.slice(end + 1) };
  },
} as const;

/** Never cuts inside a character. */
function cutKey(key: string): string {
  let bytes = 0;
  let end = 0;
  for (const character of key) {
    bytes += utf8Length(character);
    if (bytes > keyBytesMax) break;
    end += character.length;
  }
  return key.slice(0, end);
}
