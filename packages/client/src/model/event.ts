import { type EventKind, type EventSeverity, keyOf } from "@quorumfs/core";
import { type Event, Severity } from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";

/** A noteworthy event in the cluster. */
export interface ClusterEvent {
  /** Increases with each event. */
  readonly id: number;
  /** By the wall clock of the node that noticed it. */
  readonly at: WallDate;
  /** One of {@link EventKind}; a newer cluster may report kinds that this version does not know. */
  readonly kind: EventKind | (string & {});
  readonly severity: EventSeverity;
  /** The DataNode concerned, if any. */
  readonly node: number | undefined;
  /** A human-readable description. It may contain file names, so escape it before use in HTML. */
  readonly message: string;
  readonly fields: Readonly<Record<string, string>>;
}

/** Events, newest first. */
export interface EventPage {
  readonly events: readonly ClusterEvent[];
  /** Older events exist. To get them, pass the last event's id as `before`. */
  readonly more: boolean;
}

export const severities: Readonly<Record<EventSeverity, Severity>> = {
  info: Severity.SEVERITY_INFO,
  warning: Severity.SEVERITY_WARNING,
  error: Severity.SEVERITY_ERROR,
};

export function toEvent({ id, atMs, kind, severity, node, message, fields }: Event): ClusterEvent {
  return {
    id,
    at: wallDate(atMs),
    kind,
    severity: keyOf(severities, severity) ?? "info",
    node: node === 0 ? undefined : node,
    message,
    fields: Object.fromEntries(fields),
  };
}
