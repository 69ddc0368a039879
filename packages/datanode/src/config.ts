import { resolve } from "node:path";
import {
  checkMachineName,
  invalidArgument,
  isWildcard,
  parseBytes,
  parseDuration,
  parseKeepDuration,
  parsePercentage,
} from "@quorumfs/core";
import type { EncryptionSettings } from "@quorumfs/platform";
import { parseJoin } from "@quorumfs/security";
import {
  encryptionFlags,
  encryptionOf,
  type FlagValues,
  type LogConfig,
  logConfigOf,
  logFlags,
  Secret,
} from "@quorumfs/service/flags";
import { processDirectory } from "./machine/adapters/machine-directory.js";
import { parseDisks } from "./machine/disks.js";
import { parseProcesses, type ProcessesSetting, type Slot } from "./machine/process-count.js";
import { type MetricsSettings, metricsSettings } from "./metrics-settings.js";
import type { AdmissionLimits } from "./serve/admission/admission.js";
import { tombstoneGraceMsDefault } from "./maintain/gc/tombstone-collector.js";
import { ownersPerSecondDefault } from "./maintain/reconcile/file-tasks.js";
import { voteTimeoutMsDefault } from "./vote/coordinator/vote-links.js";
import { compareEveryMsDefault } from "./maintain/resync/catch-up.js";
import { scrubPeriodMsDefault } from "./maintain/scrub/scrub.js";

/** For `quorumfs-server`, which lets empty disks join. */
export { parseRoster } from "./machine/adapters/machine-directory.js";
export { joinFile } from "./machine/disks.js";

/** The settings of a DataNode. */
export interface DataNodeConfig {
  readonly host: string;
  /** 0 picks any free port. */
  readonly port: number;
  /** host:port at which others reach this node. If empty, the address that it listens on is used. */
  readonly advertise: string;
  /** host:port of the SuperNode. */
  readonly supernode: string;
  /** The id to request at the first start; 0 lets the SuperNode choose. */
  readonly nodeId: number;
  /** Asks the cluster again to accept a store that it has permanently refused. */
  readonly forgiveStore: boolean;
  /** Lets a new node without encryption join a cluster whose DataNodes all encrypt. */
  readonly allowsPlaintext?: boolean;
  /**
   * How long the node waits after a start for all witnesses of its store, before one may do. May be infinite. If
   * undefined, only the nodes of a single machine stop waiting.
   */
  readonly witnessWaitMs: number | undefined;
  /** This node's failure zone. Replicas are spread over as many zones as possible. */
  readonly zone: string;
  /**
   * Nodes with the same machine name never hold the same file. If undefined, nodes that advertise the same host count
   * as one machine.
   */
  readonly machine: string | undefined;
  /**
   * Whether `machine` was generated to group the processes of one service. If so, nodes with the same advertised host
   * still count as one machine.
   */
  readonly isMachineGenerated?: boolean;
  /** How many nodes were started together with this one, itself included. */
  readonly processes: number;
  /** How many of those nodes share this node's volume and `capacityBytes`. Default: all of them. */
  readonly processesOnVolume?: number | undefined;
  /** This node's entry in `--disks`, for display. */
  readonly diskPath?: string | undefined;
  /** This node's share of the files, relative to the others'; 0 means the size of the volume. */
  readonly capacityBytes: number;
  /** A replica that has not answered a vote within this time counts as failed for that vote. */
  readonly voteTimeoutMs: number;
  /** How long the audit log keeps its entries. */
  readonly auditKeepMs: number;
  /** When the audit log exceeds this size, its oldest entries are deleted early. */
  readonly auditBytesMax: number;
  /** Interval between the starts of two scrubs; 0 scrubs only on request. */
  readonly scrubPeriodMs: number;
  /** How long an upload that no version references is kept after its last chunk or renewal. */
  readonly uploadLeaseMs: number;
  /** How long a chunk that is no longer referenced stays readable after its last read. */
  readonly retireAfterMs: number;
  /** How long the cluster must have been in sync before a quarantined chunk that no file needs is deleted. */
  readonly quarantineMs: number;
  /** Fraction of the volume. With less free space than this, new content goes to other nodes. */
  readonly fullBelow: number;
  /** Whether a copy of a chunk that this node has shares its file. If not, the start separates those that do. */
  readonly linksCopies: boolean;
  /** Rate, in files per second, at which expired uploads are checked, and all files with chunks after a scrub. */
  readonly ownersPerSecond: number;
  /** The maximum number of records per second that this node fetches when it catches up with other replicas. */
  readonly catchUpRecordsPerSecond: number;
  /** The same limit for content bytes. */
  readonly catchUpBytesPerSecond: number;
  /** How often replicas are compared when nothing else triggers it. */
  readonly compareEveryMs: number;
  /** Minimum age of a tombstone before it is collected. */
  readonly tombstoneGraceMs: number;
  readonly limits: AdmissionLimits;
}

