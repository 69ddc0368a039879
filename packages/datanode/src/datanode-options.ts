import type {
  CancelSignal,
  Clock,
  ContentFiles,
  Disk,
  Log,
  Network,
  QuorumError,
  Random,
  Tracer,
} from "@quorumfs/core";
import type { Metrics } from "@quorumfs/service/metrics";
import type { SetAsideStores } from "@quorumfs/storage";
import type { DataNodeConfig } from "./config.js";
import type { ReencryptionOptions } from "./maintain/scrub/reencryption.js";
import type { SpareDirectory } from "./damage/spare/spare-records.js";
import type { AuditFiles } from "./observe/audit/audit-files.js";
import type { Checkup } from "./maintain/checkup-routes.js";
import type { NodeVolumes } from "./maintain/space-route.js";
import type { EarlierEvent } from "./observe/event-outbox.js";
import type { StoreMeter } from "./observe/store-meter.js";
import type { Probe } from "./serve/admission/load-meter.js";
import type { VolumeProbes } from "./store/disk-watch.js";

/** The settings and dependencies of a DataNode. */
export interface DataNodeOptions {
  readonly config: DataNodeConfig;
  readonly network: Network;
  /** The id in the certificate that `network` presents; undefined if the node uses plaintext. */
  readonly certificateId?: string | undefined;
  /** Serves all callers without TLS, whatever the cluster requires. Default: false. */
  readonly insecure?: boolean;
  /** Whether `disk` and `content` encrypt, which the node reports to the cluster. Default: false. */
  readonly encrypts?: boolean;
  /** The stores whose data is to be encrypted with the current key; undefined without a key. */
  readonly encryption?: Pick<ReencryptionOptions, "records" | "chunks" | "keyRing" | "meter"> | undefined;
  /** The caller closes it; closing the node does not. */
  readonly disk: Disk;
  /** An id without spaces that changes when the files of `disk` are copied. Without it, copies look like originals. */
  readonly storeOrigin?: string;
  /** Chunk files, on any volume. The caller closes them, like `disk`. */
  readonly content: ContentFiles;
  /** If set, capacity and free space are those of `content`, and `disk` is reported apart. Default: false. */
  readonly hasMetadataDirectory?: boolean;
  /** Of the volume with the chunks. Without it, the node counts as the only one there, but for its `processes`. */
  readonly volumeId?: string;
  /** The caller closes them. Without them, the node does not notice a disk that hangs. */
  readonly volumes?: VolumeProbes;
  /** The stores that earlier runs have set aside. Without it, they do not count as part of the quarantine. */
  readonly setAsideStores?: SetAsideStores;
  /** Where the node keeps spare records while it holds the only copy of files. Without it, it keeps none. */
  readonly spareDirectory?: SpareDirectory;
  /** Audit log files. Without them the node refuses operations that a bucket requires to be audited. */
  readonly auditFiles?: AuditFiles;
  /** The cluster's certificate authority, in PEM. Without it, the audit log has the console's address for its users. */
  readonly authority?: () => string | undefined;
  readonly clock: Clock;
  readonly random: Random;
  /** Samples this process's CPU use, memory and event loop delay. */
  readonly probe: Probe;
  /** Without it the node reports no machine diagnostics. */
  readonly checkup?: Checkup;
  /** Without it the node does not report what takes its space. */
  readonly measureVolumes?: () => Promise<NodeVolumes>;
  readonly log: Log;
  /** Where spans go; default: nowhere. */
  readonly tracer?: Tracer;
  /** Software version, shown in node lists. */
  readonly version: string;
  /** Where the node's metrics are declared; they are read as long as it runs. Default: nowhere. */
  readonly metrics?: Metrics;
  /** Receives commit statistics from `disk`, for the metrics. */
  readonly storeMeter?: StoreMeter;
  /** False turns off operation counting, in order to measure its overhead. */
  readonly countsOperations?: boolean;
  /** host:port of this process's HTTP metrics; empty (the default) if it serves none. */
  readonly metricsAddress?: string;
  /** Events from before this start that must be reported. */
  readonly earlierEvents?: readonly EarlierEvent[];
  /** Ends the wait for the SuperNode at the very first start. */
  readonly signal?: CancelSignal;
  /**
   * Called at most once, when the node cannot continue because a disk write failed or the cluster refuses it. The node
   * acknowledges nothing more: close it, and exit if it has its own process. If `details.storeFault` is set, start it
   * again to learn whether the store may be set aside.
   */
  readonly onFatal: (error: QuorumError) => void;
  /** Called at most once, when the node has left its cluster as requested. Its data is no longer needed. Close it. */
  readonly onLeft?: () => void;
}
