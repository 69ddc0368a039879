import { join } from "node:path";

/** The limit of macOS; Linux allows four more. Node.js would cut a longer path short. */
const pathBytesMax = 103;

/** The local socket of the DataNode whose certificate has this id. @throws if there can be none */
export function socketPathIn(directory: string, certificateId: string | undefined): string {
  if (certificateId === undefined || !/^[\w-]+$/.test(certificateId)) throw new Error("the certificate has no id");
  const path = join(directory, certificateId);
  if (Buffer.byteLength(path) > pathBytesMax) throw new Error("the path is too long for a socket");
  if (path.includes("\0")) throw new Error("the path is not valid");
  return path;
}
