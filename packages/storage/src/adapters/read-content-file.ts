import { Buffer } from "node:buffer";
import { blockBytes, chunkBytesMax, noop } from "@quorumfs/core";
import type { FileSystem } from "../content/file-system.js";
import { linkedFileSystem, linkOf } from "../content/linked-file-system.js";
import { exhaustionOf } from "../content/system-error.js";
import { type DataKeys, saltBytes } from "../encryption/data-keys.js";
import { encryptedFileSystem } from "../encryption/encrypted-file-system.js";
import { nodeFileSystem } from "./node-file-system.js";

/** More than a chunk with its footer. A damaged inode may claim any size. */
const bytesMax = 2 * chunkBytesMax;

/**
 * Reads what is left of a content file, without opening its directory as a store. Nothing is verified: a block that the
 * disk cannot read comes back as zeros, and a file that cannot be opened as empty.
 *
 * @param options.lastBytes reads only this much, from the end
 * @throws QuorumError `resource_exhausted`: too many files are open
 */
export async function readContentFile(
  path: string,
  { keys, lastBytes = bytesMax }: { readonly keys?: DataKeys | undefined; readonly lastBytes?: number },
): Promise<Buffer> {
  const encrypted =
    keys && encryptedFileSystem({ fileSystem: nodeFileSystem, keys, newSalt: () => Buffer.alloc(saltBytes) });
  const unchecked = encrypted ? { ...encrypted, open: encrypted.openUnchecked.bind(encrypted) } : nodeFileSystem;
  const bytes = await readRemains(linkedFileSystem(unchecked), path, lastBytes);
  // A linked file that has lost its tail still has its content, but the end of that belongs to another file.
  return bytes.length > 0 || lastBytes < bytesMax ? bytes : readRemains(unchecked, linkOf(path), lastBytes);
}

async function readRemains(fileSystem: FileSystem, path: string, lastBytes: number): Promise<Buffer> {
  try {
    const size = Math.min(bytesMax, await fileSystem.size(path));
    const start = Math.max(0, size - lastBytes);
    const bytes = Buffer.alloc(size - start);
    const file = await fileSystem.open(path);
    for (let filled = 0, stepBytes = bytes.length; filled < bytes.length;) {
      const count = await file.read(bytes.subarray(filled, filled + stepBytes), start + filled).catch(() => undefined);
      if (count === 0) break;
      if (count !== undefined) filled += count;
      else if (stepBytes > blockBytes) stepBytes = blockBytes;
      else filled += blockBytes - ((start + filled) % blockBytes);
    }
    await file.close().catch(noop);
    return bytes;
  } catch (error) {
    const exhaustion = exhaustionOf(error);
    if (exhaustion) throw exhaustion;
    return Buffer.alloc(0);
  }
}
