/**
 * A channel to the leading SuperNode. While only one SuperNode is known, it is a plain channel to that one.
 *
 * With several, it looks up the leader before each call, so that a request is rarely sent to one that has just died. It
 * keeps checking while calls are open, and aborts them once there is a new leader, because a hung SuperNode does not
 * close its connections.
 *
 * If only a follower can reach the leader, calls go through that follower, until it fails or the term ends.
 */
import {
  alignedMs,
  type CallOptions,
  CancelScope,
  type CancelSignal,
  type CancelTimer,
  type Channel,
  type Clock,
  type ConnectOptions,
  type Duplex,
  type Method,
  type Network,
  pause,
  QuorumError,
  spacedMs,
} from "@quorumfs/core";
import { type Cluster, ControlServiceService, type FindLeaderResponse } from "@quorumfs/proto";
import { type FoundLeader, searchLeader } from "./leader-search.js";

/** About as long as the SuperNodes take to detect that their leader has failed. */
const checkEveryMs = 500;
/** In a process that is unused, or that only watches the leader, as every client does day and night. */
const idleCheckEveryMs = 1000;
/** A few redirects are enough, since each one means that the leader changed during the call. */
const redirectsMax = 5;
const learnedAddressesMax = 20;
/** Long enough to turn to a follower that forwards. */
const reachTimeoutMs = 2000;

/** With this header, a caller asks a follower to pass its call on to the leader. */
export const forwardHeader = "quorumfs-relay";

export interface LeaderChannelOptions {
  /** `host:port` of at least one SuperNode. These are never forgotten. */
  readonly addresses: readonly string[];
  readonly connection: Omit<ConnectOptions, "address">;
  readonly network: Network;
  readonly clock: Clock;
}

/** A running call. Its signal is aborted by the caller, or by a change of leader. */
interface OpenCall {
  readonly options: CallOptions;
  /** Converts a cancellation that was caused by a change of leader into `unavailable`. */
  translateError(thrown: unknown): QuorumError;
  end(): void;
}

export class LeaderChannel implements Channel {
  readonly #options: LeaderChannelOptions;
  readonly #channels = new Map<string, Channel>();
  readonly #calls = new Map<AbortController, { readonly isWatch: boolean }>();
  readonly #closed = new AbortController();
  #learnedAddresses: readonly string[] = [];
  #clusterId = "";
  /** Grows each time the SuperNodes are rebuilt after losing their majority. */
  #generation = 0;
  #leader: FoundLeader;
  /** The channel whose calls have {@link forwardHeader}. */
  #forwardingChannel: Channel | undefined;
  #searching: Promise<void> | undefined;
  #check: { readonly everyMs: number; readonly cancel: CancelTimer } | undefined;

  constructor(options: LeaderChannelOptions) {
    // One address in gRPC's form may list several: `ipv4:10.0.0.1:7000,10.0.0.2:7000`.
    const addresses = options.addresses.flatMap((address) => address.split(","));
    this.#options = { ...options, addresses };
    this.#leader = { address: addresses[0] ?? "", term: "" };
  }

  /** The address of the last known leader, or of the follower that forwards to it. */
  get address(): string {
    return this.#leader.address;
  }

