/**
 * Keeps a backup out of the directory that an unmounted disk leaves behind. The table of mounts shows that on a host,
 * but not always in a container. So each backup also has an id, and this machine notes which ones it has used at a path.
 * A path can have several, since people take turns with their disks.
 */
import { existsSync } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { noop, QuorumError } from "@quorumfs/core";
import { Drives, imageVolumesVariable, privateFile, realPathOf } from "@quorumfs/platform";
import { markerName } from "../format.js";
import { Repository, sha256 } from "../repository.js";
import type { BackupRun } from "../run.js";

interface KnownBackendOptions {
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly allowsUnmounted: boolean;
  /** Accepts a directory that lacks the backup which it has had. */
  readonly isNew: boolean;
}

/**
 * Runs `create` unless the disk of the run's directory may be missing, and remembers the backup that it has used.
 *
 * @throws QuorumError `precondition_failed`
 */
export async function inKnownBackend<Result>(
  run: BackupRun,
  { environment, allowsUnmounted, isNew }: KnownBackendOptions,
  create: () => Promise<Result>,
): Promise<Result> {
  const { backend, random, reporter } = run;
  const directories = noteDirectories(environment);
  await requireMounted(backend.url, { directories, allowsUnmounted });
  if (directories.length === 0) return create();
  const notes = directories.map((one) => privateFile(join(one, sha256(Buffer.from(resolve(backend.url))))));
  const texts = await Promise.all(notes.map((note) => note.read().catch(noop)));
  const knownIds = new Set(texts.flatMap((text) => text?.split("\n") ?? []));
  const open = async () => (await backend.read(markerName)) && Repository.open(backend);
  const found = await open();
  if (knownIds.size > 0 && !knownIds.has(found?.id ?? "") && !isNew && !allowsUnmounted) {
    const mount = imageVolumesVariable in environment ? "mount its disk and restart the container" : "mount its disk";
    const message = `${backend.url} ${found ? "has another backup than before" : "no longer has its backup"}; ${mount}, or add --new-place to go on here`;
    throw new QuorumError({ code: "precondition_failed", message });
  }
  const remember = async (): Promise<void> => {
    const id = await (await open())?.identify(random);
    if (id === undefined) return;
    const text = [...knownIds.add(id)].join("\n");
    for (const directory of directories) await mkdir(directory, { recursive: true, mode: 0o700 }).catch(noop);
    const writes = notes.map((note, at) => (texts[at] === text ? Promise.resolve() : note.write(text)));
    const outcomes = await Promise.allSettled(writes);
    if (outcomes.every(({ status }) => status === "rejected"))
      reporter.note(`cannot write to ${directories.join(" or ")}, so a later run may not notice an unmounted disk`);
  };
  // A run that fails may have begun the backup, too. Its own error comes first.
  const result = await create().catch(async (thrown: unknown) => {
    await remember().catch(noop);
    throw thrown;
  });
  await remember();
  return result;
}

/** A container loses its home when it is recreated, so in our image, the volume with the server's data has them too. */
function noteDirectories(environment: KnownBackendOptions["environment"]): string[] {
  const { XDG_STATE_HOME, HOME, [imageVolumesVariable]: volumes = "" } = environment;
  const state = XDG_STATE_HOME || (HOME && join(HOME, ".local", "state"));
  const [ours, minios] = volumes.includes(",") ? volumes.split(",") : [];
  const stores = ours && minios ? [ours, join(minios, "_quorumfs")].filter((one) => existsSync(one)) : [];
  return [
    ...(state ? [join(state, "quorumfs", "backup-disks")] : []),
    ...stores.map((store) => join(store, `.quorumfs-drives-${process.getuid?.()}.backups`)),
  ];
}

/** Checks nothing on a system without /proc. */
async function requireMounted(
  directory: string,
  { directories, allowsUnmounted }: { readonly directories: readonly string[]; readonly allowsUnmounted: boolean },
): Promise<void> {
  const path = await realPathOf(directory);
  const drives = new Drives({ usual: directories });
  const missing = drives.missingAt(path);
  if (missing && !allowsUnmounted) {
    const mount = missing.needsRestart ? "mount it and restart the container" : "mount it";
    const message = `no disk is mounted at ${missing.point}; ${mount}, or add --allow-unmounted to back up without it`;
    throw new QuorumError({ code: "precondition_failed", message });
  }
  for (const note of missing?.notes ?? []) await rm(note, { force: true }).catch(noop);
  await drives.remember(path);
}
