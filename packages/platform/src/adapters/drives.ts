/**
 * Which drives belong on this machine, and are not mounted. Whatever is stored on a bare mount point fills the system's
 * disk, and is hidden as soon as the drive is back.
 *
 * A drive belongs where /etc/fstab names one, or where one has been used before. That is noted away from the drive, in a
 * file that is named after the mount point and has the mount's root. Without /proc, no drive is ever missing.
 */
import { lstatSync, readdirSync, readFileSync } from "node:fs";
import { access, chmod, mkdir, readlink, realpath } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { noop, unlessThrown } from "@quorumfs/core";
import { driveOf, isBareRoot, isWithin, type Mount, parseFstab, parseMounts } from "../mounts.js";
import { privateFile } from "./private-file.js";
import { readOrEmpty } from "./system-limits.js";

/** Set by the image: its two paths for a volume, with a comma between them. */
export const imageVolumesVariable = "QUORUMFS_IMAGE_VOLUMES";

/** The system itself is never missing. The others are mounts in one sandbox and not in the next, and hold nothing that lasts. */
const neverMissing = new Set(["/", "/tmp", "/var/tmp", "/dev/shm", "/run"]);

/** The cleaner of /var/tmp, systemd-tmpfiles, spares files with the sticky bit. */
const noteMode = 0o1600;

/** As many as Linux follows. */
const linksMax = 40;

/** The directories for the notes. All are read. */
export interface NoteDirectories {
  /** Each of these gets every note, since any may be read-only, or gone with a container. */
  readonly usual: readonly string[];
  /** Gets a note too, unless one of the others has taken it and cannot be missing. */
  readonly spare?: string;
}

export interface MissingDrive {
  readonly point: string;
  /** The files that tell of it. */
  readonly notes: readonly string[];
  readonly isInFstab: boolean;
  /** Whether it is missing outside this container, which will see it only after a restart. */
  readonly needsRestart: boolean;
}

interface Note {
  readonly file: string;
  readonly point: string;
  /** Empty in a note of a backup by 0.8.0. */
  readonly root: string;
}

/** The mounts and the notes at one moment. Its methods take paths without links, and read a drive only if its root has changed. */
export class Drives {
  readonly mounts = parseMounts(readOrEmpty("/proc/self/mountinfo"));
  readonly #fstab = parseFstab(readOrEmpty("/etc/fstab"), this.mounts);
  readonly #noteDirectories: NoteDirectories;
  readonly #notes: readonly Note[];

  constructor(noteDirectories: NoteDirectories = directoriesOfServers()) {
    this.#noteDirectories = noteDirectories;
    this.#notes = [...noteDirectories.usual, noteDirectories.spare ?? []].flat().flatMap(notesIn);
  }

  /** The drive that the path should be on, if that is not mounted. */
  missingAt(path: string): MissingDrive | undefined {
    const present = driveOf(path, this.mounts);
    if (!present) return undefined;
    const isUnmounted = (point: string) =>
      isWithin(path, point) && point.length > present.point.length && !neverMissing.has(point);
    // The root of a subvolume, or of a host's bind mount, says nothing about the mount point. Only the content does.
    const isUnmountedOnHost = ({ point, root }: Note) =>
      point === present.point &&
      ![present.root, ""].includes(root) &&
      (isBareRoot(present.root, { withDrive: root }) || isEmpty(point));
    const notes = this.#notes.filter((note) => isUnmounted(note.point) || isUnmountedOnHost(note));
    const point = notes[0]?.point ?? this.#fstab.find(isUnmounted);
    if (point === undefined) return undefined;
    const isInContainer = point === present.point || imageVolumesVariable in process.env;
    return {
      point,
      notes: notes.map(({ file }) => file),
      isInFstab: this.#fstab.some(isUnmounted),
      needsRestart: isInContainer && !present.followsHost,
    };
  }