const dayMs = 86_400_000;

/** A day, so that an upload that was interrupted in the evening can be resumed the next morning. */
const uploadLeaseMsDefault = dayMs;
/** Even a slow download pauses only seconds between two chunks that it reads from this node. */
const retireAfterMsDefault = 600_000;
/** Long enough for an operator to notice an alert and to undo a mistake. */
const quarantineMsDefault = 7 * dayMs;
/** Leaves room for records, repairs, and writes that arrive before others learn that this node is full. */
const fullBelowDefault = 0.05;

/** The highest values: the throttle of the background jobs decides. */
const catchUpRecordsPerSecondDefault = 1_000_000;
const catchUpBytesPerSecondDefault = 2 ** 40;

// PCI DSS requires three months of logs to be immediately available.
const auditKeepMsDefault = 90 * dayMs;
const auditBytesMaxDefault = 10 * 1024 ** 3;

// 4,096 operations of 1 KiB take a tenth of a second at full load. At 128 KiB each they would hold 512 MiB, so bytes
// are limited too.
const limitsDefault: AdmissionLimits = { operationsMax: 4096, contentBytesMax: 64 * 1024 * 1024 };

const zonePattern = /^[A-Za-z0-9._-]{1,64}$/;

/**
 * Fills in the defaults and validates the settings.
 *
 * @throws QuorumError `invalid_argument`
 */
export function dataNodeConfig(settings: Partial<DataNodeConfig> & { readonly supernode: string }): DataNodeConfig {
  const config: DataNodeConfig = {
    host: "127.0.0.1",
    port: 0,
    advertise: "",
    nodeId: 0,
    forgiveStore: false,
    witnessWaitMs: undefined,
    zone: "default",
    machine: undefined,
    processes: 1,
    capacityBytes: 0,
    voteTimeoutMs: voteTimeoutMsDefault,
    auditKeepMs: auditKeepMsDefault,
    auditBytesMax: auditBytesMaxDefault,
    scrubPeriodMs: scrubPeriodMsDefault,
    uploadLeaseMs: uploadLeaseMsDefault,
    retireAfterMs: retireAfterMsDefault,
    quarantineMs: quarantineMsDefault,
    fullBelow: fullBelowDefault,
    linksCopies: true,
    ownersPerSecond: ownersPerSecondDefault,
    catchUpRecordsPerSecond: catchUpRecordsPerSecondDefault,
    catchUpBytesPerSecond: catchUpBytesPerSecondDefault,
    compareEveryMs: compareEveryMsDefault,
    tombstoneGraceMs: tombstoneGraceMsDefault,
    limits: limitsDefault,
    ...settings,
  };
  requireInteger("port", config.port, { min: 0, max: 65_535 });
  requireInteger("node id", config.nodeId, { min: 0, max: 0xffff_ffff });
  requireInteger("capacity", config.capacityBytes, { min: 0, max: Number.MAX_SAFE_INTEGER });
  requireInteger("vote timeout in ms", config.voteTimeoutMs, { min: 10, max: 60_000 });
  requireInteger("time that audit entries are kept, in ms,", config.auditKeepMs, { min: dayMs, max: 3660 * dayMs });
  requireInteger("size of the audit log in bytes", config.auditBytesMax, { min: 1024, max: Number.MAX_SAFE_INTEGER });
  // Scrubbing continuously is pointless, and a period of over a year amounts to never.
  if (config.scrubPeriodMs !== 0) {
    requireInteger("scrub period in ms", config.scrubPeriodMs, { min: 1000, max: 366 * dayMs });
  }
  if (config.witnessWaitMs !== undefined && config.witnessWaitMs !== Infinity) {
    requireInteger("wait for a witness in ms", config.witnessWaitMs, { min: 0, max: 7 * dayMs });
  }
  requireInteger("upload lease in ms", config.uploadLeaseMs, { min: 1000, max: 366 * dayMs });
  requireInteger("time until retired chunks are deleted, in ms,", config.retireAfterMs, { min: 0, max: 366 * dayMs });
  requireInteger("quarantine period in ms", config.quarantineMs, { min: 1000, max: 3660 * dayMs });
  if (!(config.fullBelow >= 0 && config.fullBelow < 1)) {
    throw invalidArgument(
      `the share of the volume to keep free must be at least 0 and below 1, got ${config.fullBelow}`,
    );
  }
  requireInteger("rate of owner checks per second", config.ownersPerSecond, { min: 1, max: 10_000 });
  requireInteger("catch-up rate in records per second", config.catchUpRecordsPerSecond, { min: 1, max: 1_000_000 });
  requireInteger("catch-up rate in bytes per second", config.catchUpBytesPerSecond, { min: 1024, max: 2 ** 40 });
  requireInteger("interval between comparisons in ms", config.compareEveryMs, { min: 100, max: dayMs });
  requireInteger("grace period of tombstones in ms", config.tombstoneGraceMs, { min: 100, max: 366 * dayMs });
  requireInteger("limit of operations", config.limits.operationsMax, { min: 1, max: 1_000_000 });
  requireInteger("limit of content bytes", config.limits.contentBytesMax, { min: 1, max: Number.MAX_SAFE_INTEGER });
  for (const address of config.supernode.split(",")) requireAddress("SuperNode's address", address);
  if (config.advertise !== "") requireAddress("advertised address", config.advertise);
  if (config.advertise === "" && isWildcard(config.host)) {
    throw invalidArgument(
      `other machines cannot connect to ${config.host}; set --advertise HOST:PORT to an address that they can reach`,
    );
  }
  if (config.machine !== undefined) checkMachineName(config.machine);
  if (!zonePattern.test(config.zone)) {
    throw invalidArgument(
      `zone ${JSON.stringify(config.zone)} is not valid; use up to 64 letters, digits, dots, hyphens and underscores`,
    );
  }
  return config;
}

