/**
 * Tells which DataNodes are not worth waiting for, so that a request that needs them fails at once. Otherwise the few
 * files without a quorum would tie up their callers for the whole timeout, and with them the requests behind.
 *
 * A node is _gone_ if the SuperNode says now that it has been down for longer than a restart takes, and this client
 * cannot use it either. The SuperNode's word alone is not enough: a node that only it cannot reach still votes.
 */
import {
  type Clock,
  type ErrorCode,
  hasEnough,
  type NodeFailure,
  type NodeGroup,
  nodesText,
  QuorumError,
  whereText,
} from "@quorumfs/core";
import { type Node, NodeState } from "@quorumfs/proto";
import type { ClusterView } from "../cluster/cluster-view.js";
import { timeoutMsDefault } from "../operation/call-options.js";
import type { Target } from "./target.js";

// The restart of a server fits into this, with the 2.5 s before it counts as down.
const restartMs = 10_000;
// If half of the nodes are down, the cluster may be starting, and its machines boot at different speeds.
const clusterStartMs = 60_000;
// A running node accepts a connection well within this time. A machine that is off may not even refuse it.
const connectMs = 500;

/** Gateways do not show the messages of these errors to S3 clients. */
const privateCodes: readonly ErrorCode[] = ["unavailable", "quorum_unavailable", "resource_exhausted", "corrupt"];

export interface OutagesOptions {
  readonly clock: Clock;
  /** See `ConnectOptions`. */
  readonly failFast: boolean;
  /** Whether a SuperNode keeps the view up to date. */
  readonly isViewLive: () => boolean;
  readonly target: (id: number) => Pick<Target, "lane" | "isFailing"> | undefined;
}

interface Outage {
  readonly node: Node;
  /** On the monotonic clock, as is `probedAtMs`. */
  readonly sinceMs: number;
  probedAtMs: number | undefined;
}

/** What the one who asks has seen. */
export interface Waiter {
  readonly timeoutMs: number;
  /** Whether it has asked this node in vain. */
  readonly hasFailed: (node: number) => boolean;
}

export class Outages {
  readonly #options: OutagesOptions;
  #view: ClusterView | undefined;
  #outages: ReadonlyMap<number, Outage> = new Map();

  constructor(options: OutagesOptions) {
    this.#options = options;
  }

  install(view: ClusterView): void {
    const { clock } = this.#options;
    const outageOf = (node: Node): Outage => {
      const known = this.#outages.get(node.id);
      if (known?.node.stateSinceMs === node.stateSinceMs) return { ...known, node };
      // Only an outage that began before this client needs the SuperNode's clock, which may differ from ours.
      const ageMs = this.#view ? 0 : Math.max(0, clock.wallMs() - node.stateSinceMs);
      return { node, sinceMs: clock.nowMs() - ageMs, probedAtMs: undefined };
    };
    const down = [...view.nodes.values()].filter(({ state }) => state === NodeState.NODE_STATE_DOWN);
    this.#outages = new Map(down.map((node) => [node.id, outageOf(node)]));
    this.#view = view;
  }

  /** Begins to connect to a node that would count as gone, so a later call may know more. */
  isGone(id: number, { timeoutMs, hasFailed }: Waiter): boolean {
    const outage = this.#lastingOutage(id, timeoutMs);
    const target = this.#options.target(id);
    if (!outage || !target) return false;
    if (target.isFailing || hasFailed(id)) return true;
    if (target.lane.up) return false;
    const nowMs = this.#options.clock.nowMs();
    outage.probedAtMs ??= nowMs;
    target.lane.open();
    return nowMs - outage.probedAtMs >= connectMs;
  }

  /** The nodes that are gone, or will be unless they accept a connection. A request sent there would only wait. */
  unconnected(timeoutMs: number): readonly number[] {
    const { target } = this.#options;
    return [...this.#outages.keys()].filter((id) => this.#lastingOutage(id, timeoutMs) && !target(id)?.lane.up);
  }

  #lastingOutage(id: number, timeoutMs: number): Outage | undefined {
    const { clock, failFast, isViewLive } = this.#options;
    const outage = this.#outages.get(id);
    // A caller that has raised its timeout wants to outlast an outage.
    if (!outage || !this.#view || !failFast || timeoutMs > timeoutMsDefault || !isViewLive()) return undefined;
    const patienceMs = 2 * this.#outages.size >= this.#view.nodes.size ? clusterStartMs : restartMs;
    return clock.nowMs() - outage.sinceMs >= patienceMs ? outage : undefined;
  }

  /**
   * The error for a request that needs a quorum in each of these groups, if gone nodes rule that out.
   *
   * @param title such as `get files/x`
   */
  quorumError(title: string, groups: readonly NodeGroup[], waiter: Waiter): QuorumError | undefined {
    if (this.#outages.size === 0) return undefined;
    const gone = [...this.#outages.keys()].filter((id) => this.isGone(id, waiter));
    const isLeft = (node: number): boolean => !gone.includes(node);
    const lacking = groups.filter((group) => !hasEnough(group, isLeft));
    const [first] = lacking;
    if (!first) return undefined;
    const nodes = gone.filter((id) => lacking.some((group) => group.nodes.includes(id)));
    const { text, details } = this.describe(nodes);
    return new QuorumError({
      code: "quorum_unavailable",
      message: `${title} has no quorum: ${text}`,
      details: { ...details, needed: first.needed, got: first.nodes.filter(isLeft).length },
    });
  }

  /** Names nodes that are gone, for an error. */
  describe(ids: readonly number[]) {
    const gone = [...this.#outages.values()].map(({ node }) => node).filter(({ id }) => ids.includes(id));
    const names = gone.map(({ id, address }) => `${id} at ${address}`).join(", ");
    const nodes: NodeFailure[] = gone.map(({ id, fault }) => ({ node: id, reason: fault ?? "it is down" }));
    const subject = gone.length === 1 ? `DataNode ${names} is` : `DataNodes ${names} are`;
    return { text: `${subject} down; see quorumfs doctor`, details: { nodes, nodesAreDown: true } as const };
  }

  /** An error lists the nodes that have failed by number. This adds their machines to its message. */
  withMachines(error: QuorumError): QuorumError {
    const { code, details, cause } = error;
    if (!details.nodes || details.nodesAreDown || !privateCodes.includes(code)) return error;
    const nodes = details.nodes.flatMap(({ node }) => this.#view?.nodes.get(node) ?? []);
    if (whereText(nodes) === "") return error;
    return new QuorumError({ code, message: `${error.message}; this concerns ${nodesText(nodes)}`, details, cause });
  }

  /** The error for an operation that has just failed for lack of `needed` answers, if gone nodes are why. */
  operationError(
    title: string,
    request: { readonly bucket: string; readonly path?: string; readonly needed: number },
    waiter: Waiter,
  ): QuorumError | undefined {
    if (this.#outages.size === 0 || !this.#view) return undefined;
    return this.quorumError(title, this.#view.holdingGroups(request), waiter);
  }
}
