import { invalidArgument } from "@quorumfs/core";

/** The value of `--processes`. If undefined, one process runs for each store in the data directory. */
export type ProcessesSetting = number | "auto" | undefined;

/** Which of a machine's processes this is. */
export interface Slot {
  /** The process's number, starting at 1. */
  readonly number: number;
  readonly count: number;
  readonly machine: string | undefined;
  /** Present with `--disks`. The child fills in the fields that the main process does not know at spawn time. */
  readonly disk?: {
    readonly path: string;
    /** How many of the machine's admitted disks, this one included, share its volume and therefore its capacity. */
    readonly onVolume?: number;
    readonly joinToken?: string | undefined;
  };
}

/** Keeps the nodes' ports below the metrics ports, which start 100 higher. */
export const processesMax = 64;

/** @throws QuorumError `invalid_argument` */
export function parseProcesses(text: string): ProcessesSetting {
  if (text === "") return undefined;
  if (text === "auto") return text;
  const count = Number(text);
  if (Number.isInteger(count) && count >= 1 && count <= processesMax) return count;
  throw invalidArgument(
    `--processes must be auto or a whole number from 1 to ${processesMax}, got ${JSON.stringify(text)}`,
  );
}

/**
 * How many processes to run. Never fewer than there are stores: a store without a process is a replica that is down.
 *
 * @throws QuorumError `invalid_argument`
 */
export function processCount(
  setting: ProcessesSetting,
  { stores, cores }: { readonly stores: number; readonly cores: number },
): number {
  if (setting === undefined) return stores;
  if (setting === "auto") return Math.max(stores, Math.min(cores, processesMax));
  if (setting >= stores) return setting;
  throw invalidArgument(
    `the data directory holds the stores of ${stores} processes, but --processes is ${setting}; to run fewer, first remove ` +
      `the last one's node with \`quorumfs node remove ID\` while it runs, then delete its directory, process-${stores}`,
  );
}