function requireAddress(what: string, address: string): void {
  const port = Number(/^(?:\[[0-9a-fA-F:.]+\]|[^:\s/]+):(\d{1,5})$/.exec(address)?.[1]);
  if (port >= 1 && port <= 65_535) return;
  throw invalidArgument(`the ${what} must be HOST:PORT, got ${JSON.stringify(address)}`);
}

function requireInteger(what: string, value: number, range: { readonly min: number; readonly max: number }): void {
  if (Number.isInteger(value) && value >= range.min && value <= range.max) return;
  throw invalidArgument(`the ${what} must be a whole number from ${range.min} to ${range.max}, got ${value}`);
}

const superNodeDefault = "127.0.0.1:7000";

/** The flags of the command line, which can also be set in the environment or a file. */
export const flags = {
  supernode: {
    type: "string",
    default: superNodeDefault,
    describe: "HOST:PORT,... of one or more SuperNodes; --join names one, too",
  },
  join: {
    type: "string",
    default: "",
    defaultDescription: "none",
    describe:
      "TOKEN@HOST:PORT from the SuperNode or `quorumfs token`: join a cluster with TLS; needed at the first start",
  },
  insecure: {
    type: "boolean",
    default: false,
    describe: "Serve everybody without TLS even if the cluster requires it; only to rebuild a lost SuperNode",
  },
  host: { type: "string", default: "127.0.0.1", describe: "Address to listen on" },
  port: { type: "number", default: 7001, describe: "Port to listen on; 0: any free port" },
  advertise: {
    type: "string",
    default: "",
    defaultDescription: "the address it listens on",
    describe: "HOST:PORT at which clients and other nodes reach this node",
  },
  "metrics-port": {
    type: "string",
    default: "",
    defaultDescription: "100 above --port, or any if that is taken",
    describe: "HTTP port of /metrics and /healthz; 0: any free port, off: none",
  },
  "metrics-host": { type: "string", default: "127.0.0.1", describe: "Address of /metrics" },
  "count-operations": {
    type: "boolean",
    default: true,
    describe: "Count operations for metrics, `top` and the console; turn off only to measure the overhead",
  },
  "node-id": { type: "number", default: 0, describe: "Node id to request at the first start; 0: any free id" },
  "forgive-store": {
    type: "boolean",
    default: false,
    describe: "Go on with an old store that the cluster cannot do without; only after restoring all its machines",
  },
  "allow-plaintext": {
    type: "boolean",
    default: false,
    describe: "Join without --encrypt-with although all other DataNodes encrypt their disks",
  },
  "witness-wait": {
    type: "string",
    default: "",
    defaultDescription: "until node trust; on one machine 60s, or 10s with --disks",
    describe:
      "How long a start waits for all nodes that can tell an old copy of the store, before one that saw its end will do; forever; 0 skips the check",
  },
  zone: {
    type: "string",
    default: "default",
    describe: "Zone of this node, such as its rack; copies of a file go to different zones",
  },
  processes: {
    type: "string",
    default: "",
    defaultDescription: "as many as last time, at first 1",
    describe: "Number of DataNode processes to run on consecutive ports, or auto for one per core",
  },
  disks: {
    type: "string",
    default: "",
    defaultDescription: "one store, in --data-dir",
    describe: "DIR,DIR,...: the mount points of this machine's disks; runs a DataNode on each, on consecutive ports",
  },
  machine: {
    type: "string",
    default: "",
    defaultDescription: "DataNodes that advertise the same host are one machine",
    describe: "Name of this machine; DataNodes with the same name never hold two copies of a file",
  },
  capacity: {
    type: "string",
    default: "",
    defaultDescription: "size of the volume",
    describe: "Capacity of this node, for example 500GiB; nodes with more capacity get more files",
  },
  "direct-io": {
    type: "boolean",
    default: true,
    describe:
      "Bypass the page cache for the journal, for uploads that keep above 16 MiB/s, and for the first read of an older large file",
  },
  "blocking-journal": {
    type: "boolean",
    default: true,
    describe:
      "Use the main thread to open chunks and, in a process of its own, to write the journal; turn off if the disk sometimes stalls",
  },
  "link-copies": {
    type: "boolean",
    default: true,
    describe: "Let a copied or moved file share its source's bytes on the disk; if off, only new copies get their own",
  },
  "scrub-period": {
    type: "string",
    default: "14d",
    describe:
      "Read and check everything on this node once per period, for example 14d or 12h; 0: only on `scrub start`",
  },
  "upload-lease": {
    type: "string",
    default: "24h",
    describe: "How long an interrupted upload can be resumed",
  },
  "retire-after": {
    type: "string",
    default: "10m",
    describe: "How long readers that have already started can still read overwritten or deleted content",
  },
  "quarantine-period": {
    type: "string",
    default: "7d",
    describe:
      "How long quarantined chunks that no file needs are kept; only time in which the cluster is in sync counts",
  },
  "full-below": {
    type: "string",
    default: "5%",
    describe: "Accept no new content when less than this share of the volume is free; reads and deletes still work",
  },
  "audit-keep": {
    type: "string",
    default: "90d",
    describe: "How long to keep the audit log of buckets that have one",
  },
  "audit-size": {
    type: "string",
    default: "10GiB",
    describe: "Size of the audit log beyond which its oldest entries are deleted earlier",
  },
  "data-dir": {
    type: "string",
    default: "data/datanode",
    describe: "Directory of this node's store, or with --disks of the list of disks; services cannot share one",
  },
  "socket-dir": {
    type: "string",
    default: "",
    defaultDescription: "none",
    describe:
      "With TLS: private directory for a socket, over which this machine's gateway transfers chunks unencrypted",
  },
  "metadata-dir": {
    type: "string",
    default: "",
    defaultDescription: "beside the chunks",
    describe:
      "Existing directory, on an SSD, for the records, indexes and small files of all processes and disks; they move there at the next start",
  },
  ...encryptionFlags,
  ...logFlags,
} as const;

