/**
 * Brings changes of keys to the DataNodes and gateways that reach no SuperNode, by the ways that revocations take
 * (PROTOCOL.md, "Changes of keys").
 */
import {
  CancelSource,
  type Channel,
  type Clock,
  type KeyRights,
  mayInCluster,
  type NodeId,
  notAllowed,
  pause,
  type Route,
  unaryRoute,
} from "@quorumfs/core";
import { AccessServiceService, type ExchangeKeyRightsRequest } from "@quorumfs/proto";
import type { CachedAccessKeys } from "@quorumfs/service/access";
import type { Peers } from "../peers.js";
import type { SuperNode } from "../super-node.js";

/** By then, the peers that reach a SuperNode have the change, and cost one small call. */
const offerAfterMs = 2000;
/** Includes the peer's search for a SuperNode. */
const exchangeTimeoutMs = 5000;

export interface RightsExchangeOptions {
  /** Undefined without TLS. */
  readonly keys: () => Pick<CachedAccessKeys, "rights" | "rightsRevision" | "adopt"> | undefined;
  readonly peers: Pick<Peers, "all" | "find">;
  readonly superNode: Pick<SuperNode, "isInReach">;
  readonly clock: Clock;
}

export class RightsExchange {
  readonly #options: RightsExchangeOptions;
  readonly #closed = new CancelSource();
  /** The peers that are not known to have this node's revision. */
  readonly #owed = new Set<NodeId>();
  /** A node without TLS checks no keys, and only holds what it was offered for the gateways. */
  #held: KeyRights | undefined;

  constructor(options: RightsExchangeOptions) {
    this.#options = options;
  }

  /** Undefined if this node neither checks keys nor holds any rights. */
  get revision(): number | undefined {
    return this.#options.keys()?.rightsRevision ?? this.#held?.revision;
  }

  get route(): Route {
    return unaryRoute(AccessServiceService.exchangeKeyRights, async ({ offered, isWanted }, { principal }) => {
      const isServer = principal?.kind === "datanode" || (principal?.kind === "gateway" && !offered);
      if (!isServer && !mayInCluster(principal, "operate")) throw notAllowed(principal, "to pass on access keys");
      if (offered && (await this.#needs(offered.revision))) await this.#take(offered);
      return { revision: this.revision ?? 0, rights: isWanted ? this.#rights : undefined };
    });
  }

  /** Call after each change of the keys. Offers it to each peer until that has it. */
  spread(): void {
    for (const { id } of this.#options.peers.all()) if (!this.#owed.has(id)) void this.#keepOffering(id);
  }

  /** Call when a peer has reported its revision. @throws QuorumError */
  async catchUp(channel: Channel, revision: number): Promise<void> {
    if (!(await this.#needs(revision))) return;
    const { rights } = await this.#exchange(channel, { isWanted: true });
    if (rights) await this.#take(rights);
  }

  close(): void {
    this.#closed.abort(undefined);
  }

  get #rights(): KeyRights | undefined {
    return this.#options.keys()?.rights ?? this.#held;
  }

  /** A SuperNode's word counts for more than a peer's, whose revision may be that of a store which was restored since. */
  async #needs(revision: number): Promise<boolean> {
    const { keys, superNode } = this.#options;
    return revision > (this.revision ?? 0) && (!keys() || !(await superNode.isInReach()));
  }

  async #take(rights: KeyRights): Promise<void> {
    const keys = this.#options.keys();
    if (keys) return keys.adopt(rights);
    if (rights.revision > (this.revision ?? 0)) this.#held = rights;
    this.spread();
  }

  async #keepOffering(node: NodeId): Promise<void> {
    const { peers, clock } = this.#options;
    this.#owed.add(node);
    for (let theirs = 0; theirs < (this.revision ?? 0);) {
      const due = this.revision ?? 0;
      await pause(clock, offerAfterMs, this.#closed);
      const channel = peers.find(node)?.bulk;
      if (!channel || this.#closed.aborted) break;
      try {
        theirs = (await this.#exchange(channel, {})).revision;
        if (theirs < due) theirs = (await this.#exchange(channel, { offered: this.#rights })).revision;
      } catch {
        // The offer is repeated.
      }
    }
    this.#owed.delete(node);
  }

  #exchange(channel: Channel, { offered, isWanted = false }: Partial<ExchangeKeyRightsRequest>) {
    const options = { timeoutMs: exchangeTimeoutMs, signal: this.#closed };
    return channel.unary(AccessServiceService.exchangeKeyRights, { offered, isWanted }, options);
  }
}
