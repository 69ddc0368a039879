import { assert, QuorumError } from "@quorumfs/core";
import { DiskKey, systemClock } from "@quorumfs/platform";
import { closeTimeoutMsFor, type Host, type Running } from "@quorumfs/service/process";
import { type BinaryConfig, configFor } from "../config.js";
import type { Siblings } from "../machine/disks.js";
import type { Slot } from "../machine/process-count.js";
import { NodeProcesses, processesOf } from "./node-processes.js";
import {
  inspectDisk,
  joinTokenOn,
  probeDisk,
  removeJoinFile,
  waitForDiskFailure,
} from "../machine/adapters/own-disk.js";

/** Runs this process as a single DataNode, as the main process of several, or as one of its children. */
export async function startMachine(
  config: BinaryConfig,
  host: Host,
  startNode: (config: BinaryConfig, slot: Slot) => Promise<Running>,
): Promise<Running> {
  const start = (slot: Slot) => startNode(configFor(slot, config), slot);
  const slot = host.slot as Slot | undefined;
  if (slot) return slot.disk ? startOnDisk(slot, { ...host, config }, start) : start(slot);
  if (config.disks.length === 0) {
    // With more stores, the start on a shared thread fails, and the next one has a process of its own.
    const { count, machine } = await processesOf(host.isShared ? { ...config, processes: 1 } : config);
    if (count === 1) return start({ number: 1, count, machine });
  }
  // A key command may read any variable of this service, also those that begin with QUORUMFS_.
  const nodes = new NodeProcesses(config, Promise.resolve({ ...host.values }), process.env);
  return {
    ready: await nodes.ready,
    ended: nodes.exited.then((exit) => (exit === "left" ? undefined : Promise.reject(exit))),
    log: nodes.log,
    close: () => nodes.stop(),
    closeTimeoutMs: closeTimeoutMsFor(1),
  };
}

/** Starts the node of one disk, once the main process has admitted that. The node ends when its disk fails. */
async function startOnDisk(
  slot: Slot,
  { admit, config }: Host & { readonly config: BinaryConfig },
  start: (slot: Slot) => Promise<Running>,
): Promise<Running> {
  assert(slot.disk !== undefined && admit !== undefined, "the process of a disk has a host");
  const { path } = slot.disk;
  const facts = await inspectDisk(path);
  const { count, onVolume } = (await admit(facts)) as Siblings;
  let isServing = false;
  const failure = waitForDiskFailure(() => probeDisk(path, { ...facts, hasStore: isServing }), systemClock()).then(
    (reason) => Promise.reject(new QuorumError({ code: "unavailable", message: `the disk has failed: ${reason}` })),
  );
  const disk = { path, onVolume, joinToken: joinTokenOn(path, await DiskKey.read(config.encryption)) };
  const node = await Promise.race([start({ ...slot, count, disk }), failure]);
  isServing = true;
  removeJoinFile(path);
  return { ...node, ended: Promise.race([node.ended ?? failure, failure]) };
}
