/**
 * A small text file that nothing else can replace, such as a private key, with a second copy beside it: `NAME.copy`.
 *
 * The file itself stays plain text, since operators read and replace it. So only the copy has a
 * checksum, and a file that differs from it counts as damaged only if nobody would have written it that way.
 */
import { rename, rm } from "node:fs/promises";
import { type Log, noop } from "@quorumfs/core";
import { crc32Hex } from "../crc.js";
import { isNodeError } from "./local-error.js";
import { type PrivateFile, privateFile } from "./private-file.js";

export interface DoubledFileOptions {
  /** Hears of each repair. */
  readonly log?: Pick<Log, "warn"> | undefined;
  /** Set if removing the file means something. It is then not brought back. */
  readonly isRemovable?: boolean;
}

/** Like {@link privateFile}. `read` repairs the file from its copy, keeping it as `NAME.damaged`, or the reverse. */
export function doubledFile(path: string, { log, isRemovable = false }: DoubledFileOptions = {}): PrivateFile {
  const file = privateFile(path);
  const copy = privateFile(`${path}.copy`);
  return {
    path: file.path,
    async read() {
      // A copy that cannot be read is only one more to replace. It is read first, as it is written last.
      const kept = verified(await copy.read().catch(noop));
      const text = await file.read().catch((error: unknown) => {
        if (kept !== undefined && isNodeError(error) && error.code === "EIO") return "";
        throw error;
      });
      if (text === kept) return text;
      // The writes may fail on a full or read-only volume, which is no reason to stop. The next read tries again.
      if (text === undefined && isRemovable) return rm(copy.path, { force: true }).then(() => undefined);
      if (kept === undefined || (text !== undefined && isText(text) && !differByOneBit(text, kept))) {
        if (text !== undefined && isText(text)) await copy.write(withChecksum(text)).catch(noop);
        return text;
      }
      log?.warn("file.repaired", { file: file.path, reason: `it was ${text === undefined ? "missing" : "damaged"}` });
      if (text !== undefined) await rename(file.path, `${file.path}.damaged`).catch(noop);
      await file.write(kept).catch(noop);
      return kept;
    },
    async write(text) {
      // Otherwise a crash between the writes could make a change of one bit look like damage.
      await rm(copy.path, { force: true });
      await file.write(text);
      await copy.write(withChecksum(text));
    },
  };
}

function withChecksum(text: string): string {
  return `${crc32Hex(text)}\n${text}`;
}

function verified(copy: string | void): string | undefined {
  const text = copy?.slice(copy.indexOf("\n") + 1);
  return text !== undefined && copy === withChecksum(text) ? text : undefined;
}

/** A zeroed or garbled sector has control characters, or bytes that are not UTF-8. */
function isText(text: string): boolean {
  return /^(?:[^\p{Cc}\uFFFD]|[\t\r\n])+$/u.test(text);
}

function differByOneBit(a: string, b: string): boolean {
  if (a.length !== b.length) return false;
  const differences = Array.from(a, (_, index) => a.charCodeAt(index) ^ b.charCodeAt(index)).filter((bits) => bits);
  return differences.length === 1 && differences.every((bits) => (bits & (bits - 1)) === 0);
}
