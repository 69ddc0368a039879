/**
 * Plans the table of a scheme: for each partition, the node that holds each shard. A slot is one shard number of one
 * partition. `plan.ts` cannot be reused, because it reorders nodes, and a node that changes its slot has to fetch a
 * different shard.
 *
 * Nodes keep their slots as far as the bounds of `shard-spread.ts` allow. The empty slots go to the nodes that are
 * furthest below their shares, and then single slots move until each node is within one slot of its share. The same
 * input gives the same table.
 */
import { assert } from "../assert.js";
import type { ShardTable } from "../coding/bucket-store.js";
import { type Scheme, widthOf } from "../coding/scheme.js";
import { type Computation, computeAtOnce } from "../flow/computation.js";
import type { NodeId } from "../ids.js";
import { balanceCounts } from "./exchange.js";
import { mix32 } from "./hash.js";
import type { PlanOptions } from "./plan.js";
import { type Domain, shardShares, shardSpread } from "./shard-spread.js";

export interface ShardPlanOptions extends Omit<PlanOptions, "current"> {
  readonly scheme: Scheme;
  readonly partitions: number;
  /** The nodes of the scheme's current table, if it has one. */
  readonly current?: readonly number[] | undefined;
}

type PlannedTable = ShardTable<NodeId> & { readonly scheme: Scheme };

export function planShardTable(options: ShardPlanOptions): PlannedTable {
  return computeAtOnce(planningShardTable(options));
}

/** {@link planShardTable}, for a caller that must stay responsive. */
export function* planningShardTable(options: ShardPlanOptions): Computation<PlannedTable> {
  const { nodes, scheme, replicas, rebalance = true } = options;
  assert(nodes.length > 0, "a shard table needs a node");
  const { root, crowded } = shardSpread(nodes, scheme, replicas);
  const draft = new Draft(root, options);
  yield* draft.fill();
  if (rebalance) yield* draft.balance();
  return { scheme, nodes: draft.nodes(), crowded };
}

/** A failure domain, and how many shards of each partition it holds. */
interface DomainCount {
  readonly min: number;
  readonly max: number;
  /**
   * For each partition, the shards placed in this domain, plus those reserved so that its subdomains can reach their
   * `min`.
   */
  readonly claimed: Uint8Array;
}

interface Holder {
  readonly id: NodeId;
  /** The failure domains that contain the node, from the node itself up to the cluster. */
  readonly path: readonly DomainCount[];
  /** The node's share, as a number of slots. It may be fractional. */
  readonly ideal: number;
  /** False if the node gets a new slot only when no other node can take it, for example because it is down. */
  readonly mayGain: boolean;
  readonly slots: Set<number>;
}

/** The table under construction. A slot is an index into it. */
class Draft {
  readonly #width: number;
  readonly #holders: readonly Holder[];
  readonly #slots: (Holder | undefined)[];
  readonly #currentTable: readonly number[];

