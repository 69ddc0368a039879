import type { Login, QuorumFs } from "@quorumfs/client";
import { type Channel, type Clock, pause, QuorumError, silentLog } from "@quorumfs/core";
import { ClusterServiceService } from "@quorumfs/proto";
import { grpcNetwork } from "@quorumfs/rpc";
import { knownAuthority, proveAccess } from "@quorumfs/security";
import { ControlLedger } from "../../control-ledger.js";

const reconnectMs = 100;
/** The number of buckets to keep, enough that each outlives several leaders. */
const bucketsKept = 50;

export interface ControlReport {
  /** For each leader fault, the time until the next bucket was created; in ascending order. */
  readonly takeoversMs: readonly number[];
  /** The number of acknowledged bucket creations and deletions. */
  readonly acknowledged: number;
  /** Failures by operation and error code. Deletions are refused while any DataNode is not up. */
  readonly failed: Readonly<Record<string, number>>;
  /** The number of distinct layouts that were published. */
  readonly layouts: number;
}

export interface ControlLoadOptions {
  readonly admin: QuorumFs;
  readonly endpoints: readonly string[];
  /** False if the cluster has no TLS. */
  readonly login: Login | false;
  /** The pause between two creations of buckets, and between two deletions. */
  readonly changeEveryMs: number;
  readonly clock: Clock;
}

/**
 * The load for a cluster with several SuperNodes: creates and deletes buckets, and watches what each SuperNode
 * publishes.
 */
export class ControlLoad {
  readonly ledger = new ControlLedger();
  /** Whether a leader fault is active. Allowing only one at a time preserves a majority. */
  isLeaderFaulty = false;
  readonly #options: ControlLoadOptions;
  readonly #stop = new AbortController();
  readonly #takeoversMs: number[] = [];
  readonly #failureCounts: Record<string, number> = {};
  readonly #loops: readonly Promise<void>[];

  constructor(options: ControlLoadOptions) {
    const { admin, endpoints } = options;
    const { ledger } = this;
    this.#options = options;
    this.#loops = [
      this.#repeat("create", async () => ledger.buckets.length < 2 * bucketsKept && this.#create()),
      this.#repeat("delete", async () => ledger.buckets.length > bucketsKept && ledger.deleteOldest(admin)),
      ...endpoints.map((address) => this.#watch(address)),
    ];
  }

  get report(): ControlReport {
    const { acknowledged, layouts } = this.ledger;
    return {
      takeoversMs: this.#takeoversMs.toSorted((a, b) => a - b),
      acknowledged,
      failed: this.#failureCounts,
      layouts,
    };
  }

  /** Injects a leader fault, and resolves when the next leader has made a change. */
  async timeTakeover(inject: () => unknown): Promise<void> {
    const { clock } = this.#options;
    const startedAtMs = clock.nowMs();
    await inject();
    await this.#create().finally(() => this.#takeoversMs.push(clock.nowMs() - startedAtMs));
  }

  /** Idempotent. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#loops);
  }

  #create(): Promise<string> {
    return this.ledger.create((name) => this.#options.admin.buckets.create(name));
  }

  async #repeat(name: string, operation: () => Promise<unknown>): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      await operation().catch((thrown: unknown) => {
        const failure = `${name}: ${QuorumError.from(thrown).code}`;
        this.#failureCounts[failure] = (this.#failureCounts[failure] ?? 0) + 1;
      });
      await pause(this.#options.clock, this.#options.changeEveryMs, signal);
    }
  }

  /** Watches each SuperNode separately, so that updates from a deposed leader are seen too. */
  async #watch(address: string): Promise<void> {
    const { signal } = this.#stop;
    const channel = this.#connect(address);
    while (!signal.aborted) {
      try {
        for await (const { update } of channel.serverStream(
          ClusterServiceService.watchLayout,
          { revision: 0 },
          { signal },
        )) {
          if (update?.$case === "cluster") this.ledger.observe(update.value);
        }
      } catch {
        // The SuperNode is down, or is not the leader.
      }
      await pause(this.#options.clock, reconnectMs, signal);
    }
    channel.close();
  }

  #connect(address: string): Channel {
    const { login, clock } = this.#options;
    const connection = { address, purpose: "control", identity: new Map<string, string>() } as const;
    if (!login) return grpcNetwork({ log: silentLog }).connect(connection);
    const { authority, clusterId, key } = login;
    return grpcNetwork({ log: silentLog, tls: knownAuthority(authority) }).connect({
      ...connection,
      server: { role: "supernode", clusterId },
      credentials: key && (() => proveAccess(key, "supernode", clock.wallMs())),
    });
  }
}
