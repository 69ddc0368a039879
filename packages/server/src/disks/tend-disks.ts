/** Looks after the disks of a running server: keeps their copies current, and refills one that was swapped. */
import { type Clock, type Log, noop, pause } from "@quorumfs/core";
import type { ClusterAccess } from "../cluster-access.js";
import { shortTimeout } from "../readiness.js";
import type { DiskSet } from "./adapters/disk-set.js";
import { Mirror } from "./mirror.js";

const tendEveryMs = 2000;

export interface TendOptions {
  readonly disks: DiskSet;
  readonly access: ClusterAccess;
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly log: Log;
}

/** Runs until the signal is aborted. Never rejects. */
export async function tendDisks(options: TendOptions): Promise<void> {
  const { disks, access, signal, clock, log } = options;
  const token = async (): Promise<string | undefined> => {
    const cluster = await access.client();
    // With one copy there is nothing to refill a disk from, and the old one may yet come back.
    if ((await cluster.status(shortTimeout)).replicas === 1) return undefined;
    const { token } = await cluster.security.createJoinToken(shortTimeout);
    return `${token}@${cluster.superNodes.known().join(",")}`;
  };
  const { mirrorNote } = disks;
  const mirror = new Mirror({
    // The next container may have nothing but the disks.
    note: { read: () => mirrorNote.read(), write: (text) => mirrorNote.write(text).then(() => disks.tend(token, log)) },
    retireStore: (disk, nodes) => disks.retireStore(disk, nodes),
    signal,
    log,
  });
  for (; !signal.aborted; await pause(clock, tendEveryMs, signal)) {
    await disks.tend(token, log);
    // The next round tries again, and `status` tells what is missing meanwhile.
    if (disks.count === 2)
      await access
        .client()
        .then((cluster) => mirror.tend(cluster))
        .catch(noop);
  }
}
