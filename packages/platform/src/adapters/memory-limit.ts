/** Lets buffers and heaps follow the memory limit of a container, a systemd unit or a small machine. */
import { workerData } from "node:worker_threads";
import { usableMemoryBytes } from "./system-limits.js";

/** The budgets in the code are made for all of a machine's processes within this limit, or without one. */
const ampleBytes = 2 ** 30;
/** The processes need most of a smaller limit for their code. */
const shareMin = 1 / 4;

export const memoryLimitBytes = usableMemoryBytes();

export const isMemoryScarce = memoryLimitBytes < ampleBytes;

/** Whether this is one of a gateway's further threads, which divide its requests among them. */
export const isOneOfSeveral = (workerData as { readonly isOneOfSeveral?: unknown } | null)?.isOneOfSeveral === true;
/** With less, a single transfer would no longer overlap its steps. */
const threadShareMax = isOneOfSeveral ? 1 / 2 : 1;

/** For each of a machine's several DataNodes. If memory is scarce, their code leaves them only the least budgets. */
export const severalDataNodesEnvironment = { IS_ONE_OF_SEVERAL_QUORUMFS_DATANODES: "1" };
const shareMax = isMemoryScarce && process.env["IS_ONE_OF_SEVERAL_QUORUMFS_DATANODES"] ? shareMin : threadShareMax;

/**
 * A budget, in any unit, scaled down to the limit.
 *
 * @param options.isShared whether all threads draw on it together, so that each must see the whole
 */
export function withinMemoryLimit(budget: number, { isShared } = { isShared: false }): number {
  return Math.ceil(budget * Math.min(isShared ? 1 : shareMax, Math.max(shareMin, memoryLimitBytes / ampleBytes)));
}