  constructor(root: Domain, { scheme, partitions, current = [], noMore, replacements }: ShardPlanOptions) {
    const shares = shardShares(root);
    const holdersIn = ({ min, max, node, children }: Domain, above: readonly DomainCount[]): Holder[] => {
      const path = [{ min, max, claimed: new Uint8Array(partitions) }, ...above];
      path[0]?.claimed.fill(children.reduce((sum, child) => sum + child.min, 0));
      if (!node) return children.flatMap((child) => holdersIn(child, path));
      const { id } = node;
      return [{ id, path, ideal: (shares.get(id) ?? 0) * partitions, mayGain: !noMore?.has(id), slots: new Set() }];
    };
    this.#width = widthOf(scheme);
    this.#holders = holdersIn(root, []);
    this.#slots = Array.from({ length: partitions * this.#width }, () => undefined);
    this.#currentTable = current;
    const byId = new Map<number, Holder>(this.#holders.map((holder) => [holder.id, holder]));
    const successors = new Map<number, number>(replacements);
    // The nodes that stay go first, so that a successor never displaces one of them.
    for (const [slot, id] of current.entries()) this.#keep(slot, byId.get(id));
    // No node has the id 0, so this skips the slots of nodes without a successor.
    for (const [slot, id] of current.entries()) this.#keep(slot, byId.get(successors.get(id) ?? 0));
  }

  nodes(): NodeId[] {
    return this.#slots.map((holder) => {
      assert(holder !== undefined, "a slot was left empty");
      return holder.id;
    });
  }

  *fill(): Computation<void> {
    const width = this.#width;
    for (let index = 0; index < this.#slots.length; index += 1) {
      const partition = this.#partitionOf(index);
      // Rotate the starting slot by partition. Otherwise the largest nodes would get all data shards, and serve all
      // reads.
      const slot = partition * width + ((index + partition) % width);
      if (!this.#slots[slot]) this.#place(slot, this.#furthestBelowShare(partition));
      if (index % width === 0) yield;
    }
  }

  balance(): Computation<void> {
    const holders = this.#holders;
    const counts = holders.map(({ slots }) => slots.size);
    const holderAt = (index: number): Holder => {
      const holder = holders[index];
      assert(holder !== undefined, "a slot was given to an unknown node");
      return holder;
    };
    return balanceCounts({
      counts,
      ideals: holders.map(({ ideal }) => ideal),
      low: holders.map(({ ideal, mayGain }) => (mayGain ? Math.floor(ideal + tolerance) : 0)),
      high: holders.map(({ ideal }) => Math.ceil(ideal - tolerance)),
      find: (from, to, slotsInChain) => this.#bestToMove(holderAt(from), holderAt(to), slotsInChain),
      // `balanceCounts` calls whatever it moves a partition. Here it moves slots.
      give: ({ partition: slot, from, to }) => {
        this.#clear(slot, holderAt(from));
        this.#place(slot, holderAt(to));
        for (const index of [from, to]) counts[index] = holderAt(index).slots.size;
      },
    });
  }

  #keep(slot: number, holder: Holder | undefined): void {
    if (holder && !this.#slots[slot] && fits(holder, this.#partitionOf(slot))) this.#place(slot, holder);
  }

  /** A node that should get no new slots is still better than a missing shard. */
  #furthestBelowShare(partition: number): Holder {
    let best: Holder | undefined;
    let bestScore = -Infinity;
    for (const holder of this.#holders) {
      if (!fits(holder, partition)) continue;
      const { ideal, slots, mayGain } = holder;
      const score =
        Math.ceil(ideal - slots.size) + tieBreaker(partition, holder) - (mayGain ? 0 : 2 * this.#slots.length);
      if (score > bestScore) [best, bestScore] = [holder, score];
    }
    assert(best !== undefined, "the bounds leave no node for a slot");
    return best;
  }

  /**
   * Prefers a slot that the plan already moves, which costs nothing extra. Moving one back saves a move.
   *
   * @param slotsInChain the slots that earlier steps in this chain of moves take. Their partitions are skipped,
   *   because the bounds are checked for only one move at a time.
   */
  #bestToMove(from: Holder, to: Holder, slotsInChain: ReadonlySet<number>): number | undefined {
    if (!to.mayGain) return undefined;
    const movingPartitions = new Set([...slotsInChain].map((slot) => this.#partitionOf(slot)));
    let best: number | undefined;
    let bestRank = -1;
    for (const slot of from.slots) {
      const partition = this.#partitionOf(slot);
      const currentHolder = this.#currentTable[slot];
      const rank = (currentHolder === from.id ? 0 : 1) + (currentHolder === to.id ? 1 : 0) + tieBreaker(slot, to);
      if (rank <= bestRank || movingPartitions.has(partition)) continue;
      claim(from, partition, -1);
      if (fits(to, partition)) [best, bestRank] = [slot, rank];
      claim(from, partition, 1);
    }
    return best;
  }

  #place(slot: number, holder: Holder): void {
    this.#slots[slot] = holder;
    holder.slots.add(slot);
    claim(holder, this.#partitionOf(slot), 1);
  }

  #clear(slot: number, holder: Holder): void {
    holder.slots.delete(slot);
    claim(holder, this.#partitionOf(slot), -1);
  }

  #partitionOf(slot: number): number {
    return Math.floor(slot / this.#width);
  }
}

/** Whether the node can take one more shard, such that the partition can still be completed within all bounds. */
function fits({ path }: Holder, partition: number): boolean {
  for (const { min, max, claimed } of path) {
    const count = claimed[partition] ?? 0;
    if (count < min) return true;
    if (count >= max) return false;
  }
  return true;
}

/**
 * Adds or removes a shard in the node's domains. Stops at a domain below its `min`, because the enclosing domains
 * already count that shard as reserved.
 */
function claim({ path }: Holder, partition: number, change: 1 | -1): void {
  for (const { min, claimed } of path) {
    const count = claimed[partition] ?? 0;
    claimed[partition] = count + change;
    if (Math.min(count, count + change) < min) return;
  }
}

/** A pseudo-random number in [0, 1), which is the same for the same arguments in every plan. */
function tieBreaker(place: number, { id }: Holder): number {
  return mix32(mix32(place + 1) ^ id) / 2 ** 32;
}

/** Shares are found by bisection, so a whole number may come out slightly off. */
const tolerance = 1e-6;
