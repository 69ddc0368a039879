import { randomBytes } from "node:crypto";
import { closeSync, ftruncateSync, mkdirSync, openSync, readSync, unlinkSync, writeSync } from "node:fs";
import { mkdir, open, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { localError } from "@quorumfs/platform";
import type { Scratch, ScratchFile } from "../draft.js";

/** Several mounts can share the directory. @throws QuorumError if it cannot be written */
export function scratchDirectory(directory: string): Scratch {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    createFile(directory).close();
  } catch (error) {
    throw localError(`cannot use ${directory} for unsaved changes`, error);
  }
  return { create: () => createFile(directory), keep: (name, content) => keep(join(directory, "kept"), name, content) };
}

/** The calls are synchronous: they rarely leave the page cache, and a trip to the thread pool would cost more. */
function createFile(directory: string): ScratchFile {
  const path = join(directory, `scratch-${randomBytes(8).toString("hex")}`);
  const fd = openSync(path, "wx+", 0o600);
  unlinkSync(path);
  return {
    write(offset, bytes) {
      for (let at = 0; at < bytes.length;) at += writeSync(fd, bytes, at, bytes.length - at, offset + at);
    },
    read(offset, into) {
      if (readSync(fd, into, 0, into.length, offset) < into.length) throw new Error("a scratch file is too short");
    },
    truncate: (size) => ftruncateSync(fd, size),
    close: () => closeSync(fd),
  };
}

async function keep(directory: string, name: string, content: AsyncIterable<Uint8Array>): Promise<string> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const time = new Date().toISOString().replace(/[-:]|\..*/g, "");
  const path = join(directory, `${time}-${randomBytes(3).toString("hex")}-${basename(name).slice(-64)}`);
  await writeFile(path, content, { flag: "wx", mode: 0o600, flush: true });
  await using parent = await open(directory, "r");
  await parent.sync();
  return path;
}
