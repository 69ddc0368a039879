/**
 * Describes a stored part, as plain JSON of at most 600 bytes. Keep it, and pass it unchanged to `uploads.complete`.
 */
export interface UploadedPart {
  /** 1 to 10,000. */
  readonly number: number;
  /** The upload that the part was stored for. Absent in parts that releases before 0.6.0 have stored. */
  readonly uploadId?: string;
  /** Bytes. */
  readonly size: number;
  /** SHA-256 of the part, 64 lower-case hexadecimal digits. If that was skipped, 16 zeros and 48 random digits. */
  readonly etag: string;
  /**
   * An opaque description of where the part is stored. Its format may change between releases; older formats stay
   * valid.
   */
  readonly chunks: string;
  /** Lets a key that may only write complete the upload. Only parts of up to 128 KiB or above 256 MiB have one. */
  readonly proof?: string;
  /** Identifies the `dataKey` that encrypts the part. `size` and `etag` are then those of the ciphertext. */
  readonly keyCheck?: string;
  /** With a `dataKey`: a hash of the plaintext, which tells nothing without that key. Absent in parts of 0.6.0. */
  readonly hash?: string;
}
