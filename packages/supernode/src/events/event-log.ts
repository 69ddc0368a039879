/**
 * The durable log of cluster events: the SuperNode's own, and those that DataNodes report. An event is shown only once
 * it is durable, so none is ever retracted. One commit runs at a time, and takes all events that arrived meanwhile.
 *
 * A DataNode resends an event with each heartbeat until it is acknowledged as durable. The same commit stores the
 * sequence number reached for that node, so an event that is resent after either side restarts is written only once.
 */
import {
  assert,
  bisect,
  type CancelTimer,
  type Clock,
  type Disk,
  type EventKind,
  eventKinds,
  type EventSeverity,
  type Log,
  type NodeId,
  Notifier,
  QuorumError,
} from "@quorumfs/core";
import { type Event, type NoticedEvent, Severity } from "@quorumfs/proto";
import { EventRates } from "./event-rates.js";
import { EventStore, type NodeCursor, type ReportedHealth } from "./event-store.js";

/** Enough for weeks of events in a quiet cluster, at a size of a few MiB. */
export const eventsKept = 10_000;

/** The most events that may wait to be written. Beyond that, DataNodes keep theirs and resend them. */
const pendingMax = 1000;

/** How often the SuperNode stores the time, so that its next start can say how long it was down. */
const aliveEveryMs = 60_000;

/** Messages from DataNodes are truncated to this length. */
const messageLengthMax = 1000;
const fieldsMax = 20;
const fieldLengthMax = 500;
const kindPattern = /^[a-z][a-z-]{0,30}\.[a-z][a-z-]{0,30}$/;

export interface EventLogOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Log;
}

export interface EventDetails {
  /** The DataNode that the event is about. */
  readonly node?: number;
  readonly fields?: Readonly<Record<string, string | number>>;
}

/** Records one of the SuperNode's own events. */
export type Notice = (kind: EventKind, message: string, details?: EventDetails) => void;

export class EventLog {
  /** Announces events once they are durable. */
  readonly appended = new Notifier();
  readonly #options: EventLogOptions;
  readonly #store: EventStore;
  readonly #rates = new EventRates();
  /** The durable events, sorted by id. */
  readonly #events: Event[];
  /**
   * The cursor of each DataNode: how far its events have been received, and its last reported health. Includes changes
   * that are not written yet.
   */
  readonly #cursors = new Map<number, NodeCursor>();
  /** The cursor of each DataNode, as stored on disk. */
  readonly #durableCursors = new Map<number, NodeCursor>();
  readonly #changedCursors = new Set<number>();
  readonly #droppedCursors = new Set<number>();
  readonly #counts = new Map<string, number>();
  #pending: Event[] = [];
  #droppedCount = 0;
  #nextId: number;
  #writing: Promise<void> | undefined;
  #cancelAliveRecord: CancelTimer | undefined;
  #cancelDropSummary: CancelTimer | undefined;
  #isClosed = false;
  /** Whether the stored sign of life says that a rest may follow. */
  #mayRest = false;
  /** The wall-clock time at which a SuperNode last served from this store; 0 if none ever has. */
  readonly lastAliveAtMs: number;
  /** Whether it may have rested after that, for any time. */
  readonly mayHaveRested: boolean;

  constructor(options: EventLogOptions) {
    this.#options = options;
    this.#store = new EventStore(options);
    const { events, cursors, aliveAtMs, mayRest } = this.#store.read();
    this.#events = [...events];
    for (const cursor of cursors) {
      this.#cursors.set(cursor.node, cursor);
      this.#durableCursors.set(cursor.node, cursor);
    }
    this.#nextId = (this.#events.at(-1)?.id ?? 0) + 1;
    this.lastAliveAtMs = aliveAtMs;
    this.mayHaveRested = mayRest;
    this.#scheduleAliveRecord();
  }

  /** The id of the newest event; 0 if there is none. */
  get newestId(): number {
    return this.#events.at(-1)?.id ?? 0;
  }

  get size(): number {
    return this.#events.length;
  }

  /** How many events of each kind have been written since the start. */
  get counts(): ReadonlyMap<string, number> {
    return this.#counts;
  }

  /** How many events the rate limit has dropped since the start. */
  get leftOut(): number {
    return this.#droppedCount;
  }

  /** Records an event that the SuperNode has observed itself. */
  notice(kind: EventKind, message: string, { node = 0, fields = {} }: EventDetails = {}): void {
    const texts = new Map(Object.entries(fields).map(([name, value]) => [name, String(value)]));
    const severity = severityToWire[eventKinds[kind].severity];
    this.#append({ id: 0, atMs: this.#options.clock.wallMs(), kind, severity, node, message, fields: texts });
  }

