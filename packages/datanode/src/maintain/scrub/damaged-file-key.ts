import type { DamagedFile } from "../../store/records/file-table.js";
import { bucketOfKey, pathOfKey } from "../../store/records/record-key.js";

// A key is a four-byte bucket id, which is never 0, followed by the path.
const shortestKeyBytes = 5;

/** The file that a record key names. @returns undefined for an invalid key, as a bad disk may produce */
export function fileOfKey(key: Buffer): DamagedFile | undefined {
  if (key.length < shortestKeyBytes || key.readUInt32BE(0) === 0) return undefined;
  return { bucket: bucketOfKey(key), path: pathOfKey(key) };
}