/** The settings of the process, as `--print-config` shows them. */
export interface BinaryConfig extends LogConfig {
  readonly node: DataNodeConfig;
  readonly processes: ProcessesSetting;
  /** Absolute paths; empty without `--disks`. */
  readonly disks: readonly string[];
  /** Undefined if metrics are not served. */
  readonly metrics: MetricsSettings | undefined;
  readonly insecure: boolean;
  readonly join: Secret | undefined;
  readonly countsOperations: boolean;
  readonly directIo: boolean;
  readonly blockingJournal: boolean;
  readonly encryption: EncryptionSettings;
  readonly dataDirectory: string;
  /** Undefined if the store is in the data directory. */
  readonly metadataDirectory?: string | undefined;
  readonly socketDirectory?: string | undefined;
  /** `--data-dir`, if `dataDirectory` is that of one process or disk. */
  readonly machineDirectory?: string;
}

/** @throws QuorumError `invalid_argument` */
export function binaryConfigOf(values: FlagValues<typeof flags>): BinaryConfig {
  if (values.disks !== "" && values.processes !== "") {
    throw invalidArgument("--disks runs one process for each disk; leave out --processes");
  }
  return {
    node: dataNodeConfig({
      supernode: superNodeAddress(values),
      host: values.host,
      port: values.port,
      advertise: values.advertise,
      nodeId: values["node-id"],
      forgiveStore: values["forgive-store"],
      allowsPlaintext: values["allow-plaintext"],
      witnessWaitMs: parseWait(values["witness-wait"]),
      zone: values.zone,
      machine: values.machine === "" ? undefined : values.machine,
      capacityBytes: values.capacity === "" ? 0 : parseBytes(values.capacity),
      uploadLeaseMs: parseKeepDuration(values["upload-lease"]),
      retireAfterMs: parseDuration(values["retire-after"]),
      quarantineMs: parseKeepDuration(values["quarantine-period"]),
      fullBelow: parsePercentage(values["full-below"]),
      linksCopies: values["link-copies"],
      auditKeepMs: parseKeepDuration(values["audit-keep"]),
      auditBytesMax: parseBytes(values["audit-size"]),
      scrubPeriodMs: values["scrub-period"] === "0" ? 0 : parseDuration(values["scrub-period"]),
    }),
    processes: parseProcesses(values.processes),
    disks: parseDisks(values.disks, {
      "--data-dir": resolve(values["data-dir"]),
      "--log-dir": resolve(values["log-dir"]),
    }),
    metrics: metricsSettings({
      host: values["metrics-host"],
      port: values["metrics-port"],
      nodePort: values.port,
    }),
    insecure: values.insecure,
    join: values.join === "" ? undefined : new Secret(values.join),
    countsOperations: values["count-operations"],
    directIo: values["direct-io"],
    blockingJournal: values["blocking-journal"],
    encryption: encryptionOf(values),
    dataDirectory: resolve(values["data-dir"]),
    metadataDirectory: values["metadata-dir"] ? resolve(values["metadata-dir"]) : undefined,
    socketDirectory: values["socket-dir"] ? resolve(values["socket-dir"]) : undefined,
    ...logConfigOf(values),
  };
}

