/**
 * Refills a swapped disk of two. One of two copies is no majority, so the cluster cannot replace the other by itself.
 * But every write has needed both, so a recovery loses nothing, unless the surviving disk has lost something since.
 *
 * For the same reason, a disk that has lost a range of records may get it back from the other, if that one is whole.
 *
 * A DataNode tells of such a loss only once, in an event, and events do not outlast a working directory. So the server
 * keeps a note of them, which is copied to the disks.
 *
 * A container cannot tell a new disk from the empty folder that it gets if the host boots without the disk. So a disk
 * that was replaced may come back, and is then refilled in turn. The note also names those nodes: after a recovery that
 * an operator has started, the old disk may have last copies, and must be left alone.
 */
import type { ClusterStatus, NodeInfo, QuorumFs, RecoveryRisk } from "@quorumfs/client";
import type { Log } from "@quorumfs/core";
import { shortTimeout } from "../readiness.js";

export interface MirrorOptions {
  readonly note: { read(): Promise<string | undefined>; write(text: string): Promise<void> };
  /** Makes the disk count as empty if it has the store of one of these nodes. @returns whether it had */
  readonly retireStore: (disk: string, nodes: readonly number[]) => Promise<boolean>;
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
    const { note, signal, log } = this.#options;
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
    // An unproven file that the whole disk lacks has been deleted.
    if (hasRefilled || mayRefillRanges) await cluster.recovery.finish({ signal, dropUnproven: mayRefillRanges });
    const swapped = ready ? undefined : nodes.find((node) => isSwapped(node, nodes));
    if (!swapped) return doubted.length === 0 ? this.#takeBack(nodes) : undefined;
    const plan = await cluster.recovery.plan([swapped.id], { signal });
    if (plan.partitionsWithoutSurvivor > 0 || !isHarmless(plan)) return;
    // Only the plan proves that the survivor has joined, which is when it tells of a setback.
    const [survivor] = await this.#doubtedNodes(cluster, await cluster.status({ signal }), { mayCatchUp: false });
    if (survivor) return this.#warn(swapped, survivor);
    await note.write(`${(await note.read()) ?? ""}${replacedLine(swapped.id)}`);
    await cluster.recovery.start(plan, { signal });
    log.info("server.disk-recovered", { disk: swapped.disk, node: swapped.id });
  }

  /** Looks for a replaced store at the path of each node that is down. */
  async #takeBack(nodes: readonly NodeInfo[]): Promise<void> {
    const { note, retireStore, log } = this.#options;
    // Only a heartbeat shows that the other disk has no setback to tell of.
    if (!nodes.some(({ state, load }) => state === "up" && load)) return;
    for (const { state, role, disk } of nodes) {
      if (state !== "down" || role !== "active" || disk === undefined) continue;
      const replaced = replacedNodes((await note.read()) ?? "", nodes);
      if (replaced.length > 0 && (await retireStore(disk, replaced))) log.warn("server.disk-returned", { disk });
    }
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
    lines.push(...replacedNodes(before, nodes).map(replacedLine));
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

function replacedLine(node: number): string {
  return `replaced ${node}\n`;
}

function notedAsReplaced(note: string): readonly number[] {
  return [...note.matchAll(/^replaced (\d+)$/gm)].map(([, node]) => Number(node));
}

/**
 * Whether each of two disks has been through a recovery that the other knows nothing of. Both may then have the last
 * copies of files, so neither may refill the other.
 */
export function haveDiverged(notes: readonly string[]): boolean {
  const [first = [], second = []] = notes.map(notedAsReplaced);
  return first.some((node) => !second.includes(node)) && second.some((node) => !first.includes(node));
}

/** The line is written before the recovery starts, which may then fail. */
function replacedNodes(note: string, members: readonly NodeInfo[]): readonly number[] {
  return notedAsReplaced(note).filter((node) => !members.some(({ id, role }) => id === node && role !== "lost"));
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
