import type { Clock, Log } from "@quorumfs/core";
import { ActivityReport } from "./activity-report.js";
import { ChunkTraffic } from "./chunk-traffic.js";
import { ConditionWatch, type ConditionWatchOptions } from "./condition-watch.js";
import { type EarlierEvent, EventOutbox } from "./event-outbox.js";
import { HotFiles } from "./hot-files.js";
import { LaneMeter } from "./lane-meter.js";
import type { EventSources, OperationSources } from "./metrics.js";
import { OperationMeter } from "./operation-meter.js";
import { OperationLog } from "./tracing/operation-log.js";

export interface ObservabilityOptions extends Pick<ConditionWatchOptions, "isFull" | "sync"> {
  /** Events from before this start that must be reported. */
  readonly earlierEvents: readonly EarlierEvent[];
  /** Whether the cluster has a bucket of this name. */
  readonly isBucket: (name: string) => boolean;
  readonly clock: Clock;
  readonly log: Log;
}

/** A node's counters and events, which feed metrics, heartbeats and logs. */
export class Observability {
  readonly events: EventOutbox;
  readonly operations: OperationLog;
  readonly conditions: ConditionWatch;
  readonly activity: ActivityReport;
  readonly meter = new OperationMeter();
  readonly hotFiles = new HotFiles();
  readonly chunkTraffic = new ChunkTraffic();
  readonly lanes = new LaneMeter();

  constructor({ earlierEvents, isBucket, isFull, sync, clock, log }: ObservabilityOptions) {
    const { meter, hotFiles, chunkTraffic } = this;
    const events = (this.events = new EventOutbox({ clock, log }));
    for (const { kind, message, fields } of earlierEvents) events.notice(kind, message, fields);
    this.operations = new OperationLog({ clock, log });
    this.conditions = new ConditionWatch({ events, meter, isFull, sync, clock });
    this.activity = new ActivityReport({ meter, hotFiles, chunkTraffic, clock, isBucket });
  }

  get metrics(): OperationSources & Omit<EventSources, "audit"> {
    const { meter, chunkTraffic, events } = this;
    return { meter, chunkTraffic, events };
  }

  start(): void {
    this.conditions.start();
  }

  /** Idempotent. */
  close(): void {
    this.conditions.close();
  }
}
