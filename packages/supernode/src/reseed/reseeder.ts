/** Rebuilds the store of a running leader, and with it those of its followers: `quorumfs supernode reseed`. */
import {
  isSingleMachine,
  parseEndpoint,
  pause,
  QuorumError,
  refused,
  type Route,
  type Semaphore,
  unaryRoute,
} from "@quorumfs/core";
import { NodeRole, type ReseedResponse, SuperNodeServiceService } from "@quorumfs/proto";
import type { ClusterState } from "../cluster/cluster-state.js";
import { fetchMemories, type NodeMemory } from "./memory.js";
import { knowsAll } from "./merge.js";
import { planSeed, type ReseedOptions, storeSeed } from "./reseed.js";

interface ReseederOptions extends Omit<ReseedOptions, "addresses" | "generation" | "lost"> {
  readonly state: ClusterState;
  /** The lock that serializes all changes to the cluster. */
  readonly changes: Semaphore;
  readonly onReseeded: (warnings: readonly string[]) => Promise<void>;
  readonly stopping: AbortSignal;
}

/** The DataNodes of one machine start within moments of each other. */
const retryMs = 1000;

export class Reseeder {
  readonly route: Route;
  readonly #options: ReseederOptions;
  #result: ReseedResponse | undefined;
  #isMending = false;

  constructor(options: ReseederOptions) {
    this.#options = options;
    this.route = unaryRoute(SuperNodeServiceService.reseed, async (request) =>
      this.#reseed(await findMemories(request.addresses.map(parseEndpoint), options), request.lostNodes),
    );
  }

  /**
   * Brings the outdated store of a single machine up to date without an operator (PROTOCOL.md, "A single machine"). A
   * copy of a running machine has one if its SuperNode was copied before its DataNodes. Never rejects.
   */
  async mendIfSingleMachine(): Promise<void> {
    const { state, stopping, clock, log } = this.#options;
    if (this.#isMending) return;
    this.#isMending = true;
    let loggedReason = "";
    while (!stopping.aborted && !this.#result && state.isOutdated && isSingleMachine(state.cluster)) {
      try {
        const memories = await findMemories([], this.#options);
        // The cluster may have grown since the copy.
        if (stopping.aborted || !memories.every(({ cluster }) => isSingleMachine(cluster))) break;
        await this.#reseed(memories, []);
      } catch (thrown) {
        const { message: reason } = QuorumError.from(thrown);
        if (reason !== loggedReason) log.warn("reseed.waiting", { reason });
        loggedReason = reason;
      }
      await pause(clock, retryMs, stopping);
    }
  }

  async #reseed(memories: readonly NodeMemory[], lost: readonly number[]): Promise<ReseedResponse> {
    const { changes, onReseeded } = this.#options;
    // After a rebuild, `state` no longer describes the store, so concurrent calls share the first result.
    const warnings = await changes.run(async () => {
      if (this.#result) return undefined;
      this.#result = await rebuild(memories, lost, this.#options);
      return this.#result?.warnings;
    });
    if (warnings) await onReseeded(warnings);
    return this.#result ?? { rebuilt: false, warnings: [] };
  }
}

/** Asks the named DataNodes, which must answer, the members, and all others that any of them knows. */
async function findMemories(named: readonly string[], options: ReseederOptions): Promise<readonly NodeMemory[]> {
  const { state, network } = options;
  const memories = [...(await fetchMemories(network, named, options))];
  const asked = new Set(named);
  const views = () => [state.cluster, ...memories.map(({ cluster }) => cluster)];
  for (;;) {
    const nodes = views().flatMap((view) => view.nodes);
    const known = new Set([...nodes.map(({ address }) => address), ...state.refusedAddresses.values()]);
    const addresses = [...known].filter((address) => !asked.has(address));
    if (addresses.length === 0) break;
    for (const address of addresses) asked.add(address);
    const answers = await Promise.all(
      addresses.map((address) => fetchMemories(network, [address], options).catch(() => [])),
    );
    memories.push(...answers.flat().filter(({ cluster }) => cluster.clusterId === state.clusterId));
  }
  // A node that this store has given up may know a history that a recovery has replaced.
  const { nodes, formerNodes } = state.cluster;
  const gone = [...formerNodes, ...nodes.filter(({ role }) => role === NodeRole.NODE_ROLE_LOST).map(({ id }) => id)];
  return memories.filter(({ node }) => !gone.includes(node));
}

/** @returns undefined if the store is up to date */
async function rebuild(
  memories: readonly NodeMemory[],
  lost: readonly number[],
  options: ReseederOptions,
): Promise<ReseedResponse | undefined> {
  const { state } = options;
  const addresses = memories.map(({ address }) => address);
  if (memories.length === 0)
    throw refused("no DataNode answers; start them, or give their addresses with --reseed-from");
  const generation = Math.max(...memories.map(({ cluster }) => cluster.superNodes?.generation ?? 0));
  if (generation > (state.cluster.superNodes?.generation ?? 0)) {
    throw refused(
      "the DataNodes follow a later group of SuperNodes; join that group with an empty data directory or, if it is " +
        `lost, start one SuperNode with --reseed-from ${addresses.join(",")} --generation ${generation + 1}`,
    );
  }
  const silent = state.members
    .filter(({ id, role }) => role !== "lost" && !lost.includes(id) && memories.every(({ node }) => node !== id))
    .map(({ id }) => id);
  if (state.isOutdated && silent.length > 0 && knowsAll(state.storedView, memories)) {
    throw refused(
      `only ${state.nameOf(...silent)} can know what the store lacks; start them, or give them up with --reseed-lost`,
    );
  }
  const seed = planSeed(memories, { ...options, lost, isNewGroup: false });
  if (!seed && lost.length > 0) throw refused("the store is up to date; use quorumfs node remove --lost instead");
  if (!seed) return undefined;
  // This keeps the running services from writing over the seed.
  await state.markOutdated();
  const warnings = await storeSeed(seed, memories, options);
  const advice = "the access keys are those of the old copy; check quorumfs key list, and repeat later changes";
  return { rebuilt: true, warnings: [...warnings, advice] };
}
