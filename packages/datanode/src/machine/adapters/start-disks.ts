/**
 * Runs `--disks`, as the main process or as the child for one disk.
 *
 * Each child inspects its disk (is it mounted and writable, does it hold a store?) and reports these facts to the main
 * process, which admits or refuses the disk. The main process keeps a roster in its data directory: each disk's path,
 * the number that determines its ports, and whether it has been used before.
 */
import { type Log, QuorumError } from "@quorumfs/core";
import { ownDirectory, systemClock } from "@quorumfs/platform";
import type { ProcessLog } from "@quorumfs/service/log";
import type { Running } from "@quorumfs/service/process";
import { Disks, type RosterEntry, rosterFor } from "../disks.js";
import { hasStore, rosterFile, storedMachineName } from "./machine-directory.js";
import {
  askToStart,
  type NodeProcess,
  nodeSupervisor,
  reportFailure,
  type Slot,
  spawnNodeProcess,
} from "./node-process.js";
import { waitForDiskFailure, inspectDisk, joinTokenOn, probeDisk, removeJoinFile } from "./own-disk.js";

export interface DisksOptions {
  readonly disks: readonly string[];
  /** If undefined, the name stored in the data directory is used. */
  readonly machine: string | undefined;
  readonly dataDirectory: string;
  /** @throws QuorumError `invalid_argument` */
  readonly configFor: (slot: Slot) => unknown;
  /** Opens the log of the main process. */
  readonly openLog: () => ProcessLog;
}

/**
 * An inspection that takes longer than this is only logged, because a restarted process would hang on that disk too.
 */
const inspectionLateMs = 30_000;

/** @throws QuorumError if no disk can start */
export async function startDisks(options: DisksOptions): Promise<Running> {
  const { dataDirectory } = options;
  if (hasStore(dataDirectory)) {
    const message = `--data-dir ${dataDirectory} holds a store, which --disks would leave unused; list it in --disks, and choose another --data-dir`;
    throw new QuorumError({ code: "invalid_argument", message });
  }
  ownDirectory(dataDirectory);
  const file = rosterFile(dataDirectory);
  const roster = rosterFor(options.disks, await file.read());
  const count = roster.length;
  const machine = options.machine ?? (await storedMachineName(dataDirectory, { create: true }));
  // If a disk's ports are out of range, fail before anything starts.
  for (const { number } of roster) options.configFor({ number, count, machine });
  await file.write(roster);

  const log = options.openLog();
  const disks = new Disks(roster, systemClock());
  const saveRoster = () =>
    file.write(disks.roster).catch((thrown: unknown) => {
      log.error("machine.roster-not-saved", { reason: QuorumError.from(thrown).message });
    });
  const spawners = roster.map((entry) => () => spawnForDisk(entry, { count, machine, disks, saveRoster, log }));
  const supervisor = nodeSupervisor(log);
  const ready = await supervisor.startAny(spawners);
  log.info("machine.serving", { machine, disks: count });
  return { ready, ended: supervisor.ended(), close: () => supervisor.close().then(() => log.close()) };
}

function spawnForDisk(
  { number, path }: RosterEntry,
  context: Pick<Slot, "count" | "machine"> & {
    readonly disks: Disks;
    readonly saveRoster: () => Promise<void>;
    readonly log: Log;
  },
): NodeProcess {
  const { count, machine, disks, saveRoster, log } = context;
  let hasReported = false;
  const child = spawnNodeProcess({ number, count, machine, disk: { path } }, log, (facts) => {
    hasReported = true;
    return disks.admit(number, facts);
  });
  const cancel = systemClock().after(inspectionLateMs, () => {
    if (!hasReported) log.error("machine.process-hangs", { ...child.fields, reason: "the disk does not answer" });
  });
  void child.exited.then(cancel);
  const ready = child.ready.then(
    async (address) => {
      if (disks.markServing(number)) await saveRoster();
      return address;
    },
    (error: unknown) => {
      if (!hasReported) disks.markUnreadable(number);
      throw error;
    },
  );
  return { ...child, ready };
}

/** Starts the node of one disk, once the main process allows it. */
export async function startOnDisk(
  slot: Slot,
  path: string,
  startNode: (slot: Slot) => Promise<Running>,
): Promise<Running> {
  try {
    const facts = await inspectDisk(path);
    // How many disks may start, and how many of them share this disk's volume and therefore its capacity.
    const { count, onVolume } = await askToStart(facts);
    let isServing = false;
    void waitForDiskFailure(() => probeDisk(path, { ...facts, hasStore: isServing }), systemClock()).then((reason) =>
      reportFailure(new QuorumError({ code: "unavailable", message: `the disk has failed: ${reason}` })),
    );
    const node = await startNode({ ...slot, count, disk: { path, onVolume, joinToken: joinTokenOn(path) } });
    isServing = true;
    removeJoinFile(path);
    return node;
  } catch (thrown) {
    return reportFailure(QuorumError.from(thrown));
  }
}
