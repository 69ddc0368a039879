import { BackOff, blockBytes, type Channel, type ExpectedServer, type Network } from "@quorumfs/core";
import { Latency } from "./latency.js";

// After a failure a node is avoided, since it may be restarting.
const avoidance = { firstMs: 200, longestMs: 10_000 };

// The speed (1 MiB/s) above which a link gets large fragments. At that speed a large fragment takes at most a second,
// so progress is still reported in time.
const fastBytesPerMs = 1049;

export interface BulkPeerOptions {
  readonly id: number;
  readonly address: string;
  readonly identity: ReadonlyMap<string, string>;
  readonly server?: ExpectedServer | undefined;
  readonly network: Pick<Network, "connect">;
}

/** A separate connection to one DataNode for chunks, so that bulk data does not delay votes. Opened on first use. */
export class BulkPeer {
  readonly id: number;
  readonly address: string;
  readonly #options: BulkPeerOptions;
  #channel: Channel | undefined;
  readonly #backOff = new BackOff(avoidance);
  #backoffUntilMs = -Infinity;
  /** Bytes requested from the node and not yet received. */
  pendingReadBytes = 0;
  /** Time to the first byte of a chunk. */
  readonly firstByteLatency = new Latency();
  /** Chunks still being sent to this node that are already durable on a quorum. */
  stragglerCount = 0;
  /** Whether the latest transfer was fast enough for large fragments. */
  isFast = false;
  /** Until this time, chunks that have a shard on this node are written as copies. */
  noShardsUntilMs = -Infinity;

  constructor(options: BulkPeerOptions) {
    this.#options = options;
    this.id = options.id;
    this.address = options.address;
  }

  get channel(): Channel {
    const { network, address, identity, server } = this.#options;
    this.#channel ??= network.connect({ address, purpose: "bulk", identity, server });
    return this.#channel;
  }

  /** Whether the node is known to be reached over a socket of this machine. */
  get isLocal(): boolean {
    return this.#channel?.isLocal ?? false;
  }

  /** The remaining back-off time; 0 if there is none. */
  backoffRemainingMs(nowMs: number): number {
    return Math.max(0, this.#backoffUntilMs - nowMs);
  }

  /** Records a connection failure, timeout or refusal. Failures during the back-off count as one. */
  recordFailure(nowMs: number, retryAfterMs = 0): void {
    this.isFast = false;
    if (this.backoffRemainingMs(nowMs) > 0) return;
    this.#backoffUntilMs = nowMs + Math.max(this.#backOff.nextMs(), retryAfterMs);
  }

  recordSuccess(): void {
    this.#backOff.reset();
    this.#backoffUntilMs = -Infinity;
  }

  /** Records a completed transfer to or from the node. */
  recordTransfer(bytes: number, elapsedMs: number): void {
    // A small transfer says nothing about the link's speed.
    if (bytes >= blockBytes) this.isFast = bytes >= elapsedMs * fastBytesPerMs;
  }

  /** Idempotent. */
  close(): void {
    this.#channel?.close();
  }
}
