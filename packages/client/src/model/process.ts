import type { QuorumError } from "@quorumfs/core";
import type { ProcessFacts } from "@quorumfs/proto";

/** The environment of a cluster process, as seen from this client. */
export interface ProcessInfo {
  /** How long the answer took. */
  readonly roundTripMs: number;
  /** How far its wall clock is ahead of this client's. Accurate to half of `roundTripMs`. */
  readonly clockAheadMs: number;
  /** The Node.js version, such as `v22.11.0`; undefined if not reported. */
  readonly runtimeVersion: string | undefined;
  /** Open file descriptors and their limit; undefined if not reported. */
  readonly files: { readonly open: number; readonly max: number } | undefined;
}

/** What one DataNode answered. */
export type NodeProcess =
  | { readonly node: number; readonly process: ProcessInfo; readonly error?: undefined }
  | { readonly node: number; readonly process?: undefined; readonly error: QuorumError };

/** The time in ms that one DataNode took to write and fsync each of a series of small files. */
export type NodeDisk =
  | { readonly node: number; readonly syncMs: readonly number[]; readonly error?: undefined }
  | { readonly node: number; readonly syncMs?: undefined; readonly error: QuorumError };

export function toProcessInfo(
  facts: ProcessFacts,
  measurement: { readonly roundTripMs: number; readonly wallMs: number },
): ProcessInfo {
  const { wallMs, runtimeVersion, filesOpen, filesMax: max } = facts;
  return {
    roundTripMs: measurement.roundTripMs,
    clockAheadMs: wallMs - measurement.wallMs,
    runtimeVersion: runtimeVersion === "" ? undefined : runtimeVersion,
    files: max === 0 ? undefined : { open: filesOpen, max },
  };
}
