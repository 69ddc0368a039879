/**
 * Describes a stored part, as plain JSON of at most 600 bytes. Keep it, and pass it unchanged to `uploads.complete`.
 */
export interface UploadedPart {
  /** 1 to 10,000. */
  readonly number: number;
  /** Bytes. */
  readonly size: number;
  /** SHA-256 of the part, 64 lower-case hexadecimal digits. */
  readonly etag: string;
  /** Where it is stored; the form may change from release to release, and older ones stay valid. */
  readonly chunks: string;
}
