/**
 * Reads one consistent state of a local file that other programs may write to, or fails. The modification time shows a
 * change during the read, with three exceptions:
 *
 * - A `write` sets the time when it begins, and can take minutes. So the read first waits for one that is under way.
 * - A write through `mmap` sets the time only if its page is clean, and on some file systems never. So unless writers are
 *   ruled out, the file is read again, and must be the same.
 * - A log that only grows must not be refused. So a file that has grown is read again, and must begin as before.
 */
import { type Stats, statfsSync } from "node:fs";
import { uptime } from "node:os";
import { type ByteSource, dayMs, type QuorumError, refused } from "@quorumfs/core";
import { crc32c } from "../crc.js";
import { fileSource } from "./bulk-content.js";
import { isProvenWithoutWriters, waitForWrite } from "./node-internals.js";
import type { OpenFile } from "./quick-fs.js";

/**
 * ext2 to ext4, XFS, Btrfs, ZFS, F2FS and bcachefs. FAT has no ctime; shares and FUSE cache or invent it; the layers of
 * an overlay may be images with fixed times; tmpfs misses writes through a mapping.
 */
const trustedOnLinux = [0xef53, 0x58465342, 0x9123683e, 0x2fc12fc1, 0xf2f52010, 0xca451a4e];

interface FileState extends ByteSource {
  readonly stats: Stats;
}

/**
 * The content can be read once. That fails with `precondition_failed` after any change other than an append.
 *
 * @param handle a regular file that was just opened, only for reading
 * @param file.stats as `handle` shows them
 */
export async function fileStateOf(
  handle: Pick<OpenFile, "fd" | "read" | "stat">,
  file: { readonly path: string; readonly stats: Stats },
): Promise<FileState> {
  let { stats } = file;
  const ageMs = Date.now() - stats.ctimeMs;
  // No write or mapping outlasts a boot.
  const mayHaveWriters = ageMs <= uptime() * 1000 && !isProvenWithoutWriters(handle.fd);
  // An audit log may record the call that waits, so files at rest are spared. No write takes a day.
  if (mayHaveWriters && ageMs < dayMs) {
    waitForWrite(handle.fd);
    // That write may have made the file longer. A newer time means that the next one has begun.
    const after = await handle.stat();
    if (after.mtimeMs === stats.mtimeMs) stats = after;
  }
  const { size, mtimeMs } = stats;
  const changedError = (how: string): QuorumError => {
    return refused(`${file.path} changed while it was being read (${how}); try again when nothing is writing to it`);
  };
  const currentChecksum = async (): Promise<number> => {
    let checksum = 0;
    await fileSource(handle, { offset: 0, length: size }).writeTo((bytes) => {
      checksum = crc32c(bytes, checksum);
    });
    return checksum;
  };
  return {
    stats,
    async writeTo(sink) {
      let [position, checksum] = [0, 0];
      await fileSource(handle, { length: size }).writeTo((bytes) => {
        checksum = crc32c(bytes, checksum);
        position += bytes.length;
        return sink(bytes);
      });
      if (position < size) throw changedError("it shrank");
      const current = await handle.stat();
      const looksSame = current.size === size && current.mtimeMs === mtimeMs;
      if (looksSame && !mayHaveWriters && hasOwnCtime(file.path)) return;
      if (!looksSame && current.size <= size) throw changedError("it was written to");
      if (!looksSame) waitForWrite(handle.fd);
      if ((await currentChecksum()) !== checksum) throw changedError("it was written to");
    },
  };
}

/** Whether the file system shows each change of a file that had no writers before. */
export function hasOwnCtime(path: string): boolean {
  try {
    const { type } = statfsSync(path);
    // macOS has no fixed numbers for its file systems, but starts from APFS.
    if (process.platform === "darwin") return type === statfsSync("/").type;
    return process.platform === "linux" && trustedOnLinux.includes(type);
  } catch {
    return false;
  }
}
