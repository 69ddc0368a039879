/** Receives the DataNodes' heartbeats, and updates their health in the cluster state. */
import {
  type CallContext,
  type CancelTimer,
  type Duplex,
  extraGraceMs,
  graceMsMax,
  listenedMs,
  type Log,
  type NodeId,
  nodeId,
  restTickMs,
} from "@quorumfs/core";
import type { HeartbeatRequest, HeartbeatResponse } from "@quorumfs/proto";
import { type ActivityHistory, isQuiet } from "../activity/activity-history.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import type { EventLog } from "../events/event-log.js";
import { HealthEvents } from "../events/health-events.js";
import { forwarderOf } from "../forwarding/forwarded-call.js";
import { Claimants, type Original } from "./copies.js";
import { type HealthChange, Membership, type MembershipTimes } from "./membership.js";
import type { ReportedClock } from "./reported-clock.js";

type BeatStream = Duplex<HeartbeatResponse, HeartbeatRequest>;

/**
 * A process that ends closes its stream. One that waits for a disk on its main thread cannot say so. A node that has lost
 * power looks the same, and so does one that has stopped while no SuperNode led.
 */
const silenceFault = "it has stopped answering: it is off or cut off, or its disk or its process hangs";
const faultCharsMax = 500;

export interface HeartbeatsOptions {
  readonly state: ClusterState;
  readonly history: ActivityHistory;
  readonly events: EventLog;
  readonly clock: ReportedClock;
  readonly log: Log;
  readonly times: MembershipTimes;
  /** Called for each heartbeat with `hasEnvelopes`. */
  readonly onEnvelopes: () => void;
}

export class Heartbeats {
  readonly #options: HeartbeatsOptions;
  readonly #membership: Membership;
  readonly #healthEvents: HealthEvents;
  /** The newest stream of each node; only its end counts as a lost connection. */
  readonly #streams = new Map<NodeId, BeatStream>();
  readonly #forwarders = new WeakMap<BeatStream, number | undefined>();
  /** Nodes that the last leader reported as up, and that have not been heard from since. */
  readonly #presumedUp = new Set<NodeId>();
  readonly #lastBeatAtMs = new Map<NodeId, number>();
  readonly #claimants = new Claimants();
  /** Nodes that were running, and whose stream has not ended since. */
  readonly #running = new Set<NodeId>();
  #isClosed = false;
  #received = 0;
  #timer: { readonly dueMs: number; readonly cancel: CancelTimer } | undefined;

  constructor(options: HeartbeatsOptions) {
    this.#options = options;
    this.#membership = new Membership(options.times);
    this.#healthEvents = new HealthEvents(options);
    const nowMs = options.clock.nowMs();
    for (const { id } of options.state.members) this.#membership.expect(id, nowMs);
    this.#scheduleTick();
  }

  /** Heartbeats received since the start. */
  get received(): number {
    return this.#received;
  }

  /**
   * After a takeover, nodes keep the health that the last leader reported, until they have had time to reconnect.
   */
  inheritHealth(): void {
    const { state, events, clock } = this.#options;
    for (const { id, role } of state.members) {
      if (role === "lost") continue;
      const health = events.reportedHealth(id);
      // A disk that hangs may silence a node first, and end the term of the leader beside it a moment later.
      if (health === "suspect") this.#running.add(id);
      if (health !== "up") continue;
      this.#running.add(id);
      this.#applyHealthChanges(this.#membership.heard(id, clock.nowMs()));
      this.#membership.allowForTakeover(id);
      this.#presumedUp.add(id);
    }
    this.#scheduleTick();
  }

  /** Whether the node has sent this leader a heartbeat. What is only stored may be as old as the node's own store. */
  hasHeardFrom(node: NodeId): boolean {
    return this.#lastBeatAtMs.has(node);
  }

