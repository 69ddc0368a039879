/**
 * The disks of a server that must outlive any one of them, and its data directory too. Each disk gets a copy of what
 * the data directory cannot do without, from which a start rebuilds it. No disk is the first one, so none has to be
 * taken over when it fails. With MinIO's drives there is no lasting data directory at all, only a working directory.
 *
 * Any call on a disk may hang. So each disk has at most one task at a time, and nothing waits long for it.
 */
import { existsSync } from "node:fs";
import { lstat, mkdir, readdir, rename, rm, stat } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { type Clock, invalidArgument, type Log, noop, QuorumError, Semaphore, within } from "@quorumfs/core";
import { joinFile, parseRoster } from "@quorumfs/datanode/config";
import { DiskKey, doubledFile, driveOf, Drives, ignoreMissing, privateFile, realPathOf } from "@quorumfs/platform";
import { ownWhenFree } from "../../adapters/own-when-free.js";
import type { ServerConfig } from "../../config.js";
import { systemFiles } from "../../minio/adapters/system-files.js";
import { type DiskState, mayFill } from "../empty-disks.js";
import { haveDiverged, type MirrorOptions } from "../mirror.js";
import { copyDirectoryName, formatServerCopy, newestCopy, parseServerCopy, type ServerCopy } from "../server-copy.js";

/** A disk that takes longer is left out for now. One that has to spin up takes about 10 s. */
const patienceMs = 15_000;
/** A join token lasts an hour. */
const tokenRenewMs = 10 * 60_000;

const authorityDirectory = join("supernode", "authority");

/** By directory, the files that are copied, each with the second copy that lies beside it. */
const copiedFiles = {
  "": /^(secret|cluster-id|charter|mirror)(\.copy)?$/,
  datanode: /^(machine|disk-roster)(\.copy)?$/,
  [authorityDirectory]: /(?<!\.new|\.damaged)$/,
  webhooks: /(?<!\.new|\.damaged)$/,
};

/** Those of them that are encrypted if the server has a key. They are copied as they are stored. */
const secretFiles = ["secret", join(authorityDirectory, "private-key.pem")];

export class DiskSet {
  readonly #config: ServerConfig;
  readonly #diskKey: DiskKey;
  readonly #clock: Clock;
  readonly #rounds = new Semaphore({ unitsMax: 1 });
  readonly #busy = new Set<string>();
  /** The disks whose copy could not be written, so that this is logged once. */
  readonly #failing = new Set<string>();
  #copy: ServerCopy | undefined;

  constructor(config: ServerConfig, clock: Clock, diskKey = DiskKey.none) {
    this.#config = config;
    this.#diskKey = diskKey;
    this.#clock = clock;
  }

  get count(): number {
    return this.#config.disks.length;
  }

