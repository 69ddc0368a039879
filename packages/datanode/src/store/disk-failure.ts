import { type Disk, QuorumError } from "@quorumfs/core";
import { watchedDisk } from "@quorumfs/storage";
import type { EventOutbox } from "../observe/event-outbox.js";

export interface MonitoredDisk {
  /**
   * The disk, wrapped so that its failure is noticed. All commits go through it, so that background work also stops
   * using a disk that has failed.
   */
  readonly disk: Disk;
  /** For code that detects a disk failure in another way. */
  readonly onDiskFailure: (error: QuorumError) => void;
}

/** Stops the node when its disk fails, and reports that to the cluster. */
export function stopOnDiskFailure(options: {
  readonly disk: Disk;
  readonly events: Pick<EventOutbox, "notice">;
  /** May be called more than once. */
  readonly onFatal: (error: QuorumError) => void;
}): MonitoredDisk {
  const { events, onFatal } = options;
  let isReported = false;
  // A disk failure is fatal for the process, not just for one request.
  const onDiskFailure = ({ message, cause }: QuorumError): void => {
    if (!isReported) events.notice("node.disk-failed", `the disk failed: ${message}`);
    isReported = true;
    onFatal(new QuorumError({ code: "internal", message, cause }));
  };
  return { disk: watchedDisk(options.disk, onDiskFailure), onDiskFailure };
}