  /** Notes that another run, with this id in hexadecimal, claims the node's store. @returns how the node itself is */
  noteClaim(node: NodeId, run: string): Original {
    const { clock } = this.#options;
    const nowMs = clock.nowMs();
    const lastBeatAtMs = this.#lastBeatAtMs.get(node);
    // A node that reports a fault of its disk is down, but not silent.
    const heardAtMs = Math.max(this.#membership.heardAtMs(node), lastBeatAtMs ?? -Infinity);
    return {
      isConnected: this.#streams.has(node) && this.#membership.healthOf(node) === "up",
      silentMs: listenedMs(clock, heardAtMs),
      ranBeside: this.#claimants.note(run, { nowMs, lastBeatAtMs }),
    };
  }

  /** The member id of the follower that forwards the node's heartbeats; undefined if none does. */
  forwarderOf(node: NodeId): number | undefined {
    const stream = this.#streams.get(node);
    return stream && this.#forwarders.get(stream);
  }

  isPresumedUp(node: NodeId): boolean {
    return this.#presumedUp.has(node);
  }

  /** Records that the node has joined: for the first time, after a restart, or again within the same run. */
  joined(node: NodeId, how: "new" | "restarted" | "again"): void {
    this.#presumedUp.delete(node);
    // A node that has just started may still be waiting for its witnesses.
    if (how === "again") this.#running.add(node);
    else this.#healthEvents.started(node, how);
    // Before its first heartbeat, it has to read and store the view, and a server that starts has yet to load code.
    this.#applyHealthChanges(this.#membership.heard(node, this.#options.clock.nowMs(), graceMsMax));
    this.#scheduleTick();
  }

  /** Serves the stream of one node. */
  serve(stream: BeatStream, call: CallContext): void {
    const { state, events, clock, log } = this.#options;
    this.#forwarders.set(stream, forwarderOf(call));
    let sender: NodeId | undefined;
    let isWritable = true;
    let mayRest = false;
    let isResting = false;
    let nodesOnVolume: number | undefined;
    const nodesBeside = (node: NodeId) => state.loadOf(node)?.volume?.parts;
    let cancelCheck: CancelTimer | undefined;
    const reply = (node: NodeId, incarnation: number): void => {
      // Drop the reply under back-pressure: the next one supersedes it.
      if (!isWritable) return;
      mayRest = clock.pace?.isResting ?? false;
      const eventsThrough = events.through(node, incarnation);
      nodesOnVolume = nodesBeside(node);
      isWritable = stream.write({
        revision: state.revision,
        eventsThrough,
        mayRest: mayRest || undefined,
        nodesOnVolume,
      });
    };
    /** Tells the node when this process begins to rest, and as soon as it stops. */
    const followRest = (node: NodeId, incarnation: number): void => {
      const { pace } = clock;
      if (!pace || this.#isClosed) return;
      if (pace.isResting !== mayRest) reply(node, incarnation);
      cancelCheck?.();
      if (pace.isResting) cancelCheck = pace.after(0, () => followRest(node, incarnation));
    };
    stream.onMessage((beat) => {
      if (this.#isClosed) return stream.end();
      const node = this.#memberOf(beat);
      if (node === undefined || (sender !== undefined && node !== sender)) {
        log.warn("heartbeat.refused", { node: beat.nodeId, incarnation: beat.incarnation, peer: call.peer });
        stream.cancel();
        return;
      }
      sender = node;
      this.#streams.set(node, stream);
      this.#running.add(node);
      if ((isResting && !beat.restMs) || (beat.activity && !isQuiet(beat.activity))) clock.pace?.use();
      this.#onHeartbeat(node, beat);
      if (beat.hasEnvelopes) this.#options.onEnvelopes();
      // The timer that was set during the rest would be late.
      if (isResting) this.#scheduleTick();
      isResting = beat.restMs !== undefined;
      if (!beat.needsNoReply || nodesOnVolume !== nodesBeside(node)) reply(node, beat.incarnation);
      followRest(node, beat.incarnation);
      // Acknowledge events as soon as they are durable, since a node that is stopping sends no further heartbeat.
      void events.take(node, beat.incarnation, beat.events)?.then(() => reply(node, beat.incarnation));
    });
    stream.onDrain(() => (isWritable = true));
    stream.onEnd(() => {
      cancelCheck?.();
      if (sender === undefined || this.#streams.get(sender) !== stream) return;
      this.#streams.delete(sender);
      this.#running.delete(sender);
      if (isResting) {
        clock.pace?.use();
        this.#membership.endRest(sender, clock.nowMs());
      }
      this.#applyHealthChanges(this.#membership.lost(sender));
      this.#scheduleTick();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#timer = undefined;
    const streams = [...this.#streams.values()];
    // Clear first, so that ending the streams is not mistaken for nodes going away.
    this.#streams.clear();
    for (const stream of streams) stream.end();
  }

  /** The sender of a heartbeat, if it is a member that has joined in this incarnation. */
  #memberOf({ nodeId: id, incarnation }: HeartbeatRequest): NodeId | undefined {
    if (id === 0) return undefined;
    const member = this.#options.state.member(nodeId(id));
    // A node that was declared lost but still runs must not look alive, because its votes do not count.
    return member?.incarnation === incarnation && member.role !== "lost" ? member.id : undefined;
  }

  #onHeartbeat(node: NodeId, beat: HeartbeatRequest): void {
    const { state, history, clock } = this.#options;
    this.#received += 1;
    this.#lastBeatAtMs.set(node, clock.nowMs());
    this.#presumedUp.delete(node);
    if (beat.agreedTimeMs !== undefined) clock.report(beat.agreedTimeMs);
    state.observations.setBeat(node, beat);
    history.addHeartbeat(node, beat);
    // The silence of a node that rests counts from the end of its rest.
    const restMs = Math.min(beat.restMs ?? 0, restTickMs);
    const extraMs = extraGraceMs(clock, beat.graceMs);
    const changes =
      beat.fault === undefined
        ? this.#membership.heard(node, clock.nowMs() + restMs, extraMs)
        : this.#membership.failed(node);
    this.#applyHealthChanges(changes, beat.fault?.slice(0, faultCharsMax));
    state.heartbeatReceived.announce();
    if (!this.#timer || changes.length > 0) this.#scheduleTick();
  }

  /** The heartbeats of a node that is up only postpone the next tick, so the timer may fire early, but never late. */
  #scheduleTick(): void {
    const dueMs = this.#membership.nextTickMs();
    if (this.#isClosed || dueMs === undefined || (this.#timer && this.#timer.dueMs <= dueMs)) return;
    this.#timer?.cancel();
    const delayMs = Math.max(1, -listenedMs(this.#options.clock, dueMs));
    const cancel = this.#options.clock.after(delayMs, () => this.#tick(dueMs));
    this.#timer = { dueMs, cancel };
  }

  #tick(dueMs: number): void {
    this.#timer = undefined;
    this.#applyHealthChanges(this.#membership.tick(dueMs + listenedMs(this.#options.clock, dueMs)));
    this.#scheduleTick();
  }

  #applyHealthChanges(changes: readonly HealthChange[], reportedFault?: string): void {
    const { state, events, clock, log } = this.#options;
    for (const { node, from, to } of changes) {
      if (!state.member(node)) {
        this.#membership.forget(node);
        events.forget(node);
        continue;
      }
      const fault = reportedFault ?? (to === "down" && this.#running.has(node) ? silenceFault : undefined);
      this.#healthEvents.changed(node, to, fault);
      if (state.healthOf(node) === to) continue;
      log.info("node.health", { node, from, to, ...(fault !== undefined && { fault }) });
      state.observations.setHealth(node, to, clock.wallMs(), fault);
    }
  }
}