function parseWait(text: string): number | undefined {
  if (text === "") return undefined;
  if (text === "forever") return Infinity;
  return text === "0" ? 0 : parseDuration(text);
}

/** The address in `--join` is used only if `--supernode` has its default value. */
function superNodeAddress({ supernode, join }: { readonly supernode: string; readonly join: string }): string {
  return join === "" || supernode !== superNodeDefault ? supernode : parseJoin(join).address;
}

/** The processes of a machine take consecutive ports and node ids. */
export function configFor({ number, count, machine, disk }: Slot, config: BinaryConfig): BinaryConfig {
  const { node, metrics } = config;
  // A port or node id of 0 means "any free one", for every process.
  const forThisProcess = (first: number) => (first === 0 ? 0 : first + number - 1);
  return {
    ...config,
    node: dataNodeConfig({
      ...node,
      port: forThisProcess(node.port),
      advertise: node.advertise.replace(/\d+$/, (port) => String(forThisProcess(Number(port)))),
      nodeId: forThisProcess(node.nodeId),
      machine,
      isMachineGenerated: node.machine === undefined,
      processes: count,
      processesOnVolume: disk?.onVolume,
      diskPath: disk?.path,
    }),
    metrics: metrics && { ...metrics, port: forThisProcess(metrics.port) },
    join: disk?.joinToken === undefined ? config.join : new Secret(disk.joinToken),
    machineDirectory: config.dataDirectory,
    dataDirectory: disk?.path ?? processDirectory(config.dataDirectory, number),
  };
}
