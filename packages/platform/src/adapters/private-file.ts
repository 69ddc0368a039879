import { mkdir, open, readFile, rename, rm } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { decodeText } from "./decode-text.js";
import { ignoreMissing } from "./local-error.js";
import { readSmallFile } from "./small-file.js";

/** Durable storage for one string. */
export interface PrivateFile {
  /** The file's absolute path, for use in messages. */
  readonly path: string;
  /** Returns undefined if nothing has been written yet. */
  read(): Promise<string | undefined>;
  write(text: string): Promise<void>;
}

let draftCount = 0;

/**
 * A text file that only its owner can read. Writes are atomic: a crash leaves either the old text or the new one.
 * Several processes may share the file; the last writer wins.
 *
 * @param options.isUsers a user may have saved the file: `read` rejects a large one, and uses {@link decodeText}
 */
export function privateFile(path: string, { isUsers = false } = {}): PrivateFile {
  const target = resolve(path);
  return {
    path: target,
    async read() {
      const bytes = await (isUsers ? readSmallFile(target) : readFile(target)).catch(ignoreMissing);
      return bytes && (isUsers ? decodeText(bytes, path) : bytes.toString());
    },
    async write(text) {
      await mkdir(dirname(target), { recursive: true });
      const draft = `${target}.${process.pid}-${(draftCount += 1)}.new`;
      try {
        await writePrivately(draft, text);
        await rename(draft, target);
        await flushDirectory(dirname(target));
      } catch (error) {
        await rm(draft, { force: true });
        throw error;
      }
    },
  };
}

/** Makes a directory's entries durable. Without it, a power cut may undo a rename, or take a new file away. */
export async function flushDirectory(path: string): Promise<void> {
  // Windows cannot fsync directories; it keeps their entries in order by itself.
  if (process.platform === "win32") return;
  await using directory = await open(path, "r");
  await directory.sync();
}

async function writePrivately(path: string, text: string): Promise<void> {
  await using file = await open(path, "w", 0o600);
  // Set the mode explicitly: a file left over from a crash would keep its old one.
  await file.chmod(0o600);
  await file.writeFile(text);
  await file.sync();
}
