/** The host facilities that a run needs. */
import { join } from "node:path";
import type { Clock, Random } from "@quorumfs/core";
import { removeDirectory, temporaryDirectory } from "@quorumfs/local-cluster";
import { machineClock, seededDraw } from "@quorumfs/workload-generator";
import type { ClientTask, FromClient } from "../load/messages.js";
import { type ClientChild, startClientChild } from "./client-child.js";
import { canFindProcesses } from "./connecting-process.js";
import { type Disks, disks } from "./flip-bits.js";
import { type VolumeKind, whyNoVolumes } from "./volumes.js";
import { startWatchdog, type Watchdog } from "./watchdog.js";

export interface Machine {
  readonly clock: Clock;
  readonly canFindProcesses: boolean;
  readonly disks: Disks;
  readonly watchdog: Watchdog;
  /** Why small volumes cannot be mounted, or undefined if they can. */
  whyNoVolumes(kind: VolumeKind, workspace: string): Promise<string | undefined>;
  /** Creates a temporary directory. Unless it is kept, it is removed at the latest when this process exits. */
  workspace(): Promise<{ readonly path: string; close(keep: boolean): Promise<void> }>;
  startClient(task: ClientTask, onMessage: (message: FromClient) => void): ClientChild;
  seededRandom(seed: number): Random;
  isoTime(wallMs: number): string;
  /** Cleans up remaining processes, mounts and directories. Idempotent. */
  close(): Promise<void>;
}

export function thisMachine(): Machine {
  const watchdog = startWatchdog();
  return {
    clock: machineClock(),
    canFindProcesses: canFindProcesses(),
    disks,
    watchdog,
    whyNoVolumes: async (kind, workspace) => {
      const path = join(workspace, `trial-${kind}`);
      watchdog.add("mount", path);
      const why = await whyNoVolumes(kind, path);
      watchdog.remove("mount", path);
      return why;
    },
    workspace: async () => {
      const directory = await temporaryDirectory("quorumfs-nemesis-");
      watchdog.add("directory", directory.path);
      // This process must not remove it as it exits: it would wait for ever on a frozen volume.
      directory.keep();
      return {
        path: directory.path,
        close: async (keep) => {
          watchdog.remove("directory", directory.path);
          if (!keep) await removeDirectory(directory.path);
        },
      };
    },
    startClient: (task, onMessage) => startClientChild({ task, watchdog, onMessage }),
    seededRandom: (seed) => {
      const draw = seededDraw(seed);
      return { fraction: draw, bytes: (length) => Uint8Array.from({ length }, () => Math.floor(draw() * 256)) };
    },
    isoTime: (wallMs) => new Date(wallMs).toISOString(),
    close: () => watchdog.close(),
  };
}
