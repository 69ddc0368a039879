/**
 * Events.
 *
 * | request | body | answer |
 * |---|---|---|
 * | `GET /api/events?before&kinds&severity&node&limit` | | {@link EventPage} |
 */

export type Severity = "info" | "warning" | "error";

/** A page of events, newest first. */
export interface EventPage {
  readonly events: readonly EventView[];
  /** Older events exist; pass the last event's id as `before` to get them. */
  readonly more: boolean;
}

/** Something that happened to the cluster. */
export interface EventView {
  /** Increases with each event. */
  readonly id: number;
  readonly atMs: number;
  /** A dotted name, such as `node.joined`. */
  readonly kind: string;
  readonly severity: Severity;
  /** Null if the event is not about one node. */
  readonly node: number | null;
  /** A sentence. */
  readonly message: string;
  readonly fields: Readonly<Record<string, string>>;
}
