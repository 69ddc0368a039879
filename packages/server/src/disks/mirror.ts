/**
 * Refills a swapped disk of two. One of two copies is no majority, so the cluster cannot replace the other by itself.
 * But every write has needed both, so a recovery loses nothing, unless the surviving disk has lost something since.
 *
 * For the same reason, a disk that has lost a range of records may get it back from the other, if that one is whole.
 *
 * A DataNode tells of such a loss only once, in an event, and events do not outlast a working directory. So the server
 * keeps a note of them, which is copied to the disks.
 */
import type { ClusterStatus, NodeInfo, QuorumFs, RecoveryRisk } from "@quorumfs/client";
import type { Log } from "@quorumfs/core";
import { shortTimeout } from "../readiness.js";

export interface MirrorOptions {
  readonly note: { read(): Promise<string | undefined>; write(text: string): Promise<void> };
  readonly signal: AbortSignal;
  readonly log: Log;
}

const setbacks = ["node.restored", "store.rebuilt", "node.chunks-lost"] as const;

export class Mirror {
  readonly #options: MirrorOptions;
  #warnedOf: number | undefined;

  constructor(options: MirrorOptions) {
    this.#options = options;
  }

  /** Takes the next step, if there is one. */
  async tend(cluster: QuorumFs): Promise<void> {
    const { signal, log } = this.#options;
    const status = await cluster.status({ ...shortTimeout, signal });
    const { replicas, ready, change, nodes } = status;
    if (replicas !== 2) return;
    const risk = ready && !change ? await cluster.recovery.status({ signal }) : undefined;
    const isSettled = ready && !change && !risk;
    // During a recovery, a disk is in sync only with the copy that was made from it.
    const doubted = await this.#doubtedNodes(cluster, status, { mayCatchUp: isSettled });
    const hasRefilled = risk !== undefined && isHarmless(risk) && doubted.length === 0;
    const hasLostRange = isSettled && doubted.length === 1 && Boolean(doubted[0]?.load?.damage.lost);
    const mayRefillRanges =
      hasLostRange && (await cluster.buckets.list({ signal })).every(({ writeQuorum }) => writeQuorum === 2);
    if (hasRefilled || mayRefillRanges) await cluster.recovery.finish({ signal });
    const swapped = ready ? undefined : nodes.find((node) => isSwapped(node, nodes));
    if (!swapped) return;
    const plan = await cluster.recovery.plan([swapped.id], { signal });
    if (plan.partitionsWithoutSurvivor > 0 || !isHarmless(plan)) return;
    // Only the plan proves that the survivor has joined, which is when it tells of a setback.
    const [survivor] = await this.#doubtedNodes(cluster, await cluster.status({ signal }), { mayCatchUp: false });
    if (survivor) return this.#warn(swapped, survivor);
    await cluster.recovery.start(plan, { signal });
    log.info("server.disk-recovered", { disk: swapped.disk, node: swapped.id });
  }

  /** Brings the note up to date. @returns the running nodes that may lack acknowledged writes */
  async #doubtedNodes(
    cluster: QuorumFs,
    { nodes }: ClusterStatus,
    { mayCatchUp }: { readonly mayCatchUp: boolean },
  ): Promise<readonly NodeInfo[]> {
    const { note, signal } = this.#options;
    const { events } = await cluster.events({ kinds: setbacks, signal });
    // A line for each node that has had a setback: NODE EVENT behind|whole
    const before = (await note.read()) ?? "";
    const lines = nodes.flatMap(({ id, state, load }) => {
      const [, noted, verdict] = new RegExp(`^${id} (\\S+) (\\S+)$`, "m").exec(before) ?? [];
      const event = events.find(({ node }) => node === id);
      const last = event ? `${event.id}@${event.at.getTime()}` : noted;
      if (last === undefined) return [];
      const hasCaughtUp = mayCatchUp && state === "up" && load?.sync?.state === "in_sync" && !load.damage.lost;
      // The status is older than an event that is new.
      return `${id} ${last} ${last === noted && (verdict === "whole" || hasCaughtUp) ? "whole" : "behind"}\n`;
    });
    if (lines.join("") !== before) await note.write(lines.join(""));
    const isBehind = (id: number) => lines.some((line) => line.startsWith(`${id} `) && line.endsWith("behind\n"));
    return nodes.filter(({ id, state, load }) => state !== "down" && (isBehind(id) || Boolean(load?.damage.lost)));
  }

  #warn(swapped: NodeInfo, survivor: NodeInfo): void {
    if (this.#warnedOf === swapped.id) return;
    this.#warnedOf = swapped.id;
    const reason =
      `DataNode ${survivor.id} has an old or damaged store, and may lack files. Put the former disk back, or keep it ` +
      `for quorumfs salvage and accept the loss with: quorumfs recover start ${swapped.id}`;
    this.#options.log.error("server.disk-not-recovered", { disk: swapped.disk, node: swapped.id, reason });
  }
}

function isSwapped(old: NodeInfo, nodes: readonly NodeInfo[]): boolean {
  return (
    old.state === "down" &&
    old.role === "active" &&
    old.disk !== undefined &&
    nodes.some(({ state, machine, disk }) => state === "up" && machine === old.machine && disk === old.disk)
  );
}

function isHarmless({ buckets }: RecoveryRisk): boolean {
  return buckets.every(({ partitions }) => partitions === 0);
}