  /** Notes that the path's drive is in use. Never rejects. @returns false if that could be written nowhere */
  async remember(path: string): Promise<boolean> {
    const drive = driveOf(path, this.mounts);
    if (!drive || neverMissing.has(drive.point)) return true;
    const { usual, spare } = this.#noteDirectories;
    const written = await Promise.all(usual.map((directory) => this.#write(drive, directory)));
    const taken = await Promise.all(usual.filter((_, index) => written[index]).map(realPathOf));
    // A home can be on the same pool of drives as the data.
    if (taken.some((directory) => neverMissing.has(driveOf(directory, this.mounts)?.point ?? ""))) return true;
    return (spare !== undefined && (await this.#write(drive, spare))) || taken.length > 0;
  }

  async #write({ point, root }: Mount, directory: string): Promise<boolean> {
    const file = join(directory, encodeURIComponent(point));
    if (isWithin(await realPathOf(directory), point)) return false;
    if (this.#notes.some((note) => note.file === file && note.root === root)) return true;
    try {
      await mkdir(directory, { recursive: true, mode: 0o700 });
      if (!isOwn(directory)) return false;
      await privateFile(file).write(root);
      await chmod(file, noteMode);
      return true;
    } catch {
      return false;
    }
  }
}

/** Says that a drive is missing, and how to go on without it. */
export function missingText({ point, notes, isInFstab }: MissingDrive): string {
  const steps = [isInFstab && "take it out of /etc/fstab", notes.length > 0 && `delete ${notes.join(" and ")}`];
  return `the drive of ${point} is not mounted; if none belongs there any more, ${steps.filter(Boolean).join(" and ")}`;
}

/** Follows the links in a path, also those that lead nowhere, and makes an automounter mount its drive. May hang. */
export async function realPathOf(path: string): Promise<string> {
  await access(`${path}/.`).catch(noop);
  return follow(resolve(path), linksMax);
}

function follow(path: string, linksLeft: number): Promise<string> {
  return realpath(path).catch(async () => {
    const parent = await follow(dirname(path), linksLeft);
    const target = linksLeft > 0 ? await readlink(path).catch(noop) : undefined;
    return target === undefined ? join(parent, basename(path)) : follow(resolve(parent, target), linksLeft - 1);
  });
}

/**
 * Our units may write only to their data and to `$LOGS_DIRECTORY`. The image's volumes are writable in a read-only
 * container, and Compose hands them on to the next one. At MinIO's path, though, there may be another program's files.
 */
function directoriesOfServers(): NoteDirectories {
  const { XDG_STATE_HOME, HOME, LOGS_DIRECTORY, [imageVolumesVariable]: volumes = "" } = process.env;
  const name = `.quorumfs-drives-${process.getuid?.()}`;
  const state = XDG_STATE_HOME || (HOME && join(HOME, ".local", "state"));
  const [ours, minios] = volumes.includes(",") ? volumes.split(",") : [];
  const isUnused = minios !== undefined && namesIn(minios).every((entry) => entry === name);
  const shared = [LOGS_DIRECTORY?.split(":")[0], ours, isUnused && minios].flatMap((one) =>
    one ? join(one, name) : [],
  );
  return { usual: [...(state ? [join(state, "quorumfs", "drives")] : []), ...shared], spare: join("/var/tmp", name) };
}

function notesIn(directory: string): readonly Note[] {
  const names = isOwn(directory) ? namesIn(directory) : [];
  return names.flatMap((name) => {
    const file = join(directory, name);
    try {
      return name.startsWith("%2F") ? { file, point: decodeURIComponent(name), root: readFileSync(file, "utf8") } : [];
    } catch {
      return [];
    }
  });
}

/** In a shared directory, another user could keep a server from starting, or have it write elsewhere. */
function isOwn(directory: string): boolean {
  return unlessThrown(() => lstatSync(directory).uid === process.geteuid?.()) ?? false;
}

/** An unused volume of the image may have notes. */
function isEmpty(directory: string): boolean {
  return namesIn(directory).every((name) => name.startsWith(".quorumfs-drives-"));
}

function namesIn(directory: string): readonly string[] {
  return unlessThrown(() => readdirSync(directory)) ?? [];
}
