/**
 * A service does not start without its drives. It waits before it opens a port or writes a file, so no health check
 * succeeds meanwhile, and nothing is left on the bare mount points.
 */
import { readdir } from "node:fs/promises";
import { setTimeout } from "node:timers/promises";
import { unavailable, within } from "@quorumfs/core";
import { driveOf, Drives, type MissingDrive, missingText, realPathOf, systemClock } from "@quorumfs/platform";

/** Where a service stores data. */
export interface Storage {
  /** It needs each of these. */
  readonly directories: readonly (string | undefined)[];
  /** It can start with some of these, once one shows that the store is here. */
  readonly disks?: readonly string[];
}

const pollMs = 500;
const remindEveryMs = 30_000;
/** A boot mounts the drives one after the other, so a start with some of them gives the next this long. */
const nextDiskMs = 10_000;
/** Long enough that an engine takes the exit for no crash loop, and restarts the container at once. */
const restartAfterMs = 20_000;
/** A disk that takes longer must not hold up the others. Its own process checks it again. */
const lookupMs = 2000;

/** What a DataNode or a server keeps at the top of a disk. */
const storeNames = ["records", "cluster-id", "_server", "_quorumfs"];

export class DriveWait {
  readonly #name: string;
  readonly #clock = systemClock();
  /** As they were before the settings were last read. */
  #drives = new Drives();
  /** The paths with a call that is late, so that a disk that hangs does not take the whole thread pool. */
  readonly #hanging = new Set<string>();

  /** Must be created before the settings are read. @param name of the command */
  constructor(name: string) {
    this.#name = name;
  }

  /**
   * Waits until the service may start, and notes its drives, or until one of them has come or gone. Settings can
   * depend on what the drives hold, so they must then be read again.
   *
   * @throws QuorumError `unavailable` if only a restart of the container can bring the drive
   */
  async wait({ directories, disks = [] }: Storage, logFormat: unknown): Promise<"ready" | "changed"> {
    const warn = (event: string, reason: string) => this.#warn(event, reason, logFormat);
    const needed = directories.filter((path) => path !== undefined);
    const before = this.#drives;
    for (let waitedMs = 0; ; waitedMs += pollMs) {
      const [neededPaths, diskPaths] = await Promise.all([this.#realPaths(needed), this.#realPaths(disks)]);
      const paths = [...neededPaths, ...diskPaths];
      const drives = (this.#drives = new Drives());
      if (paths.some((path) => stateOf(path, drives) !== stateOf(path, before))) return "changed";
      const isMounted = (path: string) => !drives.missingAt(path);
      const missing = paths.flatMap((path) => drives.missingAt(path) ?? []);
      const canStart =
        missing.length === 0 || (neededPaths.every(isMounted) && (await this.#haveStore(diskPaths.filter(isMounted))));
      if (missing.length === 0 || (canStart && waitedMs >= nextDiskMs)) {
        for (const path of paths.filter(isMounted)) if (!(await drives.remember(path))) await warn(...unnoted(path));
        return "ready";
      }
      if (waitedMs >= restartAfterMs) requireNoRestart(missing);
      if (waitedMs % remindEveryMs === 0)
        for (const text of new Set(missing.map(missingText))) await warn("process.waiting-for-drive", text);
      await setTimeout(pollMs);
    }
  }

  #realPaths(paths: readonly string[]): Promise<string[]> {
    return Promise.all(paths.map((path) => this.#lookUp(path, realPathOf, path)));
  }

  async #haveStore(disks: readonly string[]): Promise<boolean> {
    const names = await Promise.all(disks.map((disk) => this.#lookUp(disk, (path) => readdir(path), [])));
    return names.flat().some((name) => storeNames.includes(name));
  }

  /** @param otherwise the result if the call fails or is late, or an earlier one still is */
  async #lookUp<Result>(path: string, call: (path: string) => Promise<Result>, otherwise: Result): Promise<Result> {
    if (this.#hanging.has(path)) return otherwise;
    const lookup = call(path).catch(() => otherwise);
    const result = await within(this.#clock, lookupMs, lookup, undefined);
    if (result !== undefined) return result;
    this.#hanging.add(path);
    void lookup.then(() => this.#hanging.delete(path));
    return otherwise;
  }

  /** To the console alone, since the log's directory may be on the drive. */
  async #warn(event: string, reason: string, logFormat: unknown): Promise<void> {
    const { createLog } = await import("../../log/adapters/process-log.js");
    const component = this.#name.replace("quorumfs-", "");
    const log = createLog({ component, level: "warn", console: logFormat === "json" ? "json" : "human" });
    log.warn(event, { reason });
    await log.close();
  }
}

function stateOf(path: string, drives: Drives): string {
  return drives.missingAt(path) ? "missing" : (driveOf(path, drives.mounts)?.id ?? "unknown");
}

function requireNoRestart(missing: readonly MissingDrive[]): void {
  const drive = missing.find(({ needsRestart }) => needsRestart);
  if (!drive) return;
  throw unavailable(`${missingText(drive)}. A container sees a drive of its host only after a restart, so it ends now`);
}

function unnoted(path: string): [event: string, reason: string] {
  const reason = `nothing remembers that ${path} is on a drive; set XDG_STATE_HOME to a writable directory off that drive`;
  return ["process.drive-not-noted", reason];
}
