/** Looks after the disks of a running server: keeps their copies current, and refills one that was swapped. */
import type { QuorumFs, RecoveryRisk } from "@quorumfs/client";
import { type Clock, type Log, noop, pause } from "@quorumfs/core";
import type { ClusterAccess } from "../cluster-access.js";
import { shortTimeout } from "../readiness.js";
import type { DiskSet } from "./adapters/disk-set.js";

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
  for (; !signal.aborted; await pause(clock, tendEveryMs, signal)) {
    await disks.tend(token, log);
    // The next round tries again, and `status` tells what is missing meanwhile.
    if (disks.count === 2)
      await access
        .client()
        .then((cluster) => refillMirror(cluster, options))
        .catch(noop);
  }
}

/**
 * One of two copies is no majority, so the cluster cannot replace the other by itself. But every write has needed both,
 * so once a new disk is in the place of the old one, a recovery loses nothing. Its plan has to confirm that.
 */
async function refillMirror(cluster: QuorumFs, { signal, log }: TendOptions): Promise<void> {
  const { replicas, ready, change, nodes } = await cluster.status({ ...shortTimeout, signal });
  if (replicas !== 2) return;
  if (ready) {
    const risk = change ? undefined : await cluster.recovery.status({ signal });
    if (risk && isHarmless(risk)) await cluster.recovery.finish({ signal });
    return;
  }
  const swapped = nodes.find(
    (old) =>
      old.state === "down" &&
      old.role === "active" &&
      old.disk !== undefined &&
      nodes.some(({ state, machine, disk }) => state === "up" && machine === old.machine && disk === old.disk),
  );
  if (!swapped) return;
  const plan = await cluster.recovery.plan([swapped.id], { signal });
  if (plan.partitionsWithoutSurvivor > 0 || !isHarmless(plan)) return;
  await cluster.recovery.start(plan, { signal });
  log.info("server.disk-recovered", { disk: swapped.disk, node: swapped.id });
}

function isHarmless({ buckets }: RecoveryRisk): boolean {
  return buckets.every(({ partitions }) => partitions === 0);
}
