import { durationText, formatBytes } from "@quorumfs/core";

export interface ReplicationStatus {
  readonly state: "connecting" | "comparing" | "behind" | "failing" | "in sync";
  /** The target has every change that is older than this. */
  readonly lagSeconds: number;
  /** Files that are known to need work; more may wait in the feed. */
  readonly pending: number;
  /** Pending files whose last attempt failed. */
  readonly failing: number;
  /** Files and bytes since this process started. */
  readonly copied: number;
  readonly deleted: number;
  readonly unchanged: number;
  readonly bytes: number;
}

export function lagText({ lagSeconds, pending }: Pick<ReplicationStatus, "lagSeconds" | "pending">): string {
  return `lag ${lagSeconds < 10 ? `${lagSeconds.toFixed(1)} s` : durationText(lagSeconds)}, ${pending} pending`;
}

export function statusText(status: ReplicationStatus): string {
  const { state, failing, copied, bytes, deleted, unchanged } = status;
  const totals = `${copied} copied (${formatBytes(bytes)}), ${deleted} deleted, ${unchanged} unchanged`;
  return `${state}: ${lagText(status)}${failing > 0 ? `, ${failing} failing` : ""}; ${totals}`;
}
