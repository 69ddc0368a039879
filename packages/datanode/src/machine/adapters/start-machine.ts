import { availableParallelism } from "node:os";
import { systemClock, systemRandom } from "@quorumfs/platform";
import type { ProcessLog } from "@quorumfs/service/log";
import type { Running } from "@quorumfs/service/process";
import { processCount, type ProcessesSetting } from "../process-count.js";
import { ProcessGroup } from "../process-group.js";
import { countStores, storedMachineName } from "./machine-directory.js";
import { ownSlot, runAsChild, type Slot, spawnNodeProcess } from "./node-process.js";

export interface MachineOptions<Config> {
  readonly processes: ProcessesSetting;
  /** Undefined: the name in the data directory. */
  readonly machine: string | undefined;
  readonly dataDirectory: string;
  /** @throws QuorumError `invalid_argument` */
  readonly configFor: (slot: Slot) => Config;
  /** Starts a DataNode in this process. */
  readonly startNode: (config: Config, slot: Slot) => Promise<Running>;
  /** Opens the log of the main process. */
  readonly openLog: () => ProcessLog;
}

/** Runs this process as a single DataNode, as the main process of several, or as one of its children. */
export async function startMachine<Config>(options: MachineOptions<Config>): Promise<Running> {
  const { dataDirectory, configFor } = options;
  const startNode = (slot: Slot) => options.startNode(configFor(slot), slot);
  const slot = ownSlot();
  if (slot) return runAsChild(() => startNode(slot));

  const stores = countStores(dataDirectory);
  const count = processCount(options.processes, { stores, cores: availableParallelism() });
  // The last process has the highest ports: if they are out of range, say so before anything starts.
  configFor({ number: count, count, machine: options.machine });
  const machine = options.machine ?? (await storedMachineName(dataDirectory, { create: count > 1 }));
  if (count === 1) return startNode({ number: 1, count, machine });

  const log = options.openLog();
  const spawn = (number: number) => spawnNodeProcess({ number, count, machine }, log);
  const group = new ProcessGroup({ count, stores, spawn, clock: systemClock(), random: systemRandom(), log });
  const ready = await group.start();
  log.info("machine.serving", { machine, processes: count });
  return { ready, ended: group.ended(), close: () => group.close().then(() => log.close()) };
}