  /**
   * Appends the events of this incarnation of a DataNode, skipping those already received.
   *
   * @returns a promise that resolves when they are durable; undefined if none was new
   */
  take(node: NodeId, incarnation: number, reportedEvents: readonly NoticedEvent[]): Promise<void> | undefined {
    const before = this.#cursorOf(node);
    for (const event of reportedEvents) {
      const cursor = this.#cursorOf(node);
      const lastSequence = cursor.incarnation === incarnation ? cursor.through : 0;
      if (event.sequence <= lastSequence) continue;
      if (this.#pending.length >= pendingMax) break;
      this.#setCursor({ ...cursor, incarnation, through: event.sequence });
      const wellFormed = kindPattern.test(event.kind);
      // A gap can only be measured after the first event of an incarnation.
      const missed = lastSequence === 0 ? 0 : event.sequence - lastSequence - 1;
      if (wellFormed) this.#append(fromNode(node, event, missed));
      else this.#options.log.warn("events.malformed", { node, sequence: event.sequence });
    }
    if (this.#cursorOf(node) === before) return undefined;
    this.#flush();
    return this.#writing;
  }

  /** The sequence number up to which the events of this incarnation are durable. */
  through(node: NodeId, incarnation: number): number {
    const cursor = this.#durableCursors.get(node);
    return cursor?.incarnation === incarnation ? cursor.through : 0;
  }

  /** The DataNode's health as last reported in an event. */
  reportedHealth(node: NodeId): ReportedHealth {
    return this.#cursorOf(node).health;
  }

  /** Stores the reported health in the same commit as its event. */
  setReportedHealth(node: NodeId, health: ReportedHealth): void {
    this.#setCursor({ ...this.#cursorOf(node), health });
    this.#flush();
  }

  /** Drops the state of a DataNode that has left; its number is never reused. */
  forget(node: NodeId): void {
    this.#cursors.delete(node);
    this.#changedCursors.delete(node);
    this.#droppedCursors.add(node);
    this.#flush();
  }

  /** Lists events, newest first. @param beforeId 0 starts at the newest */
  list(options: { readonly matches: (event: Event) => boolean; readonly beforeId: number; readonly limit: number }): {
    readonly events: Event[];
    readonly more: boolean;
  } {
    const { matches, beforeId, limit } = options;
    const events: Event[] = [];
    const end = beforeId === 0 ? this.#events.length : this.#indexAfter(beforeId - 1);
    for (let index = end - 1; index >= 0; index -= 1) {
      const event = this.#events[index];
      if (!event || !matches(event)) continue;
      if (events.length === limit) return { events, more: true };
      events.push(event);
    }
    return { events, more: false };
  }

  /** The events after an id, oldest first, and the last id that was examined. */
  after(
    id: number,
    options: { readonly matches: (event: Event) => boolean; readonly limit: number },
  ): { readonly events: Event[]; readonly through: number } {
    const { matches, limit } = options;
    const events: Event[] = [];
    let through = id;
    for (let index = this.#indexAfter(id); index < this.#events.length && events.length < limit; index += 1) {
      const event = this.#events[index];
      if (!event) break;
      through = event.id;
      if (matches(event)) events.push(event);
    }
    return { events, through };
  }

  /** Resolves when all events recorded so far are durable, or have failed to be written. */
  async settled(): Promise<void> {
    const newestId = this.#nextId - 1;
    while (this.#writing && this.newestId < newestId) await Promise.race([this.#writing, this.appended.next()]);
  }

  /** Writes the pending events. Idempotent. */
  async close(): Promise<void> {
    if (!this.#isClosed) this.#flush(true);
    this.#isClosed = true;
    this.#cancelAliveRecord?.();
    this.#cancelDropSummary?.();
    await this.#writing;
  }

  #append(event: Event): void {
    if (this.#isClosed) return;
    const { clock } = this.#options;
    const { admitted, leftOut } = this.#rates.admit(event, clock.nowMs(), this.#pending.length < pendingMax);
    if (!admitted) {
      this.#droppedCount += 1;
      this.#scheduleDropSummary();
      return;
    }
    if (leftOut > 0) event.fields.set("left_out", String(leftOut));
    this.#write(event);
  }

  /** Queues an event for the next commit, and gives it its id, which is 0 until then. */
  #write(event: Event): void {
    const { id, ...rest } = event;
    assert(id === 0, "an event gets its number once");
    this.#pending.push({ id: this.#nextId, ...rest });
    this.#nextId += 1;
    this.#counts.set(event.kind, (this.#counts.get(event.kind) ?? 0) + 1);
    this.#flush();
  }

  #cursorOf(node: number): NodeCursor {
    const existing = this.#cursors.get(node);
    if (existing) return existing;
    const cursor: NodeCursor = { node, incarnation: 0, through: 0, health: "up" };
    this.#cursors.set(node, cursor);
    return cursor;
  }

  #setCursor(cursor: NodeCursor): void {
    this.#cursors.set(cursor.node, cursor);
    this.#changedCursors.add(cursor.node);
    this.#droppedCursors.delete(cursor.node);
  }

  /** Index of the first event with a higher id. */
  #indexAfter(id: number): number {
    return bisect(this.#events.length, (one) => (this.#events[one]?.id ?? Infinity) <= id);
  }

  /** @param force commit even without changes, to store the time at which the SuperNode was last alive */
  #flush(force = false): void {
    const hasChanges = this.#pending.length > 0 || this.#changedCursors.size > 0 || this.#droppedCursors.size > 0;
    if (this.#writing || this.#isClosed || (!hasChanges && !force)) return;
    // All events of one turn of the event loop share a commit.
    const turn = new Promise<void>((resolve) => this.#options.clock.endOfTurn(resolve));
    this.#writing = turn.then(() => this.#writeAll());
  }

  async #writeAll(): Promise<void> {
    const { clock, log } = this.#options;
    do {
      const events = this.#pending;
      const cursors = [...this.#changedCursors].flatMap((node) => this.#cursors.get(node) ?? []);
      const droppedCursors = [...this.#droppedCursors];
      const excess = Math.max(0, this.#events.length + events.length - eventsKept);
      const dropped = this.#events.slice(0, excess).map(({ id }) => id);
      this.#pending = [];
      this.#changedCursors.clear();
      this.#droppedCursors.clear();
      const mayRest = (this.#mayRest = !this.#isClosed && clock.pace?.mayRest() === true);
      try {
        await this.#store.commit({ events, dropped, cursors, droppedCursors, aliveAtMs: clock.wallMs(), mayRest });
      } catch (thrown) {
        // The disk has failed or the term is over, and in both cases the leader's services stop.
        this.#isClosed = true;
        this.#writing = undefined;
        if (events.length > 0)
          log.error("events.lost", { events: events.length, reason: QuorumError.from(thrown).message });
        return;
      }
      this.#events.splice(0, excess);
      this.#events.push(...events);
      for (const cursor of cursors) this.#durableCursors.set(cursor.node, cursor);
      for (const node of droppedCursors) this.#durableCursors.delete(node);
      if (events.length > 0) this.appended.announce();
    } while (this.#pending.length > 0 || this.#changedCursors.size > 0 || this.#droppedCursors.size > 0);
    // Cleared synchronously, so that the next event starts a new write.
    this.#writing = undefined;
  }

  #scheduleAliveRecord(): void {
    this.#cancelAliveRecord = this.#options.clock.after(aliveEveryMs, () => {
      if (!(this.#mayRest && this.#options.clock.pace?.isResting)) this.#flush(true);
      this.#scheduleAliveRecord();
    });
  }

  #scheduleDropSummary(): void {
    const { clock } = this.#options;
    const dueMs = this.#rates.nextDueMs();
    if (this.#cancelDropSummary || dueMs === undefined) return;
    this.#cancelDropSummary = clock.after(Math.max(1, dueMs - clock.nowMs()), () => {
      this.#cancelDropSummary = undefined;
      for (const { kind, node, count } of this.#rates.due(clock.nowMs())) {
        const message = `${count} more events of this kind were not recorded`;
        const fields = new Map([["left_out", String(count)]]);
        this.#write({ id: 0, atMs: clock.wallMs(), kind, severity: Severity.SEVERITY_INFO, node, message, fields });
      }
      this.#scheduleDropSummary();
    });
  }
}

/** @param missed how many earlier events the node had to drop */
function fromNode(node: NodeId, event: NoticedEvent, missed: number): Event {
  const { atMs, kind, severity, message, fields } = event;
  return {
    id: 0,
    atMs,
    kind,
    severity: severity === Severity.UNRECOGNIZED ? Severity.SEVERITY_WARNING : severity,
    node,
    message: message.slice(0, messageLengthMax),
    fields: new Map([
      ...[...fields]
        .slice(0, fieldsMax)
        .map(([name, value]) => [name.slice(0, fieldLengthMax), value.slice(0, fieldLengthMax)] as const),
      ...(missed > 0 ? [["missed_before", String(missed)] as const] : []),
    ]),
  };
}

const severityToWire: Readonly<Record<EventSeverity, Severity>> = {
  info: Severity.SEVERITY_INFO,
  warning: Severity.SEVERITY_WARNING,
  error: Severity.SEVERITY_ERROR,
};
