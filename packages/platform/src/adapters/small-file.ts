/**
 * Reads user-supplied files that are needed whole: settings, logins, certificates. A wrong path must fail quickly, even
 * if it names a disk image or /dev/zero. Pipes and devices report no size, so the limit applies to the bytes read.
 */
import { closeSync, createReadStream, openSync, readSync } from "node:fs";
import { formatBytes, invalidArgument } from "@quorumfs/core";

/** This is several times the size of the largest such file, which is a bundle of all public certificate authorities. */
export const smallFileBytesMax = 1024 * 1024;

/** @throws QuorumError `invalid_argument` if it is larger than `bytesMax`; what Node.js throws if it cannot be read */
export function readSmallFile(path: string, bytesMax = smallFileBytesMax): Promise<Buffer> {
  return readSmallStream(createReadStream(path), { name: path, bytesMax });
}

/** Like {@link readSmallFile}, for a stream. Reads at most one fragment beyond the limit. */
export async function readSmallStream(
  stream: AsyncIterable<Uint8Array>,
  { name, bytesMax }: { readonly name: string; readonly bytesMax: number },
): Promise<Buffer> {
  const fragments: Uint8Array[] = [];
  let length = 0;
  for await (const fragment of stream) {
    length += fragment.length;
    if (length > bytesMax) throw tooLarge(name, bytesMax);
    fragments.push(fragment);
  }
  return Buffer.concat(fragments);
}

/** Like {@link readSmallFile}, but synchronous, for process startup. */
export function readSmallFileSync(path: string, bytesMax = smallFileBytesMax): Buffer {
  using cleanup = new DisposableStack();
  const file = cleanup.adopt(openSync(path, "r"), closeSync);
  const bytes = Buffer.allocUnsafe(bytesMax + 1);
  for (let length = 0; length <= bytesMax;) {
    const count = readSync(file, bytes, length, bytes.length - length, null);
    if (count === 0) return bytes.subarray(0, length);
    length += count;
  }
  throw tooLarge(path, bytesMax);
}

function tooLarge(name: string, bytesMax: number): Error {
  return invalidArgument(`${name} is larger than ${formatBytes(bytesMax)}; check that it is the right file`);
}
