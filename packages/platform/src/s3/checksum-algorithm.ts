/** The checksums that S3 clients may choose from, by their names in requests. */
export const checksumAlgorithms = [
  "CRC32",
  "CRC32C",
  "CRC64NVME",
  "SHA1",
  "SHA256",
  "SHA512",
  "MD5",
  "XXHASH64",
  "XXHASH3",
  "XXHASH128",
] as const;
export type ChecksumAlgorithm = (typeof checksumAlgorithms)[number];

/** Case-insensitive, since an algorithm is `crc32` in a header name but `CRC32` in a header value. */
export function parseChecksumAlgorithm(text: string): ChecksumAlgorithm | undefined {
  return checksumAlgorithms.find((known) => known === text.toUpperCase());
}
