/**
 * `--disks`: one DataNode process for each disk, and the rules for which disks may start.
 *
 * The main process never touches a disk, because any call on one may hang. Each child inspects its own disk and reports
 * what it found, and the main process decides. It keeps a roster of the disks in its data directory, because a dead or
 * unmounted disk cannot report its port, or whether it once had a store.
 */
import { isAbsolute, relative, resolve } from "node:path";
import { type Clock, invalidArgument, noop, pause, QuorumError } from "@quorumfs/core";
import { processesMax } from "./process-count.js";

/** A file by which the operator allows a new store on a disk. It is empty, or contains a join token. */
export const joinFile = "join";

export interface RosterEntry {
  /** The disk's absolute path. */
  readonly path: string;
  /** The disk's number, starting at 1. It determines the ports. */
  readonly number: number;
  /** Whether the path was a mount point when a DataNode last served from it; absent if none ever has. */
  readonly usedAs?: "mount" | "directory";
}

/** What a child found at its path. */
export interface DiskFacts {
  /** The file system's device number. */
  readonly volume: string;
  readonly inode: string;
  readonly isMountPoint: boolean;
  readonly hasStore: boolean;
  readonly hasJoinFile: boolean;
  /** Why a file could not be written; absent if it could. */
  readonly writeFailure?: string | undefined;
}

/** What a child needs to know about the other disks. */
export interface Siblings {
  /** How many disks may start, this one included. A new cluster waits for them all. */
  readonly count: number;
  /** How many of those share this disk's volume, and therefore its capacity. */
  readonly onVolume: number;
}

type InspectedDisk = RosterEntry & DiskFacts;

/**
 * How long to wait for all reports. The children start together, so one that is this much later than the first is
 * probably hung.
 */
const inspectionsWaitMs = 5000;

/**
 * Parses `--disks` without touching the disks.
 *
 * @param offDiskDirectories directories, keyed by their flag, that must not be on any of the disks
 * @throws QuorumError `invalid_argument`
 */
export function parseDisks(text: string, offDiskDirectories: Readonly<Record<string, string>>): readonly string[] {
  if (text === "") return [];
  const entries = text.split(",").map((entry) => entry.trim());
  if (entries.length > processesMax || entries.some((entry) => entry === "" || /\p{Cc}/u.test(entry))) {
    throw invalidArgument(`--disks must be 1 to ${processesMax} directories, separated by commas`);
  }
  const paths = entries.map((entry) => resolve(entry));
  for (const [index, path] of paths.entries()) {
    const other = paths.find((candidate, otherIndex) => otherIndex !== index && contains(path, candidate));
    if (other === path) throw invalidArgument(`--disks lists ${path} twice`);
    if (other !== undefined) throw invalidArgument(`--disks lists ${other}, which is inside ${path}`);
    for (const [flag, directory] of Object.entries(offDiskDirectories)) {
      // What `quorumfs-server` keeps in `_server`, it can rebuild from the other disks.
      if (!contains(path, directory) || contains(resolve(path, "_server"), directory)) continue;
      throw invalidArgument(`${flag} is on the disk ${path}, so all disks would fail with that one; move it elsewhere`);
    }
  }
  return paths;
}

export function contains(outer: string, inner: string): boolean {
  const relativePath = relative(outer, inner);
  return !isAbsolute(relativePath) && !/^\.\.($|[\\/])/.test(relativePath);
}

/** Known paths keep their numbers, whatever their order. New ones get the lowest numbers that are free. */
export function rosterFor(paths: readonly string[], previousRoster: readonly RosterEntry[]): readonly RosterEntry[] {
  const roster = previousRoster.filter(({ path }) => paths.includes(path));
  for (const path of paths) {
    if (roster.some((entry) => entry.path === path)) continue;
    const takenNumbers = new Set(roster.map(({ number }) => number));
    let number = 1;
    while (takenNumbers.has(number)) number += 1;
    roster.push({ path, number });
  }
  return roster.sort((a, b) => a.number - b.number);
}

