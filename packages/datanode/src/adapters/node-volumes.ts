import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { measureVolumes, volumeIdOf } from "@quorumfs/service/process";
import type { NodeVolumes } from "../maintain/space-route.js";
import { mainStore } from "../machine/adapters/machine-directory.js";

/**
 * Measures the directories of a DataNode, and that of the `quorumfs-server` to which it belongs.
 *
 * @param options.machineDirectory `--data-dir`, which several processes or disks share
 */
export function nodeVolumeMeter(options: {
  readonly dataDirectory: string;
  readonly storesDirectory?: string;
  readonly machineDirectory?: string;
  readonly logDirectory?: string;
}): () => Promise<NodeVolumes> {
  const { dataDirectory, storesDirectory = dataDirectory, machineDirectory = dataDirectory, logDirectory } = options;
  const parent = dirname(machineDirectory);
  const measure = async (): Promise<NodeVolumes> => {
    const isInServer = basename(machineDirectory) === "datanode" && existsSync(join(parent, "cluster-id"));
    const data = [dataDirectory, storesDirectory, isInServer ? parent : machineDirectory];
    return {
      volumes: await measureVolumes({ data, logs: logDirectory }),
      chunkVolume: await volumeIdOf(join(dataDirectory, "chunks")),
      recordVolume: await volumeIdOf(join(storesDirectory, mainStore)),
    };
  };
  // Calls that overlap share the work, so that a disk that hangs holds only one thread.
  let running: Promise<NodeVolumes> | undefined;
  return () => (running ??= measure().finally(() => (running = undefined)));
}
