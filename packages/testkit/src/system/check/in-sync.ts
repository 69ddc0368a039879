import type { NodeInfo, QuorumFs } from "@quorumfs/client";
import { QuorumError } from "@quorumfs/core";
import type { World } from "../world/world.js";

/**
 * Waits until the cluster has healed: all nodes are up and in sync, no partition is moving, and every file has all its
 * copies.
 * @throws Error on timeout, describing what is missing
 */
export async function untilInSync(options: {
  readonly world: World;
  readonly admin: QuorumFs;
  readonly withinMs: number;
  /** The latest node id of each machine, so that a restarting node is not taken for lost. */
  readonly idsInUse: () => readonly number[];
  /** Runs before each look, and returns what else is still wrong. */
  readonly mend?: () => Promise<string | undefined>;
}): Promise<void> {
  const { world, admin, withinMs, idsInUse } = options;
  const endMs = world.nowMs + withinMs;
  for (;;) {
    const problem = (await options.mend?.()) ?? (await findClusterProblem(admin));
    if (problem === undefined) return;
    await removeLostNodes(admin, idsInUse());
    if (world.nowMs > endMs) throw new Error(`${withinMs} ms after all faults were healed: ${problem}`);
    await world.sleep(1_000);
  }
}

/** Lets a rise of N go on that an operator has stopped, in the way that the manual gives. */
export async function resumeStoppedResize(admin: QuorumFs): Promise<undefined> {
  try {
    const { change, shares } = await admin.layout.show();
    const missingReplicas = shares.reduce((sum, share) => sum + share.idealPartitions - share.partitions, 0);
    if (!change && Math.round(missingReplicas) > 0) await admin.layout.apply([]);
  } catch (thrown) {
    // The SuperNode is not back yet. The next poll tries again.
    if (QuorumError.from(thrown).code === "internal") throw thrown;
  }
}

/** Removes node ids that will never return because their machines have new ids, as an operator would. */
async function removeLostNodes(admin: QuorumFs, idsInUse: readonly number[]): Promise<void> {
  try {
    for (const { id, state } of await admin.nodes()) {
      if (state === "down" && !idsInUse.includes(id)) await admin.layout.remove(id, { lost: true });
    }
  } catch (thrown) {
    // The removal came too early, or the SuperNode is down. The next poll tries again.
    if (QuorumError.from(thrown).code === "internal") throw thrown;
  }
}

async function findClusterProblem(admin: QuorumFs): Promise<string | undefined> {
  try {
    const nodes = await admin.nodes();
    for (const node of nodes) {
      const problem = findNodeProblem(node);
      if (problem !== undefined) return problem;
    }
    const { change } = await admin.layout.show();
    if (change && change.endedAt === undefined) {
      return `${change.reason}: ${change.movesDone} of ${change.movesTotal} partitions have moved; ${change.obstacles.join("; ")}`;
    }
    const state = admin.state();
    for await (const file of state) {
      if (file.behind.length > 0) return `nodes ${file.behind.join()} have an old version of ${file.name}`;
    }
    if (!state.summary) return "the state query ended early";
    const { unreachable, underReplicated } = state.summary;
    if (unreachable.length > 0) return `nodes ${unreachable.join()} did not answer the state query`;
    if (underReplicated > 0) return `${underReplicated} files lack copies`;
    return undefined;
  } catch (thrown) {
    const error = QuorumError.from(thrown);
    if (error.code === "internal") throw error;
    return `the SuperNode did not answer: ${error.code}: ${error.message}`;
  }
}

function findNodeProblem({ id, state, load }: NodeInfo): string | undefined {
  if (state !== "up") return `node ${id} is ${state}`;
  const sync = load?.sync;
  if (!sync) return `node ${id} has not reported its sync state`;
  if (sync.state !== "in_sync") return `node ${id} is ${sync.state}: ${sync.obstacle ?? "no obstacle"}`;
  if (sync.joiningPartitions > 0)
    return `node ${id} is taking over ${sync.joiningPartitions} partitions: ${sync.obstacle}`;
  if (sync.leavingPartitions > 0)
    return `node ${id} is handing over ${sync.leavingPartitions} partitions: ${sync.obstacle}`;
  if (sync.behindRecords + sync.behindChunks > 0)
    return `node ${id} lacks ${sync.behindRecords} records, ${sync.behindChunks} chunks`;
  const { coding } = load;
  if (coding && (coding.scanning || coding.degraded.length + coding.convertingBytes + coding.leavingBytes > 0))
    return `node ${id} is coding: ${JSON.stringify(coding)}`;
  return undefined;
}