/** Collects the children's reports, and decides which disks may start. */
export class Disks {
  readonly #clock: Clock;
  readonly #roster: Map<number, RosterEntry>;
  /** The latest report of each disk; undefined if it could not be inspected. */
  readonly #reports = new Map<number, DiskFacts | undefined>();
  #onAllReported: () => void = noop;
  #firstReports: Promise<void> | undefined;

  constructor(roster: readonly RosterEntry[], clock: Clock) {
    this.#roster = new Map(roster.map((entry) => [entry.number, entry]));
    this.#clock = clock;
  }

  get roster(): readonly RosterEntry[] {
    return [...this.#roster.values()];
  }

  /** @throws QuorumError `precondition_failed` if the disk must not start */
  async admit(number: number, facts: DiskFacts): Promise<Siblings> {
    this.#firstReports ??= new Promise((resolve) => {
      this.#onAllReported = resolve;
      void pause(this.#clock, inspectionsWaitMs).then(resolve);
    });
    this.#recordReport(number, facts);
    await this.#firstReports;
    const inspectedDisks = this.roster.flatMap((entry) => {
      const report = this.#reports.get(entry.number);
      return report ? [{ ...entry, ...report }] : [];
    });
    const thisDisk = inspectedDisks.find((disk) => disk.number === number);
    const message = thisDisk ? refusalOf(thisDisk, inspectedDisks) : "its process has exited";
    if (message !== undefined) throw new QuorumError({ code: "precondition_failed", message });
    const admittedDisks = inspectedDisks.filter((disk) => refusalOf(disk, inspectedDisks) === undefined);
    return {
      count: admittedDisks.length,
      onVolume: admittedDisks.filter(({ volume }) => volume === facts.volume).length,
    };
  }

  /** Records that a child failed before it could report. */
  markUnreadable(number: number): void {
    this.#recordReport(number, undefined);
  }

  /** Records that a disk has a store from now on. @returns whether that changed the roster */
  markServing(number: number): boolean {
    const entry = this.#roster.get(number);
    const usedAs = this.#reports.get(number)?.isMountPoint === true ? "mount" : "directory";
    if (!entry || entry.usedAs === usedAs) return false;
    this.#roster.set(number, { ...entry, usedAs });
    return true;
  }

  #recordReport(number: number, facts: DiskFacts | undefined): void {
    this.#reports.set(number, facts);
    if (this.#reports.size === this.#roster.size) this.#onAllReported();
  }
}

/** Why a disk must not start; undefined if it may. */
function refusalOf(disk: InspectedDisk, inspectedDisks: readonly InspectedDisk[]): string | undefined {
  const { path, number, usedAs, isMountPoint } = disk;
  if (usedAs === "mount" && !isMountPoint) return `${path} is not mounted`;
  const othersOnVolume = inspectedDisks.filter((other) => other !== disk && other.volume === disk.volume);
  const duplicate = othersOnVolume.find((other) => other.inode === disk.inode && other.number < number);
  if (duplicate) return `${path} is the same directory as ${duplicate.path}`;
  // An existing store or a join file confirms that the operator wants this disk to be used.
  const isUnconfirmed = !disk.hasStore && !disk.hasJoinFile;
  const confirmHint = `create the file ${path}/${joinFile}`;
  if (isUnconfirmed && usedAs === undefined && !isMountPoint) {
    return `${path} is not a mount point; mount its disk or, to use the directory as it is, ${confirmHint}`;
  }
  if (disk.writeFailure !== undefined) return `cannot write to ${path}: ${disk.writeFailure}`;
  if (!isUnconfirmed) return undefined;
  if (usedAs !== undefined) return `${path} had a store and has none now; if this is a new disk, ${confirmHint}`;
  const [neighbour] = othersOnVolume;
  return neighbour && `${path} is on the same volume as ${neighbour.path}; to use it anyway, ${confirmHint}`;
}