  get mirrorNote(): MirrorOptions["note"] {
    return privateFile(join(this.#config.dataDirectory, "mirror"));
  }

  /**
   * Brings the locked data directory up to date from the disks, or prepares those for a new cluster.
   *
   * @returns whether the data directory had to be rebuilt @throws QuorumError
   */
  async restore(): Promise<boolean> {
    const { dataDirectory, hasWorkingDirectory, disks: paths } = this.#config;
    if (hasWorkingDirectory) await this.#lockDisks();
    const disks = await this.#inspect();
    const ownClusterId = (await doubledFile(join(dataDirectory, "cluster-id")).read())?.trim() ?? "";
    const own = await readCopy(dataDirectory);
    // A data directory that the operator has chosen decides which cluster this is. A working directory does not.
    const isCandidate = ({ clusterId }: ServerCopy) => hasWorkingDirectory || ["", clusterId].includes(ownClusterId);
    const newest = newestCopy(disks.flatMap(({ copy }) => copy ?? []).filter(isCandidate), ownClusterId);
    if (newest === "tie") throw invalidArgument(`${paths.join(", ")} belong to different clusters; list those of one`);
    this.#copy = own;
    if (!newest) {
      if (hasWorkingDirectory || ownClusterId === "") await this.#prepareUnknown(disks, ownClusterId);
      return false;
    }
    this.#requireOneHistory(disks, newest.clusterId);
    const isOtherCluster = newest.clusterId !== ownClusterId;
    // An operator replaces a stolen authority by moving it away from the store.
    const has = (name: string) => existsSync(join(dataDirectory, name));
    const isAuthorityReplaced = !isOtherCluster && has("supernode/control/data.mdb") && !has(authorityDirectory);
    const startsAnew =
      hasWorkingDirectory && (isOtherCluster || (!isAuthorityReplaced && (await this.#wentBack(disks))));
    if (startsAnew) await this.#clearWorkingDirectory();
    const isBehind = isOtherCluster || startsAnew || newest.generation > (own?.generation ?? 0);
    const copy = isBehind || !own ? newest : own;
    const isMissing = (name: string) => !has(name) && !(isAuthorityReplaced && dirname(name) === authorityDirectory);
    // The cluster's id comes last, so that an interrupted start does all this again.
    for (const [name, text] of Object.entries(copy.files).sort(([a], [b]) => +isId(a) - +isId(b))) {
      if (isBehind || (hasWorkingDirectory && isMissing(name)))
        await privateFile(join(dataDirectory, name)).write(text);
    }
    // The SuperNode finds the newest copy of its store by itself. This tells the server that it has one.
    if (copy.isAlone) await mkdir(join(dataDirectory, "supernode", "control"), { recursive: true });
    else await this.#onEach(disks, ({ path }) => rename(rowsOn(path), `${rowsOn(path)}-left-over`));
    this.#copy = copy;
    return isOtherCluster;
  }

  /**
   * Copies what has changed in the data directory to each disk, and lets empty disks join. Never rejects.
   *
   * @param token gives a join token, or undefined if no empty disk may join
   */
  tend(token: () => Promise<string | undefined>, log: Log): Promise<void> {
    return this.#rounds.run(() => this.#tend(token, log));
  }

  /** See {@link MirrorOptions.retireStore}. False also while a DataNode has the disk open. */
  async retireStore(path: string, nodes: readonly number[]): Promise<boolean> {
    const clusterId = this.#copy?.clusterId;
    const { disks, metadataDirectory } = this.#config;
    if (clusterId === undefined || !disks.includes(path)) return false;
    // Loaded late, since the DataNodes of disks run in other processes.
    const { retireStore } = await import("@quorumfs/datanode/role");
    const results = await this.#rounds.run(() =>
      this.#onEach([{ path }], () => retireStore({ dataDirectory: path, metadataDirectory }, { clusterId, nodes })),
    );
    return results.includes(true);
  }

  async #tend(token: () => Promise<string | undefined>, log: Log): Promise<void> {
    const copy = await this.#currentCopy().catch((thrown: unknown) =>
      this.#warn(this.#config.dataDirectory, thrown, log),
    );
    if (!copy) return;
    const disks = await this.#inspect();
    await this.#onEach(disks, async (disk) => {
      if (disk.copy && disk.copy.clusterId !== copy.clusterId) return;
      try {
        const joins = this.#mayFill(disk, disks) && !(await hasFreshJoinFile(disk.path, this.#clock));
        const text = joins ? await token().catch(noop) : undefined;
        // Before it joins, so that the SuperNode copies its store there with that change.
        if ((disk.isUsed || text) && !isDeepStrictEqual(disk.copy, copy))
          await writeCopy(disk.path, copy, this.#diskKey);
        this.#failing.delete(disk.path);
        if (!text) return;
        await privateFile(join(disk.path, joinFile)).write(this.#diskKey.encrypt(text));
        log.info("server.disk-filling", { disk: disk.path });
      } catch (thrown) {
        this.#warn(disk.path, thrown, log);
      }
    });
  }

  /** Must come before anything is written, since the copies of one disk would replace those of the other. */
  #requireOneHistory(disks: readonly DiskState[], clusterId: string): void {
    const notes = disks.flatMap(({ copy }) => (copy?.clusterId === clusterId ? (copy.files["mirror"] ?? []) : []));
    if (!haveDiverged(notes)) return;
    const { dataDirectory, disks: paths } = this.#config;
    throw invalidArgument(
      `${paths.join(" and ")} have each served without the other, so each may have files that the other lacks. ` +
        `Take one out and read it with quorumfs salvage; then move the files in ${dataDirectory} away, and start with an empty disk in place of that one`,
    );
  }

  /**
   * Whether the disks were restored from a copy. The newer store of the working directory would then delete their
   * buckets again. A commit goes to at least two disks, so all but one must lack it, and one alone proves nothing.
   */
  async #wentBack(disks: readonly DiskState[]): Promise<boolean> {
    const read = async (path: string) => this.#diskKey.decrypt((await privateFile(path).read()) ?? "", path);
    const own = await read(join(this.#config.dataDirectory, "supernode", "control-copy", "rows")).catch(noop);
    if (!own) return false;
    const texts = await this.#onEach(disks, ({ path }) => read(rowsOn(path)));
    if (texts.includes(own)) return false;
    // Loaded late, since the usual start has no need of the SuperNode's code.
    const { compareCopies } = await import("@quorumfs/supernode/process");
    const ages = texts.flatMap((text) => compareCopies(text, own) ?? []);
    return ages.length >= Math.max(2, this.count - 1) && ages.every((age) => age < 0);
  }

  /** No disk has a copy: the machine is new, has never written one, or lacks all its disks. */
  async #prepareUnknown(disks: readonly DiskState[], ownClusterId: string): Promise<void> {
    const { dataDirectory, disks: paths } = this.#config;
    const used = disks.find(({ isUsed }) => isUsed);
    if (used) {
      if (ownClusterId !== "" || existsSync(join(dataDirectory, "datanode")) || !this.#config.hasWorkingDirectory)
        return;
      throw invalidArgument(
        `${used.path} has a store, but no copy of its server's keys; start once with its --data-dir`,
      );
    }
    const missing = paths.find((path) => {
      const disk = disks.find((one) => one.path === path);
      return !disk || (this.#usedAs(path) === "mount" && !disk.isMountPoint);
    });
    if (missing !== undefined && this.#config.hasWorkingDirectory) {
      const message = `no disk has any data, but ${missing} is not mounted or cannot be read; mount the disks`;
      throw new QuorumError({ code: "unavailable", message });
    }
    if (ownClusterId !== "") await this.#clearWorkingDirectory();
    await this.#onEach(disks, async (disk) => {
      const isFilled = this.#mayFill(disk, disks);
      if (isFilled || disk.isMountPoint || existsSync(join(disk.path, joinFile)))
        await mkdir(join(disk.path, copyDirectoryName), { recursive: true, mode: 0o700 });
      if (isFilled) await privateFile(join(disk.path, joinFile)).write("");
    });
    if (this.#config.hasWorkingDirectory) await this.#lockDisks();
  }

  /** Two containers with the same disks have different working directories, and would both write the copies. */
  async #lockDisks(): Promise<void> {
    const { dataDirectory } = this.#config;
    const { uid } = await lstat(dataDirectory);
    if (uid !== (process.getuid?.() ?? uid))
      throw invalidArgument(`${dataDirectory} is another user's; set --data-dir`);
    // Taking a lock blocks the process, so the disk first has to show that it answers.
    const writable = await this.#onEach(await this.#inspect(), async ({ path }) => {
      const directory = join(path, copyDirectoryName);
      await stat(directory);
      await privateFile(join(directory, "probe")).write("");
      return directory;
    });
    for (const directory of writable) await ownWhenFree({ ...this.#config, dataDirectory: directory });
  }

  async #clearWorkingDirectory(): Promise<void> {
    const { dataDirectory } = this.#config;
    this.#copy = undefined;
    for (const name of (await readdir(dataDirectory)).sort((a, b) => +isId(a) - +isId(b)))
      if (name !== "lock" && name !== "logs") await rm(join(dataDirectory, name), { recursive: true, force: true });
  }

