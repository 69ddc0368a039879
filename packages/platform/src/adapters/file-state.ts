/**
 * Reads one consistent state of a local file that other programs may write to, or fails. The modification time shows a
 * change during the read, with two exceptions:
 *
 * - A `write` sets the time when it begins, and can take minutes. So the read first waits for one that is under way.
 * - A log that only grows must not be refused. So a file that has grown is read again, and must begin as before.
 */
import type { Stats } from "node:fs";
import { type ByteSource, dayMs, QuorumError } from "@quorumfs/core";
import { crc32c } from "../crc.js";
import { fileSource } from "./bulk-content.js";
import { isProvenWithoutWriters, waitForWrite } from "./node-internals.js";
import type { OpenFile } from "./quick-fs.js";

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
  // An audit log may record the call that waits, so files at rest are spared. No write takes a day.
  if (Date.now() - stats.ctimeMs < dayMs && !isProvenWithoutWriters(handle.fd)) {
    waitForWrite(handle.fd);
    // That write may have made the file longer. A newer time means that the next one has begun.
    const after = await handle.stat();
    if (after.mtimeMs === stats.mtimeMs) stats = after;
  }
  const { size, mtimeMs } = stats;
  const changedError = (how: string): QuorumError => {
    const message = `${file.path} changed while it was being read (${how}); try again when nothing is writing to it`;
    return new QuorumError({ code: "precondition_failed", message });
  };
  const currentChecksum = async (): Promise<number> => {
    let checksum = 0;
    waitForWrite(handle.fd);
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
      if (current.size === size && current.mtimeMs === mtimeMs) return;
      if (current.size <= size || (await currentChecksum()) !== checksum) throw changedError("it was written to");
    },
  };
}
