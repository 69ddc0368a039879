/** This machine's side of `mc`: its files, its output, and its time. */
import { lstat, mkdir, open, readdir, realpath, rename, rm, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { type ByteSource, invalidArgument, noop } from "@quorumfs/core";
import {
  fileSource,
  fileStateOf,
  isMissing,
  iteratedSource,
  localError,
  readSmallFile,
  readSmallStream,
  writeAll,
} from "@quorumfs/platform";

export { setTimeout as sleep } from "node:timers/promises";

export interface Entry {
  /** Relative to what was listed, with slashes. */
  readonly path: string;
  readonly size: number;
  readonly modifiedMs: number;
  /** Only of a listed object. */
  readonly etag?: string;
  /** Whether a link to a directory leads to it, so that it really lies elsewhere. */
  readonly isBehindLink?: boolean;
}

/** Resolves once the text is written. If the reader has left, as `grep -q` does, the command goes on. */
export function print(text: string | Uint8Array, stream: NodeJS.WriteStream = process.stdout): Promise<void> {
  if (stream.listenerCount("error") === 0) stream.on("error", noop);
  return new Promise((resolve, reject) => {
    stream.write(text, (error?: NodeJS.ErrnoException | null) =>
      !error || error.code === "EPIPE" || error.code === "ERR_STREAM_DESTROYED" ? resolve() : reject(error),
    );
  });
}

/** For a caller that cannot wait. A later {@link print} to standard error resolves only after this one. */
export function printError(text: string): void {
  print(text, process.stderr).catch(noop);
}

/** @returns undefined if nothing is there */
export async function statLocal(path: string): Promise<Entry | "folder" | undefined> {
  try {
    const found = await stat(path);
    return found.isDirectory() ? "folder" : { path: "", size: found.size, modifiedMs: found.mtimeMs };
  } catch (cause) {
    if (isMissing(cause)) return undefined;
    throw localError(`cannot read ${path}`, cause);
  }
}

/** Follows links, which is how Kubernetes mounts the files of a ConfigMap. */
export async function* walkLocal(root: string, above: readonly string[] = []): AsyncGenerator<Entry, void> {
  const real = await realpath(root);
  if (above.includes(real)) throw invalidArgument(`${root} is a link to a directory above it`);
  for (const name of (await readdir(root)).sort()) {
    const found = await statLocal(join(root, name));
    if (found === "folder") {
      const link = (await lstat(join(root, name))).isSymbolicLink() && { isBehindLink: true };
      for await (const one of walkLocal(join(root, name), [...above, real]))
        yield { ...one, ...link, path: `${name}/${one.path}` };
    } else if (found) yield { ...found, path: name };
  }
}

/** What `mc ls` shows of a file or folder. The path of a folder in it ends with a slash. */
export async function* listLocal(path: string, isRecursive: boolean): AsyncGenerator<Entry, void> {
  const isFolder = (await statLocal(path)) === "folder";
  if (isFolder && isRecursive) return yield* walkLocal(path);
  for (const one of isFolder ? (await readdir(path)).sort().map((name) => join(path, name)) : [path]) {
    // A link may lead nowhere.
    const found = await stat(one).catch(() => lstat(one));
    yield { path: basename(one) + (found.isDirectory() ? "/" : ""), size: found.size, modifiedMs: found.mtimeMs };
  }
}

/** The read fails if the file changes meanwhile, other than by growing. */
export function readLocal(path: string): ByteSource {
  if (isStdin(path)) return iteratedSource(process.stdin);
  return {
    async writeTo(sink) {
      await using file = await open(path);
      const stats = await file.stat();
      // The files in /proc report a size of 0.
      const hasSize = stats.isFile() && stats.size > 0;
      await (hasSize ? await fileStateOf(file, { path, stats }) : fileSource(file)).writeTo(sink);
    },
  };
}

export function readSmallLocal(path: string, bytesMax: number): Promise<Buffer> {
  return isStdin(path) ? readSmallStream(process.stdin, { name: path, bytesMax }) : readSmallFile(path, bytesMax);
}

/** It may be a socket, which cannot be opened by its name. */
function isStdin(path: string): boolean {
  return path === "-" || path === "/dev/stdin";
}

/** A download that fails leaves the file as it was. */
export async function writeLocal(path: string, content: ByteSource): Promise<void> {
  const writeAs = async (name: string): Promise<void> => {
    await using file = await open(name, "w");
    await content.writeTo((fragment) => writeAll(file, fragment));
  };
  // Renaming would put a file in the place of a pipe, or of a device such as /dev/null.
  if ((await stat(path).catch(noop))?.isFile() === false) return writeAs(path);
  const draft = `${path}.${process.pid}.part`;
  await makeDirectory(dirname(path));
  try {
    await writeAs(draft);
    await rename(draft, path);
  } finally {
    await removeLocal(draft);
  }
}

export async function makeDirectory(path: string): Promise<void> {
  await mkdir(path, { recursive: true });
}

export function removeLocal(path: string): Promise<void> {
  return rm(path, { force: true });
}