  /** The addresses of all known SuperNodes. */
  get addresses(): readonly string[] {
    // A SuperNode that has just been reseeded lists itself without an address until its first term.
    return [...new Set([...this.#options.addresses, ...this.#learnedAddresses.filter((address) => address !== "")])];
  }

  /** Whether the cluster has, or has had, several SuperNodes. */
  get isGroup(): boolean {
    return this.#learnedAddresses.length > 0;
  }

  /**
   * Learns the SuperNodes from a cluster view. From then on it ignores SuperNodes of other clusters, and those that
   * have been superseded (they report a lower generation).
   */
  learn({ clusterId = "", superNodes }: Partial<Pick<Cluster, "clusterId" | "superNodes">>): void {
    this.#clusterId = clusterId;
    if (!superNodes || superNodes.generation < this.#generation) return;
    // Without a cluster id, the addresses come from a cache file, which may belong to another cluster.
    if (clusterId !== "") this.#generation = superNodes.generation;
    this.#learnedAddresses = superNodes.addresses;
    this.#scheduleLeaderCheck();
  }

  /** Whether a leader answers within two seconds, directly or through a follower. Never rejects. */
  reachesLeader(): Promise<boolean> {
    return this.unary(ControlServiceService.findLeader, {}, { timeoutMs: reachTimeoutMs }).then(
      ({ leads, relayedTerm }) => leads || relayedTerm !== undefined,
      () => false,
    );
  }

  async unary<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    const startedAtMs = this.#options.clock.nowMs();
    for (let redirects = 0; ; redirects += 1) {
      const call = this.#trackCall(
        this.#mustSearch(redirects) ? await this.#awaitLeader(options, startedAtMs) : options,
      );
      try {
        return await this.#leaderChannel().unary(method, request, call.options);
      } catch (thrown) {
        const error = call.translateError(thrown);
        if (!error.details.notLeader || redirects === redirectsMax) throw error;
      } finally {
        call.end();
      }
    }
  }

  async *serverStream<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions,
  ): AsyncGenerator<Response, void, undefined> {
    const startedAtMs = this.#options.clock.nowMs();
    let hasBegun = false;
    for (let redirects = 0; ; redirects += 1) {
      const call = this.#trackCall(
        this.#mustSearch(redirects) ? await this.#awaitLeader(options, startedAtMs) : options,
        { isWatch: true },
      );
      try {
        for await (const message of this.#leaderChannel().serverStream(method, request, call.options)) {
          hasBegun = true;
          yield message;
        }
        return;
      } catch (thrown) {
        const error = call.translateError(thrown);
        if (hasBegun || !error.details.notLeader || redirects === redirectsMax) throw error;
      } finally {
        call.end();
      }
    }
  }

  /** Opens the stream to the last known leader, without a new search. */
  duplex<Request, Response>(method: Method<Request, Response>, options: CallOptions): Duplex<Request, Response> {
    const channel = this.#leaderChannel();
    const call = this.#trackCall(options);
    const stream = channel.duplex(method, call.options);
    return {
      write: (message) => stream.write(message),
      end: () => stream.end(),
      cancel: () => stream.cancel(),
      pause: () => stream.pause(),
      resume: () => stream.resume(),
      onMessage: (listener) => stream.onMessage(listener),
      onDrain: (listener) => stream.onDrain(listener),
      onEnd: (listener) =>
        stream.onEnd((error) => {
          call.end();
          listener(error && call.translateError(error));
        }),
    };
  }

  close(): void {
    this.#closed.abort();
    this.#check?.cancel();
    this.#forwardingChannel?.close();
    for (const channel of this.#channels.values()) channel.close();
  }

  /** Whether the leader may be elsewhere: a SuperNode has said that it does not lead, or another one is known. */
  #mustSearch(redirects = 0): boolean {
    return redirects > 0 || this.addresses.some((address) => address !== this.address);
  }

