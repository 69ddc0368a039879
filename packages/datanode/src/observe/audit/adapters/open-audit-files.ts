import { randomBytes } from "node:crypto";
import { mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { mkdir, open, readdir, rm, stat, truncate } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { Log } from "@quorumfs/core";
import { doubledFile, flushDirectory, ignoreMissing, watchRoomForLogs } from "@quorumfs/platform";
import type { KeyRing } from "@quorumfs/storage";
import { auditCipher, newAuditKey, unwrapAuditKey, wrapAuditKey } from "../audit-cipher.js";
import type { AuditCipher, AuditFiles } from "../audit-files.js";

// The log holds user and file names, so only the owner may read it.
const fileMode = 0o600;
const directoryMode = 0o700;
const keyFile = "key";

/**
 * Opens an audit log in a directory, which is created with the first entry.
 *
 * @param options.keys the data keys, if the node encrypts its data
 */
export function openAuditFiles(options: {
  readonly directory: string;
  readonly keys?: KeyRing["keys"] | undefined;
  readonly log: Log;
}): AuditFiles {
  const { directory, keys, log } = options;
  const pathOf = (name: string): string => join(directory, name);
  return {
    cipher: keys && openCipher({ directory, keys, log }),
    hasRoom: watchRoomForLogs(dirname(directory)),
    async list() {
      const names = (await readdir(directory).catch(ignoreMissing)) ?? [];
      const logs = names.filter((name) => name.endsWith(".log")).sort();
      return Promise.all(logs.map(async (name) => ({ name, bytes: (await stat(pathOf(name))).size })));
    },
    async read(name, offset, length) {
      await using file = await open(pathOf(name), "r").catch(ignoreMissing);
      if (!file) return new Uint8Array(0);
      const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, offset);
      return buffer.subarray(0, bytesRead);
    },
    async write(name, offset, bytes) {
      if (offset === 0) await mkdir(directory, { recursive: true, mode: directoryMode });
      await using file = await open(pathOf(name), offset === 0 ? "w" : "r+", fileMode);
      for (let written = 0; written < bytes.length;) {
        const rest = bytes.length - written;
        written += (await file.write(bytes, written, rest, offset + written)).bytesWritten;
      }
      await file.datasync();
      if (offset === 0) await flushDirectory(directory);
    },
    truncate: (name, bytes) => truncate(pathOf(name), bytes),
    remove: (name) => rm(pathOf(name), { force: true }),
  };
}

/** Like {@link openAuditFiles}, and keeps a second copy of the log's key. */
export async function openAuditFilesWithKeyCopy(options: Parameters<typeof openAuditFiles>[0]): Promise<AuditFiles> {
  const key = doubledFile(join(options.directory, keyFile), options);
  // The first read repairs the key, and the second copies a new one.
  await key.read();
  const files = openAuditFiles(options);
  await key.read();
  return files;
}

/** Loads the log's key, or creates one if none is readable. Older entries then cannot be decrypted. */
function openCipher(options: {
  readonly directory: string;
  readonly keys: KeyRing["keys"];
  readonly log: Log;
}): AuditCipher {
  const { directory, keys, log } = options;
  const path = join(directory, keyFile);
  const line = statSync(path, { throwIfNoEntry: false }) && readFileSync(path, "utf8");
  const stored = line === undefined ? undefined : unwrapAuditKey(line, keys);
  if (line !== undefined && !stored) log.error("audit.key-lost", { file: path });
  const key = stored?.key ?? newAuditKey(randomBytes);
  if (!stored || stored.isOutdated) {
    mkdirSync(directory, { recursive: true, mode: directoryMode });
    writeFileSync(`${path}.new`, wrapAuditKey(key, keys, randomBytes), { mode: fileMode, flush: true });
    renameSync(`${path}.new`, path);
  }
  return auditCipher(key, randomBytes);
}
