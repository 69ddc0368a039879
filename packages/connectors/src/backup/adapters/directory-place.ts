import { randomBytes } from "node:crypto";
import { mkdir, open, readdir, readFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { closeDirectory, isMissing, isNodeError, localError } from "@quorumfs/platform";
import type { Place } from "../place.js";

/** A backup in a local directory, which only its owner can read. */
export function directoryPlace(directory: string): Place {
  const root = resolve(directory);
  const throwLocalError = (verb: string, name: string) => (error: unknown) => {
    throw localError(`cannot ${verb} ${join(directory, name)}`, error);
  };
  const throwUnlessMissing = (verb: string, name: string) => (error: unknown) =>
    isMissing(error) ? undefined : throwLocalError(verb, name)(error);

  let isClosed = false;

  async function write(name: string, bytes: Buffer): Promise<void> {
    const [draft, path] = [join(root, "tmp", randomBytes(16).toString("hex")), join(root, name)];
    await makeDirectory(dirname(draft));
    await makeDirectory(dirname(path));
    // Not earlier: only a write shows that the directory is a backup's.
    if (!isClosed) closeDirectory(root);
    isClosed = true;
    try {
      await writeFile(draft, bytes, { mode: 0o600, flush: true });
      await rename(draft, path);
    } catch (error) {
      await rm(draft, { force: true });
      throw error;
    }
    await syncDirectory(dirname(path));
  }

  async function* list(folder: string): ReturnType<Place["list"]> {
    const children = await readdir(join(root, folder)).catch(throwUnlessMissing("list", folder));
    for (const name of (children ?? []).map((child) => folder + child)) {
      if (name === "lost+found") continue;
      const stats = await stat(join(root, name)).catch(throwUnlessMissing("list", name));
      if (stats?.isDirectory()) yield* list(`${name}/`);
      else if (stats) yield { name, size: stats.size };
    }
  }

  return {
    url: directory,
    read: (name) => readFile(join(root, name)).catch(throwUnlessMissing("read", name)),
    write: (name, bytes) => write(name, bytes).catch(throwLocalError("write", name)),
    // The removal is fsynced too: a snapshot that reappeared after a power loss would lack its packs.
    remove: (name) =>
      rm(join(root, name))
        .then(() => syncDirectory(dirname(join(root, name))))
        .catch(throwUnlessMissing("remove", name)),
    list,
  };
}

/** Creates a directory and its missing parents durably, by fsyncing the parent of each new one. */
async function makeDirectory(path: string): Promise<void> {
  const firstCreated = await mkdir(path, { recursive: true, mode: 0o700 });
  for (
    let directory = path;
    firstCreated !== undefined && directory.startsWith(firstCreated);
    directory = dirname(directory)
  ) {
    await syncDirectory(dirname(directory));
  }
}

async function syncDirectory(path: string): Promise<void> {
  const handle = await open(path, "r");
  try {
    await handle.sync();
  } catch (error) {
    // Some network file systems cannot fsync a directory.
    if (!isNodeError(error) || !["EINVAL", "ENOTSUP"].includes(error.code ?? "")) throw error;
  } finally {
    await handle.close();
  }
}
