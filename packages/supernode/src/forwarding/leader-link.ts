/**
 * A follower's own connection to its leader, for one term. Heartbeats show only that the leader can call the follower,
 * so the follower checks the other direction, on the connection that also carries the calls that it forwards.
 */
import {
  afterListening,
  type CancelSignal,
  CancelSource,
  type Channel,
  type Clock,
  type Duplex,
  type Log,
  type Network,
  Notifier,
  QuorumError,
} from "@quorumfs/core";
import { ControlServiceService, type RelayedCall, type RelayRequest, type RelayResponse } from "@quorumfs/proto";
import { peerConnection } from "../group/peers.js";

/** A takeover needs the CPU more than the first check does. */
const firstCheckMs = 500;
const checkEveryMs = 2000;
const recheckMs = 250;
const acceptTimeoutMs = 1500;
/** One or two may be due to a lost connection. */
const failedChecksMax = 3;
/** A server allows 256 streams on one connection. */
const callsPerChannelMax = 200;
/** Together about as many calls as the leader would accept connections. */
const channelsMax = 20;

export interface LeaderLinkOptions {
  readonly address: string;
  readonly term: number;
  readonly network: Network;
  readonly hasTls: boolean;
  readonly clock: Clock;
  readonly log: Log;
}

/** A call that the leader is ready for. Its responses must be read to the end, or its signal aborted. */
export interface AcceptedCall {
  readonly stream: Pick<Duplex<RelayRequest, RelayResponse>, "write" | "end" | "onDrain">;
  readonly responses: AsyncIterable<Uint8Array>;
}

export class LeaderLink {
  readonly address: string;
  readonly term: number;
  readonly #options: LeaderLinkOptions;
  readonly #channels: { readonly channel: Channel; calls: number }[] = [];
  #checkAtMs: number;
  #failedChecks = 0;
  #canForward = false;

  constructor(options: LeaderLinkOptions) {
    this.#options = options;
    this.address = options.address;
    this.term = options.term;
    this.#checkAtMs = options.clock.nowMs() + firstCheckMs;
  }

  /** Whether the leader has accepted the last check. */
  get canForward(): boolean {
    return this.#canForward;
  }

  /** Whether the leader keeps sending heartbeats, but cannot be called. */
  get isBroken(): boolean {
    return this.#failedChecks >= failedChecksMax;
  }

  /** Call for each heartbeat. The checks need no timer that way, and end when the leader falls silent. */
  checkIfDue(): void {
    if (this.#options.clock.nowMs() >= this.#checkAtMs) void this.#check();
  }

  /** @throws QuorumError if the leader has not accepted the call, which then has had no effect */
  async open(call: RelayedCall | undefined, signal: CancelSignal): Promise<AcceptedCall> {
    const slot = this.#freeChannel();
    const stream = slot.channel.duplex(ControlServiceService.relay, { signal });
    slot.calls += 1;
    const responses = responsesOf(stream, () => (slot.calls -= 1));
    stream.write({ call, message: new Uint8Array(0) });
    await new Promise((resolve, reject) => {
      const cancelTimeout = afterListening(this.#options.clock, acceptTimeoutMs, () => {
        const message = `${this.address} has not answered within ${acceptTimeoutMs} ms`;
        reject(new QuorumError({ code: "unavailable", message, details: { mayHaveRun: false } }));
        stream.cancel();
      });
      responses.next().finally(cancelTimeout).then(resolve, reject);
    });
    return { stream, responses };
  }

  /** Ends the forwarded calls. */
  close(): void {
    for (const { channel } of this.#channels) channel.close();
  }

  async #check(): Promise<void> {
    const { address, clock, log } = this.#options;
    this.#checkAtMs = Infinity;
    const error = await this.open(undefined, new CancelSource()).then(
      ({ stream }) => void stream.end(),
      (thrown: unknown) => QuorumError.from(thrown),
    );
    const hasFailed = error?.code === "unavailable";
    this.#canForward = error === undefined;
    this.#failedChecks = hasFailed ? this.#failedChecks + 1 : 0;
    this.#checkAtMs = clock.nowMs() + (hasFailed ? recheckMs : checkEveryMs);
    if (hasFailed && this.#failedChecks === failedChecksMax)
      log.warn("supernode.leader-unreachable", { address, reason: error.message });
  }

  #freeChannel(): { readonly channel: Channel; calls: number } {
    const { address, network, hasTls } = this.#options;
    const free = this.#channels.find(({ calls }) => calls < callsPerChannelMax);
    if (free) return free;
    if (this.#channels.length === channelsMax)
      throw new QuorumError({ code: "resource_exhausted", message: "this SuperNode relays too many calls" });
    const added = { channel: network.connect({ ...peerConnection(hasTls), address }), calls: 0 };
    this.#channels.push(added);
    return added;
  }
}

/** Reads at most two messages ahead, so that a slow caller holds the leader back. */
function responsesOf(stream: Duplex<RelayRequest, RelayResponse>, onEnd: () => void): AsyncGenerator<Uint8Array, void> {
  const arrived = new Notifier();
  const unread: (Uint8Array | Error | "end")[] = [];
  stream.onMessage(({ message }) => {
    if (unread.push(message) > 1) stream.pause();
    arrived.announce();
  });
  stream.onEnd((error) => {
    onEnd();
    unread.push(error ?? "end");
    arrived.announce();
  });
  return (async function* () {
    try {
      for (;;) {
        if (unread.length === 0) stream.resume();
        const next = unread.shift();
        if (next === "end") return;
        if (next === undefined) await arrived.next();
        else if ("byteLength" in next) yield next;
        else throw next;
      }
    } finally {
      // A paused stream would not report its end.
      stream.cancel();
      stream.resume();
    }
  })();
}
