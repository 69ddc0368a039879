import { Buffer } from "node:buffer";
import { ignoreMissing } from "@quorumfs/platform";
import type { DiskTrust } from "./disk-trust.js";
import type { FileSystem, OpenFile } from "./file-system.js";

const fragmentBytes = 256 * 1024;

/** Copies a file into a new, durable one, and closes it. @returns the bytes copied */
export async function copyToDraft(
  source: Pick<OpenFile, "read" | "close">,
  { fileSystem, trust, draft }: { readonly fileSystem: FileSystem; readonly trust: DiskTrust; readonly draft: string },
): Promise<number> {
  try {
    const target = await fileSystem.create(draft);
    try {
      const fragment = Buffer.allocUnsafe(fragmentBytes);
      let length = 0;
      for (;;) {
        const bytesRead = await source.read(fragment, length);
        if (bytesRead === 0) break;
        await target.write([fragment.subarray(0, bytesRead)], length);
        length += bytesRead;
      }
      await target.finish?.();
      await trust.sync(() => target.sync());
      return length;
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
}

/** Makes the entries of a directory durable, if it still exists. */
export async function syncEntries(
  directory: string,
  { fileSystem, trust }: { readonly fileSystem: FileSystem; readonly trust: DiskTrust },
): Promise<void> {
  const handle = await fileSystem.openDirectory(directory).catch(ignoreMissing);
  try {
    await trust.sync(async () => handle?.sync());
  } finally {
    await handle?.close();
  }
}
