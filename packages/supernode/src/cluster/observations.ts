/** The health of the members, and what their heartbeats have reported. None of it is stored. */
import type { NodeId, NodeWait } from "@quorumfs/core";
import { type HeartbeatRequest, type Load, type NodeRanges, SyncState } from "@quorumfs/proto";
import type { Health } from "../membership/membership.js";
import { withOwnPart } from "./shared-volumes.js";
import type { StoredCluster } from "./stored-cluster.js";

/** What a member's heartbeats have reported since it joined. */
interface Observation {
  readonly health: Health;
  readonly sinceMs: number;
  /** Why it is down although it has not stopped. */
  readonly fault?: string | undefined;
  readonly wait?: NodeWait | undefined;
  readonly load: Load | undefined;
  /** The revision that the node has confirmed. */
  readonly revision: number;
  readonly keysRevision?: number | undefined;
  /** For each partition that the node has finished taking over: the number of the layout in which it joined. */
  readonly synced: ReadonlyMap<number, number>;
}

interface Observed extends Pick<StoredCluster, "members" | "member" | "nameOf" | "noteCommits"> {
  readonly nextRevision: number;
  publish(): void;
}

const noHeartbeatYet = { load: undefined, revision: 0, synced: new Map<number, number>() };

export class Observations {
  readonly #cluster: Observed;
  readonly #byNode = new Map<NodeId, Observation>();
  /** For each node that is up and cannot send votes to some others: those others. */
  readonly #unreached = new Map<NodeId, NodeRanges>();
  /** The last revision that published a node as up. */
  #returnRevision = 0;

  constructor(cluster: Observed, wallMs: number) {
    this.#cluster = cluster;
    for (const { id } of cluster.members)
      this.#byNode.set(id, { ...noHeartbeatYet, health: "suspect", sinceMs: wallMs });
  }

  sinceMsOf(id: NodeId): number {
    return this.#byNode.get(id)?.sinceMs ?? 0;
  }

  healthOf(id: NodeId): Health {
    return this.#byNode.get(id)?.health ?? "down";
  }

  waitOf(id: NodeId): NodeWait | undefined {
    return this.#byNode.get(id)?.wait;
  }

  faultOf(id: NodeId): string | undefined {
    return this.#byNode.get(id)?.fault;
  }

  /** The revision that the node has confirmed; 0 if none yet. */
  confirmedRevisionOf(id: NodeId): number {
    return this.#byNode.get(id)?.revision ?? 0;
  }

  /** The revision of the keys that the node enforces; undefined if it has not said. */
  keysRevisionOf(id: NodeId): number | undefined {
    return this.#byNode.get(id)?.keysRevision;
  }

  /** Whether the node reports that it has taken over a partition that it joined in this layout. */
  hasSynced(id: NodeId, partition: number, layout: number): boolean {
    return this.#byNode.get(id)?.synced.get(partition) === layout;
  }

  /** Whether one DataNode reports that it cannot send votes to another. */
  isCut({ from, to }: Record<"from" | "to", NodeId>): boolean {
    return this.#unreached.get(from)?.ranges.some(({ first, last }) => first <= to && to <= last) ?? false;
  }

  /** The node's last report, without a claim to be in sync that others have reason to doubt. */
  loadOf(id: NodeId): Load | undefined {
    const observation = this.#byNode.get(id);
    if (observation?.load?.sync?.state !== SyncState.SYNC_STATE_IN_SYNC) return observation?.load;
    const { health, revision, load } = observation;
    const comparing = (obstacle: string): Load => ({
      ...load,
      sync: load.sync && { ...load.sync, state: SyncState.SYNC_STATE_COMPARING, obstacle },
    });
    // A node compares again once it learns that it, or a peer, was away.
    if (health !== "up" || revision < this.#returnRevision) return comparing("");
    for (const peer of this.#unreached.keys()) {
      if (this.isCut({ from: peer, to: id })) return comparing(`${this.#cluster.nameOf(peer)} cannot reach it`);
    }
    return load;
  }

  setHealth(id: NodeId, health: Health, wallMs: number, fault?: string): void {
    if (!this.#cluster.member(id)) return;
    const before = this.#byNode.get(id) ?? noHeartbeatYet;
    const load = health === "down" ? undefined : before.load;
    const wait = health === "up" ? undefined : this.waitOf(id);
    if (health === "up") this.#returnRevision = this.#cluster.nextRevision;
    else this.#unreached.delete(id);
    this.#byNode.set(id, { ...before, health, sinceMs: wallMs, fault, load, wait });
    this.#cluster.publish();
  }

  clearFault(id: NodeId): void {
    const before = this.#byNode.get(id);
    if (before?.fault === undefined) return;
    this.#byNode.set(id, { ...before, fault: undefined });
    this.#cluster.publish();
  }

  /** Publishes no revision, since only operators need to know. */
  setWait(id: NodeId, wait: NodeWait | undefined): void {
    const before = this.#byNode.get(id);
    if (before && before.health !== "up") this.#byNode.set(id, { ...before, wait });
  }

  /** Does not publish a revision: watchers get loads on their own schedule. */
  setBeat(
    id: NodeId,
    beat: Pick<HeartbeatRequest, "load" | "revision" | "synced" | "commits" | "unreached" | "keysRevision">,
  ): void {
    const before = this.#byNode.get(id);
    if (!before) return;
    const { revision, commits } = beat;
    const others = this.#cluster.members.flatMap((one) =>
      one.id === id || one.role === "lost" ? [] : this.#byNode.get(one.id)?.load,
    );
    const load = beat.load ? withOwnPart(beat.load, [beat.load, ...others]) : before.load;
    const synced = new Map(beat.synced.map(({ partition, layout }) => [partition, layout]));
    this.#byNode.set(id, { ...before, load, revision, synced, keysRevision: beat.keysRevision });
    if (beat.unreached) this.#unreached.set(id, beat.unreached);
    else this.#unreached.delete(id);
    this.#cluster.noteCommits(id, commits);
  }

  forget(id: NodeId): void {
    this.#byNode.delete(id);
    this.#unreached.delete(id);
  }
}