  /**
   * A file that has vanished from the data directory stays in the copy, unless it lacks encryption.
   *
   * @returns undefined before the first login
   */
  async #currentCopy(): Promise<ServerCopy | undefined> {
    const { dataDirectory } = this.#config;
    const before = this.#copy;
    const files = { ...before?.files };
    for (const name of secretFiles.filter((one) => !this.#diskKey.isCurrent(files[one] ?? ""))) {
      delete files[name];
      delete files[`${name}.copy`];
    }
    for (const [directory, pattern] of Object.entries(copiedFiles)) {
      for (const name of await readdir(join(dataDirectory, directory)).catch(() => [])) {
        const text = pattern.test(name)
          ? await privateFile(join(dataDirectory, directory, name))
              .read()
              .catch(noop)
          : "";
        if (text) files[join(directory, name)] = text;
      }
    }
    const clusterId = before?.clusterId ?? files["cluster-id"]?.trim();
    if (clusterId === undefined) return undefined;
    // A SuperNode that is alone keeps a copy of its store, and removes only the file when it gets peers.
    const storeCopy = join(dataDirectory, "supernode", "control-copy");
    const hasPeers = this.#config.peers.length > 1 && existsSync(storeCopy) && !existsSync(join(storeCopy, "rows"));
    const isAlone = !hasPeers && (existsSync(join(storeCopy, "rows")) || before?.isAlone === true);
    if (before?.isAlone === isAlone && isDeepStrictEqual(before.files, files)) return before;
    const copy = { clusterId, generation: (before?.generation ?? 0) + 1, isAlone, files };
    this.#copy = copy;
    await writeCopy(dataDirectory, copy, this.#diskKey);
    return copy;
  }

  #usedAs(path: string) {
    return parseRoster(this.#copy?.files[join("datanode", "disk-roster")]).find((disk) => disk.path === path)?.usedAs;
  }

  #mayFill(disk: DiskState, disks: readonly DiskState[]): boolean {
    return mayFill(disk, { disks, usedAs: this.#usedAs(disk.path), areDrives: this.#config.areDisksDrives });
  }

  async #inspect(): Promise<readonly DiskState[]> {
    const disks = this.#config.disks.map((path) => ({ path }));
    const drives = new Drives();
    const states = await this.#onEach(disks, ({ path }) => inspect(path, drives));
    return states.filter((state) => state !== undefined);
  }

  /** @returns the results of the disks whose task has succeeded in time */
  async #onEach<Disk extends { readonly path: string }, Result>(
    disks: readonly Disk[],
    task: (disk: Disk) => Promise<Result>,
  ): Promise<readonly Result[]> {
    const results = new Map<Disk, Result>();
    const run = async (disk: Disk): Promise<void> => {
      this.#busy.add(disk.path);
      await task(disk).then((result) => results.set(disk, result), noop);
      this.#busy.delete(disk.path);
    };
    const tasks = disks.filter(({ path }) => !this.#busy.has(path)).map(run);
    await within(this.#clock, patienceMs, Promise.all(tasks), undefined);
    return disks.flatMap((disk) => results.get(disk) ?? []);
  }

  #warn(path: string, thrown: unknown, log: Log): undefined {
    if (!this.#failing.has(path))
      log.warn("server.copy-not-written", { path, reason: QuorumError.from(thrown).message });
    this.#failing.add(path);
  }
}

/** Deletes the copies of a machine that no longer keeps any. That in the data directory goes last, as a reminder. */
export async function removeCopies({ dataDirectory, disks }: ServerConfig): Promise<void> {
  if (!existsSync(join(dataDirectory, copyDirectoryName, "files"))) return;
  const removeFrom = async (path: string): Promise<void> => {
    const directory = join(path, copyDirectoryName);
    for (const name of await readdir(directory).catch(() => []))
      if (/^(files|rows)\b/.test(name)) await rm(join(directory, name), { force: true });
  };
  await Promise.all(disks.map(removeFrom));
  await removeFrom(dataDirectory);
}

/** A bare mount point counts as a disk that does not answer, whatever lies there. */
async function inspect(path: string, drives: Drives): Promise<DiskState | undefined> {
  const realPath = await realPathOf(path);
  if (drives.missingAt(realPath)) return undefined;
  const found = await stat(path).catch(ignoreMissing);
  const names = found ? await readdir(path) : [];
  const { root = "/", point = "/" } = driveOf(realPath, drives.mounts) ?? {};
  return {
    path,
    exists: found !== undefined,
    volume: found?.dev ?? systemFiles.volumeOf(path),
    isMountPoint: found !== undefined && (await stat(dirname(realPath))).dev !== found.dev,
    innerPath: join(root, relative(point, realPath)),
    isUsed: names.includes("records") || names.includes("tls"),
    copy: await readCopy(path),
  };
}

async function readCopy(path: string): Promise<ServerCopy | undefined> {
  return parseServerCopy(
    (await privateFile(join(path, copyDirectoryName, "files"))
      .read()
      .catch(noop)) ?? "",
  );
}

async function writeCopy(path: string, copy: ServerCopy, diskKey: DiskKey): Promise<void> {
  await mkdir(join(path, copyDirectoryName), { recursive: true, mode: 0o700 });
  await diskKey.clearRemainsOf(join(path, copyDirectoryName, "files"));
  await privateFile(join(path, copyDirectoryName, "files")).write(formatServerCopy(copy));
}

async function hasFreshJoinFile(path: string, clock: Clock): Promise<boolean> {
  const file = await stat(join(path, joinFile)).catch(noop);
  return file !== undefined && clock.wallMs() - file.mtimeMs < tokenRenewMs;
}

function rowsOn(path: string): string {
  return join(path, copyDirectoryName, "rows");
}

function isId(name: string): boolean {
  return name.startsWith("cluster-id");
}