  /** @returns the options with the time that is left */
  async #awaitLeader(options: CallOptions, startedAtMs: number): Promise<CallOptions> {
    const { clock } = this.#options;
    const { timeoutMs, signal } = options;
    const remainingMs = () => Math.max(1, Math.ceil(startedAtMs + (timeoutMs ?? 2 ** 30) - clock.nowMs()));
    using wait = new CancelScope(signal);
    const isFound = await Promise.race([this.#search().then(() => true), pause(clock, remainingMs(), wait)]);
    if (signal?.aborted) throw notSentError("cancelled", "the call was cancelled");
    if (!isFound)
      throw notSentError("unavailable", `found no leading SuperNode within ${Math.round(timeoutMs ?? 0)} ms`);
    return timeoutMs === undefined ? options : { ...options, timeoutMs: remainingMs() };
  }

  #search(): Promise<void> {
    return (this.#searching ??= searchLeader({
      likelyLeader: this.#leader,
      addresses: () => this.addresses,
      query: (address, signal) => this.#query(address, signal),
      signal: this.#closed.signal,
      clock: this.#options.clock,
    })
      .then((leader) => this.#switchTo(leader))
      .finally(() => (this.#searching = undefined)));
  }

  async #query(address: string, signal: CancelSignal): Promise<FindLeaderResponse> {
    const channel = this.#channelTo(address);
    const answer = await channel
      .unary(ControlServiceService.findLeader, {}, { signal })
      .catch(async (thrown: unknown) => {
        if (QuorumError.from(thrown).code !== "unimplemented") throw thrown;
        throw notSentError("unavailable", `${address} is not a SuperNode`);
      });
    const { generation = 0, addresses = [] } = answer.superNodes ?? {};
    if (this.#clusterId !== "" && answer.clusterId !== this.#clusterId) {
      throw notSentError("unavailable", `the SuperNode at ${address} does not belong to cluster ${this.#clusterId}`);
    }
    if (generation < this.#generation)
      throw notSentError("unavailable", `the SuperNode at ${address} has been superseded`);
    this.#learnedAddresses = [...new Set([...addresses, ...this.#learnedAddresses])].slice(0, learnedAddressesMax);
    return answer;
  }

  #switchTo(leader: FoundLeader): void {
    // Another address with the same term is the same leader under another name.
    const isNewLeader = leader.address !== this.address && leader.term !== this.#leader.term;
    const followerOf = ({ address, isForwarded }: FoundLeader) => isForwarded && address;
    const isNewWay = followerOf(leader) !== followerOf(this.#leader);
    this.#leader = leader;
    if (!isNewLeader && !isNewWay) return;
    for (const call of [...this.#calls.keys()]) call.abort();
    this.#forwardingChannel?.close();
    this.#forwardingChannel = undefined;
    for (const [address, channel] of this.#channels) {
      if (address === leader.address) continue;
      // Close the channel, so that the next search connects afresh instead of waiting for a back-off or on a dead
      // connection.
      channel.close();
      this.#channels.delete(address);
    }
  }

  #trackCall(options: CallOptions, kind = { isWatch: false }): OpenCall {
    const { signal } = options;
    const { address } = this;
    const call = new AbortController();
    const cancel = (): void => call.abort();
    signal?.addEventListener("abort", cancel, { once: true });
    if (signal?.aborted) cancel();
    this.#calls.set(call, kind);
    this.#scheduleLeaderCheck();
    return {
      options: { ...options, signal: call.signal },
      translateError: (thrown) => {
        const cause = QuorumError.from(thrown);
        if (cause.code !== "cancelled" || !call.signal.aborted || signal?.aborted) return cause;
        const message = `the SuperNode at ${address} is no longer the leader, or cannot be reached`;
        return new QuorumError({ code: "unavailable", message, details: { mayHaveRun: true }, cause });
      },
      end: () => {
        this.#calls.delete(call);
        signal?.removeEventListener("abort", cancel);
      },
    };
  }

  #scheduleLeaderCheck(): void {
    if (this.#calls.size === 0 || !this.#mustSearch() || this.#closed.signal.aborted) return;
    const { clock } = this.#options;
    const isIdle = clock.pace?.isUnused === true || [...this.#calls.values()].every(({ isWatch }) => isWatch);
    const everyMs = isIdle ? idleCheckEveryMs : checkEveryMs;
    if (this.#check && this.#check.everyMs <= everyMs) return;
    const reschedule = (): void => {
      if (this.#check?.cancel === cancel) this.#check = undefined;
      this.#scheduleLeaderCheck();
    };
    const cancel = clock.after(
      alignedMs(clock, spacedMs(clock, everyMs)),
      () => void this.#search().then(reschedule, reschedule),
    );
    this.#check?.cancel();
    this.#check = { everyMs, cancel };
  }

  #leaderChannel(): Channel {
    const { network, connection } = this.#options;
    const { address, isForwarded } = this.#leader;
    if (!isForwarded || this.#closed.signal.aborted) return this.#channelTo(address);
    const identity = new Map([...connection.identity, [forwardHeader, "yes"]]);
    return (this.#forwardingChannel ??= network.connect({ ...connection, identity, address }));
  }

  #channelTo(address: string): Channel {
    const { network, connection } = this.#options;
    if (this.#closed.signal.aborted) throw notSentError("cancelled", "the channel to the SuperNodes was closed");
    return this.#channels.getOrInsertComputed(address, () => network.connect({ ...connection, address }));
  }
}

function notSentError(code: "cancelled" | "unavailable", message: string): QuorumError {
  return new QuorumError({ code, message, details: { mayHaveRun: false } });
}
