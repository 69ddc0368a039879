import { randomBytes } from "node:crypto";
import { type FileHandle, mkdir, open, readlink, realpath, rm, stat } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { noop, QuorumError } from "@quorumfs/core";
import {
  closeDirectory,
  FileSink,
  isMissing,
  isNodeError,
  localError,
  quickFs,
  readUncached,
} from "@quorumfs/platform";
import { markerName } from "../format.js";
import type { Backend } from "../backend.js";

const foreignAdvice = "if another user has written to this backup, take it back with chown -R";

/** A backup in a local directory, which only its owner can read. */
export function directoryBackend(directory: string): Backend {
  const root = resolve(directory);
  const throwLocalError = (verb: string, name: string) => (cause: unknown) => {
    const error = localError(`cannot ${verb} ${join(directory, name)}`, cause);
    if (name === markerName || !isNodeError(cause) || cause.code !== "EACCES") throw error;
    throw new QuorumError({ code: error.code, message: `${error.message}; ${foreignAdvice}`, cause });
  };
  const throwUnlessMissing = (verb: string, name: string) => (error: unknown) =>
    isMissing(error) ? undefined : throwLocalError(verb, name)(error);

  const folders = new Map<string, Promise<void>>();
  let isClosed = false;
  let owner: Promise<Owner | undefined> | undefined;

  /** Once for each folder, so that no write ends before the folder that another has made is durable. */
  function requireFolder(path: string, heir: Owner | undefined): Promise<void> {
    const make = async (): Promise<void> => {
      if (path !== root && dirname(path) !== root) await requireFolder(dirname(path), heir);
      await makeDirectory(path, heir);
    };
    const making = folders.getOrInsertComputed(path, make);
    making.catch(() => folders.delete(path));
    return making;
  }

  async function write(name: string, bytes: Buffer): Promise<void> {
    const [draft, path] = [join(root, "tmp", randomBytes(16).toString("hex")), join(root, name)];
    const heir = await (owner ??= otherOwnerOf(root));
    await requireFolder(dirname(draft), heir);
    // Not earlier: only a write shows that the directory is a backup's.
    if (!isClosed) closeDirectory(root);
    isClosed = true;
    await withOpen(open(draft, "wx", 0o600), async (file) => {
      const sink = new FileSink(file);
      await sink.write(bytes);
      // Side by side, both share one commit of the file system's journal.
      await Promise.all([sink.sync(), requireFolder(dirname(path), heir)]);
      const isOwed = heir && (await file.stat()).uid !== heir.uid;
      // Some shares, whose files all have one owner, cannot rename an open one.
      if (!isOwed) await file.close();
      await quickFs.rename(draft, path);
      if (isOwed) await handOver(file, heir);
    }).catch(async (error: unknown) => {
      await rm(draft, { force: true });
      throw error;
    });
    await syncDirectory(dirname(path));
  }

  async function* list(folder: string): ReturnType<Backend["list"]> {
    const children = await quickFs.entries(join(root, folder)).catch(throwUnlessMissing("list", folder));
    const names = (children ?? [])
      .map((child) => folder + child.name.toString())
      .filter((name) => name !== "lost+found");
    const statOf = (name: string) => quickFs.stat(join(root, name)).catch(throwUnlessMissing("list", name));
    for (const [name, stats] of await Promise.all(names.map(async (one) => [one, await statOf(one)] as const))) {
      if (stats?.isDirectory()) yield* list(`${name}/`);
      else if (stats) yield { name, size: stats.size };
    }
  }

  return {
    url: directory,
    read: (name) => withOpen(open(join(root, name)), readUncached).catch(throwUnlessMissing("read", name)),
    write: (name, bytes) => write(name, bytes).catch(throwLocalError("write", name)),
    // The removal is fsynced too: a snapshot that reappeared after a power loss would lack its packs.
    remove: (name) =>
      rm(join(root, name))
        .then(() => syncDirectory(dirname(join(root, name))))
        .catch(throwUnlessMissing("remove", name)),
    list,
  };
}

interface Owner {
  readonly uid: number;
  readonly gid: number;
  readonly realRoot: string;
}

/** @returns undefined unless root is at work in another user's backup, or in that user's empty directory */
async function otherOwnerOf(root: string): Promise<Owner | undefined> {
  const realRoot = process.geteuid?.() === 0 ? await realpath(root).catch(() => undefined) : undefined;
  if (realRoot === undefined) return undefined;
  for (const path of [realRoot, join(realRoot, markerName)]) {
    const { uid = 0, gid = 0 } = (await stat(path).catch(() => undefined)) ?? {};
    if (uid !== 0) return { uid, gid, realRoot };
  }
  return undefined;
}

/** Gives what root has made to the backup's owner, whose next run could not use it otherwise. */
async function handOver(made: FileHandle, { uid, gid, realRoot }: Owner): Promise<void> {
  // The owner may have put links into the backup, and must not get what root has written through them.
  const path = await readlink(`/proc/self/fd/${made.fd}`).catch(() => "");
  if (!path.startsWith(`${realRoot}/`)) return;
  // A share may refuse that even to root.
  await made.chown(uid, gid).then(() => sync(made), noop);
}

/** Creates a directory and its missing parents durably, by fsyncing the parent of each new one. */
async function makeDirectory(path: string, heir: Owner | undefined): Promise<void> {
  const firstCreated = await mkdir(path, { recursive: true, mode: 0o700 });
  for (
    let directory = path;
    firstCreated !== undefined && directory.startsWith(firstCreated);
    directory = dirname(directory)
  ) {
    if (heir) await withOpen(open(`${directory}/.`), (made) => handOver(made, heir));
    await syncDirectory(dirname(directory));
  }
}

function syncDirectory(path: string): Promise<void> {
  return withOpen(open(path), sync);
}

async function sync(handle: FileHandle): Promise<void> {
  await handle.sync().catch((error: unknown) => {
    // Some network file systems cannot fsync a directory.
    if (!isNodeError(error) || !["EINVAL", "ENOTSUP"].includes(error.code ?? "")) throw error;
  });
}

async function withOpen<Result>(
  opening: Promise<FileHandle>,
  act: (handle: FileHandle) => Promise<Result>,
): Promise<Result> {
  await using handle = await opening;
  return await act(handle);
}
