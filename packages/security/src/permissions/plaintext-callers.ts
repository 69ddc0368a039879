import type { CallContext, Clock } from "@quorumfs/core";
import type { PlaintextCaller } from "@quorumfs/proto";
import { LRUCache } from "lru-cache";

/** A longer list is rarely useful. The least recently seen caller is evicted first. */
const callersMax = 100;

/** The callers that still use plaintext, and must be moved to TLS before the cluster can require it. */
export class PlaintextCallers {
  readonly #clock: Clock;
  /** Keyed by address and node. */
  readonly #callers = new LRUCache<string, PlaintextCaller>({ max: callersMax });

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  record({ peer, identity }: CallContext, path: string): void {
    const address = peer.slice(0, Math.max(0, peer.lastIndexOf(":")));
    // 0 stands for a client, which claims no node id.
    const node = Number(/^\d{1,9}$/.exec(identity.get("quorumfs-node") ?? "")?.[0] ?? 0);
    const method = path.replace(/^\/quorumfs\.v1\./, "");
    this.#callers.set(`${address} ${node}`, { address, node, lastAtMs: this.#clock.wallMs(), method });
  }

  /** The callers, most recently seen first. */
  get all(): PlaintextCaller[] {
    return [...this.#callers.values()];
  }
}
