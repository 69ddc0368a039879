/**
 * Holds this node's events until the SuperNode confirms that they are durable. Every heartbeat carries them until then,
 * so they survive a lost heartbeat, connection or SuperNode; the SuperNode removes duplicates by sequence number. They
 * are not stored, so a restart discards them.
 */
import { type Clock, type EventKind, eventKinds, type EventSeverity, type Log, noop, within } from "@quorumfs/core";
import { type NoticedEvent, Severity } from "@quorumfs/proto";

/** Enough for an eventful hour without a SuperNode. The oldest are dropped first, which shows as a sequence gap. */
const pendingMax = 256;

/** Keeps a heartbeat to a few KiB. */
const perHeartbeatMax = 32;

export interface EventOutboxOptions {
  readonly clock: Clock;
  /** Events are logged too, so that they can be read without a SuperNode. */
  readonly log: Log;
}

export type EventFields = Readonly<Record<string, string | number>>;

/** The kinds of events that DataNodes emit. */
const nodeEventKinds = [
  "node.full",
  "node.has-room",
  "node.disk-failed",
  "node.forked",
  "file.conflict",
  "node.set-aside",
  "node.restored",
  "node.chunks-lost",
  "store.rebuilt",
  "records.lost",
  "loss.accepted",
  "records.restored",
  "quarantine.filled",
  "quarantine.emptied",
  "clock.wrong",
  "clock.corrected",
  "expiry.paused",
  "expiry.resumed",
  "repair.started",
  "repair.completed",
  "damage.found",
  "damage.repaired",
  "scrub.started",
  "scrub.completed",
  "overload.refusing",
  "overload.over",
] as const satisfies readonly EventKind[];

type NodeEventKind = (typeof nodeEventKinds)[number];

/** An event that happened before the node started, and so could not be reported yet. */
export interface EarlierEvent {
  readonly kind: NodeEventKind;
  readonly message: string;
  readonly fields?: EventFields;
}

export class EventOutbox {
  readonly #options: EventOutboxOptions;
  readonly #pending: NoticedEvent[] = [];
  readonly #counts = new Map<NodeEventKind, number>(nodeEventKinds.map((kind) => [kind, 0]));
  #sequence = 0;
  #onDelivered: () => void = noop;

  constructor(options: EventOutboxOptions) {
    this.#options = options;
  }

  /** Events of each kind since the start, including zero counts. */
  get counts(): ReadonlyMap<NodeEventKind, number> {
    return this.#counts;
  }

  /** Number of events that the SuperNode has not confirmed. */
  get undelivered(): number {
    return this.#pending.length;
  }

  /** Queues an event for the SuperNode, counts it and logs it. */
  notice(kind: NodeEventKind, message: string, fields: EventFields = {}): void {
    const { clock, log } = this.#options;
    clock.pace?.use();
    this.#sequence += 1;
    this.#pending.push({
      sequence: this.#sequence,
      atMs: clock.wallMs(),
      kind,
      severity: severityToWire[eventKinds[kind].severity],
      message,
      fields: new Map(Object.entries(fields).map(([name, value]) => [name, String(value)])),
    });
    if (this.#pending.length > pendingMax) this.#pending.shift();
    this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1);
    log.debug("event.noticed", { kind, message, ...fields });
  }

  /** The events for the next heartbeat, oldest first. */
  due(): NoticedEvent[] {
    return this.#pending.slice(0, perHeartbeatMax);
  }

  /** Drops the events up to this confirmed sequence number. @returns whether it dropped any and more are waiting */
  delivered(lastSequence: number): boolean {
    const index = this.#pending.findIndex(({ sequence }) => sequence > lastSequence);
    const confirmedCount = index === -1 ? this.#pending.length : index;
    if (confirmedCount === 0) return false;
    this.#pending.splice(0, confirmedCount);
    if (this.#pending.length === 0) this.#onDelivered();
    return this.#pending.length > 0;
  }

  /** Resolves when all events are delivered, or after the timeout. */
  async allDelivered(timeoutMs: number): Promise<void> {
    if (this.#pending.length === 0) return;
    const delivered = new Promise<void>((resolve) => (this.#onDelivered = resolve));
    await within(this.#options.clock, timeoutMs, delivered, undefined);
  }
}

const severityToWire: Readonly<Record<EventSeverity, Severity>> = {
  info: Severity.SEVERITY_INFO,
  warning: Severity.SEVERITY_WARNING,
  error: Severity.SEVERITY_ERROR,
};
