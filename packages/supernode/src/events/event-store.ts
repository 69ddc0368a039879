/** Stores events, and in the same commit the sequence numbers that prevent duplicates. */
import type { Disk, Log, TableWrite } from "@quorumfs/core";
import { Event } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import { StoredRow } from "../cluster/stored-row.js";

/** A DataNode's cursor: how far its events have been received, and its last reported health. */
export interface NodeCursor {
  readonly node: number;
  /** The node's incarnation, and the last sequence number received from it. */
  readonly incarnation: number;
  readonly through: number;
  /** Its health as last reported in an event. */
  readonly health: ReportedHealth;
}

export const reportedHealths = ["up", "suspect", "down"] as const;
export type ReportedHealth = (typeof reportedHealths)[number];

export interface StoredEvents {
  /** The events, sorted by id. */
  readonly events: readonly Event[];
  readonly cursors: readonly NodeCursor[];
  /** The last wall-clock time at which the SuperNode is known to have run; 0 if it never has. */
  readonly aliveAtMs: number;
  /** Whether it may have run much longer, since it does not store that time during a rest. */
  readonly mayRest: boolean;
}

export interface EventCommit {
  readonly events: readonly Event[];
  /** Ids of events to delete. */
  readonly dropped: readonly number[];
  readonly cursors: readonly NodeCursor[];
  /** Numbers of DataNodes that have left. */
  readonly droppedCursors: readonly number[];
  readonly aliveAtMs: number;
  readonly mayRest: boolean;
}

const aliveKey = Buffer.from("alive");

export class EventStore {
  readonly #disk: Disk;
  readonly #log: Log;
  readonly #events: SealedTable;
  readonly #cursors: SealedTable;
  readonly #meta: SealedTable;

  constructor(options: { readonly disk: Disk; readonly log: Log }) {
    const { disk, log } = options;
    this.#disk = disk;
    this.#log = log;
    this.#events = new SealedTable(disk.table("events"));
    // The table of cursors keeps its name, because existing stores have it.
    this.#cursors = new SealedTable(disk.table("event-trails"));
    this.#meta = new SealedTable(disk.table("event-meta"));
  }

  /** Skips damaged rows: a damaged event is no reason to stop serving. */
  read(): StoredEvents {
    const onDamaged = (reason: string) => this.#log.warn("events.row-damaged", { reason });
    const aliveRow = this.#meta.find(aliveKey, onDamaged);
    const alive = aliveRow && new StoredRow("the SuperNode's last sign of life", aliveRow);
    return {
      events: this.#events.intact(onDamaged).map(({ value }) => Event.decode(value)),
      cursors: this.#cursors.intact(onDamaged).map(({ value }) => decodeCursor(value)),
      aliveAtMs: alive?.count("aliveAtMs") ?? 0,
      mayRest: alive?.optionalFlag("mayRest") ?? false,
    };
  }

  /** Resolves when the commit is durable. */
  async commit({ events, dropped, cursors, droppedCursors, aliveAtMs, mayRest }: EventCommit): Promise<void> {
    const writes: TableWrite[] = [
      ...events.map((event) => this.#events.write(idKey(event.id), Event.encode(event).finish())),
      ...dropped.map((id) => this.#events.write(idKey(id), undefined)),
      ...cursors.map((cursor) => this.#cursors.write(idKey(cursor.node), encodeCursor(cursor))),
      ...droppedCursors.map((node) => this.#cursors.write(idKey(node), undefined)),
      this.#meta.write(aliveKey, Buffer.from(JSON.stringify({ aliveAtMs, mayRest }))),
    ];
    await this.#disk.commit(writes);
  }
}

function encodeCursor(cursor: NodeCursor): Uint8Array {
  return Buffer.from(JSON.stringify(cursor));
}

function decodeCursor(bytes: Uint8Array): NodeCursor {
  const row = new StoredRow("the cursor of a DataNode's events", bytes);
  return {
    node: row.count("node"),
    incarnation: row.count("incarnation"),
    through: row.count("through"),
    health: row.oneOf("health", reportedHealths),
  };
}

/** Big-endian, so that scans are in order of id. */
function idKey(id: number): Uint8Array {
  const key = Buffer.alloc(8);
  key.writeBigUInt64BE(BigInt(id));
  return key;
}
