import { randomBytes } from "node:crypto";
import { closeSync, ftruncateSync, mkdirSync, openSync, readSync, unlinkSync, writeFileSync, writeSync } from "node:fs";
import { mkdir, open } from "node:fs/promises";
import { basename, join } from "node:path";
import { type ByteSource, inlineBytesMax } from "@quorumfs/core";
import { FileSink, localError } from "@quorumfs/platform";
import type { Scratch, ScratchFile } from "../draft.js";

// The memory that all small scratch files may use together.
const memoryBytesMax = 32 * 1024 * 1024;

/** Several mounts can share the directory. @throws QuorumError if it cannot be written */
export function scratchDirectory(directory: string): Scratch {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    createFile(directory).close();
  } catch (error) {
    throw localError(`cannot use ${directory} for unsaved changes`, error);
  }
  const memory = { freeBytes: memoryBytesMax };
  return {
    create: () => createInMemory(directory, memory),
    keep: (name, content) => keep(join(directory, "kept"), name, content),
  };
}

/**
 * A scratch file that stays in memory until it grows large. Creating a file on disk would dominate the cost of writing
 * a small one.
 */
function createInMemory(directory: string, memory: { freeBytes: number }): ScratchFile {
  let buffer = Buffer.alloc(0);
  // Set once the content has moved to disk. The buffer is never truncated: a draft reads only its written ranges.
  let file: ScratchFile | undefined;
  const resize = (bytes: number): void => {
    memory.freeBytes += buffer.length - bytes;
    buffer = Buffer.concat([buffer], bytes);
  };
  const grow = (end: number): void => {
    const bytes = Math.max(end, Math.min(2 * buffer.length, inlineBytesMax));
    if (bytes <= inlineBytesMax && bytes - buffer.length <= memory.freeBytes) return resize(bytes);
    file = createFile(directory, buffer);
    resize(0);
  };
  return {
    write(offset, bytes) {
      if (!file && offset + bytes.length > buffer.length) grow(offset + bytes.length);
      if (file) file.write(offset, bytes);
      else buffer.set(bytes, offset);
    },
    read: (offset, into) => (file ? file.read(offset, into) : into.set(buffer.subarray(offset, offset + into.length))),
    truncate: (size) => file?.truncate(size),
    close() {
      file?.close();
      resize(0);
    },
  };
}

/** The calls are synchronous: they rarely leave the page cache, and a trip to the thread pool would cost more. */
function createFile(directory: string, content?: Uint8Array): ScratchFile {
  const path = join(directory, `scratch-${randomBytes(8).toString("hex")}`);
  const fd = openSync(path, "wx+", 0o600);
  try {
    unlinkSync(path);
    if (content) writeFileSync(fd, content);
  } catch (error) {
    closeSync(fd);
    throw error;
  }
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

/** Durably saves changes that could not be stored in the cluster, for the user to recover. @returns the local path */
async function keep(directory: string, name: string, content: ByteSource): Promise<string> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const time = new Date().toISOString().replace(/[-:]|\..*/g, "");
  const path = join(directory, `${time}-${randomBytes(3).toString("hex")}-${basename(name).slice(-64)}`);
  await using file = await open(path, "wx", 0o600);
  const sink = new FileSink(file);
  await content.writeTo(sink.write);
  await sink.sync();
  await using parent = await open(directory, "r");
  await parent.sync();
  return path;
}
