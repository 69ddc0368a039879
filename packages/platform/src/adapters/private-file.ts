import { mkdir, open, readFile, rename, rm } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { decodeText } from "./decode-text.js";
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
      try {
        return isUsers ? decodeText(await readSmallFile(target), path) : await readFile(target, "utf8");
      } catch (error) {
        // Not `instanceof Error`: under Jest, Node.js errors come from another realm.
        if (typeof error === "object" && error !== null && "code" in error && error.code === "ENOENT") return undefined;
        throw error;
      }
    },
    async write(text) {
      await mkdir(dirname(target), { recursive: true });
      const draft = `${target}.${process.pid}-${(draftCount += 1)}.new`;
      try {
        await writePrivately(draft, text);
        await rename(draft, target);
        await syncDirectory(dirname(target));
      } catch (error) {
        await rm(draft, { force: true });
        throw error;
      }
    },
  };
}

/** Without this sync, a power cut may undo the rename. */
async function syncDirectory(path: string): Promise<void> {
  // Windows cannot fsync directories.
  if (process.platform === "win32") return;
  const directory = await open(path, "r");
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

async function writePrivately(path: string, text: string): Promise<void> {
  const file = await open(path, "w", 0o600);
  try {
    // Set the mode explicitly: a file left over from a crash would keep its old one.
    await file.chmod(0o600);
    await file.writeFile(text);
    await file.sync();
  } finally {
    await file.close();
  }
}
