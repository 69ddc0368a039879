import { availableParallelism } from "node:os";
import { invalidArgument } from "@quorumfs/core";
import { lockDirectory } from "@quorumfs/platform";
import type { Running } from "@quorumfs/service/process";
import { processCount, type ProcessesSetting } from "../process-count.js";
import { countStores, rosterFile, storedMachineName } from "./machine-directory.js";
import { nodeSupervisor, ownSlot, runAsChild, type Slot, spawnNodeProcess } from "./node-process.js";
import { type DisksOptions, startDisks, startOnDisk } from "./start-disks.js";

export interface MachineOptions<Config> extends DisksOptions {
  readonly processes: ProcessesSetting;
  /** @throws QuorumError `invalid_argument` */
  readonly configFor: (slot: Slot) => Config;
  /** Starts a DataNode in this process. */
  readonly startNode: (config: Config, slot: Slot) => Promise<Running>;
}

/** Runs this process as a single DataNode, as the main process of several, or as one of its children. */
export async function startMachine<Config>(options: MachineOptions<Config>): Promise<Running> {
  const { dataDirectory, configFor } = options;
  const startNode = (slot: Slot) => options.startNode(configFor(slot), slot);
  const slot = ownSlot();
  if (slot) return runAsChild(() => (slot.disk ? startOnDisk(slot, slot.disk.path, startNode) : startNode(slot)));
  if (options.disks.length > 0) return startDisks(options);

  const roster = rosterFile(dataDirectory);
  const disks = (await roster.read()).map(({ path }) => path).join(",");
  // Refuse to start without `--disks`: an empty node would join at the first disk's port, and replace that disk's node.
  if (disks !== "") {
    throw invalidArgument(`this service last ran with --disks ${disks}; set that again, or delete ${roster.path}`);
  }
  const storeCount = countStores(dataDirectory);
  const count = processCount(options.processes, { stores: storeCount, cores: availableParallelism() });
  // The last process has the highest ports: if they are out of range, fail before anything starts.
  configFor({ number: count, count, machine: options.machine });
  // The first child will own the directory. If another service does, fail before its machine gets a name.
  if (count > 1) lockDirectory(dataDirectory)();
  const machine = options.machine ?? (await storedMachineName(dataDirectory, { create: count > 1 }));
  if (count === 1) return startNode({ number: 1, count, machine });

  const log = options.openLog();
  const spawners = Array.from(
    { length: count },
    (_, index) => () => spawnNodeProcess({ number: index + 1, count, machine }, log),
  );
  const supervisor = nodeSupervisor(log);
  // The existing processes start first. That way the cluster learns that they share this machine before it assigns
  // replicas to the new ones, and a start that fails for all of them leaves no new stores behind.
  const [ready = ""] = await supervisor.startAll(spawners.slice(0, storeCount));
  await supervisor.startAll(spawners.slice(storeCount));
  log.info("machine.serving", { machine, processes: count });
  return { ready, ended: supervisor.ended(), close: () => supervisor.close().then(() => log.close()) };
}
