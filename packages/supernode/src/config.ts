import { join as joinPath, resolve } from "node:path";
import {
  checkQuorum,
  dayMs,
  invalidArgument,
  parseDuration,
  parseEndpoint,
  partitionCount,
  replicasToSurvive,
  requireWholeNumber,
  survivesMax,
  parseKeepDuration,
} from "@quorumfs/core";
import type { EncryptionSettings } from "@quorumfs/platform";
import { parseTlsNames } from "@quorumfs/security";
import {
  encryptionFlags,
  encryptionOf,
  type FlagValues,
  type LogConfig,
  logConfigOf,
  logFlags,
} from "@quorumfs/service/flags";
import { tlsFlags, type TlsSettings } from "./authority/tls-setting.js";

/** A SuperNode's settings. */
export interface SuperNodeConfig {
  readonly host: string;
  /** 0 takes any free port. */
  readonly port: number;
  /**
   * host:port under which others reach this SuperNode when there are several. If empty, the address that it listens on
   * is used.
   */
  readonly advertise?: string;
  /** host:port of SuperNodes whose cluster this one joins if its store is empty. */
  readonly join?: readonly string[];
  /** Joins without a vote, until an operator gives it one. */
  readonly spare?: boolean;
  /** With `reseedFrom`, after a majority of several SuperNodes was lost: the generation of the new group. */
  readonly generation?: number;
  /**
   * N, the number of DataNodes that hold each file, for a new cluster; later only a layout change alters it. 0 means
   * the stored value, or 3 for a new cluster.
   */
  readonly replicas: number;
  /**
   * How many machines, or disks of a single one, a new cluster survives losing. It gets the default scheme for that,
   * and the N unless `replicas` is given. Default: 0, which means N copies.
   */
  readonly survives?: number;
  /** Whether nobody has asked for `survives`, so that neither N nor an existing cluster need meet it. */
  readonly isSurvivesImplied?: boolean;
  /** The number of partitions; fixed at creation. Fewer are cheaper, but spread the files less evenly. */
  readonly partitions: number;
  /** How many DataNodes must have joined before files are spread over them; 0 means as many as there are replicas. */
  readonly initialNodes: number;
  /** Whether a new cluster has the bucket `files`. Default: true. */
  readonly hasFirstBucket?: boolean;
  /** New buckets treat policies and leading slashes as MinIO does. Default: false. */
  readonly hasMinioRules?: boolean;
  /** A DataNode that is silent for this long is suspect. */
  readonly suspectAfterMs: number;
  /** A DataNode that is silent for this long is down. */
  readonly downAfterMs: number;
  /** A DataNode that is down for this long is removed from the layout, if enough others are up. 0 turns this off. */
  readonly deadAfterMs: number;
  /** A DataNode may join at a new address once the old one has been silent for this long. Default: 30 s; 0 in `startCluster`. */
  readonly movedAfterMs?: number;
  /**
   * host:port of DataNodes to rebuild the store from, if it is behind their view of the cluster. If empty, the store is
   * never rebuilt.
   */
  readonly reseedFrom: readonly string[];
  /** With `reseedFrom`: the numbers of DataNodes that are gone for good, and are declared lost. */
  readonly reseedLost?: readonly number[];
  /** How often watchers are sent the nodes' load. */
  readonly loadsEveryMs: number;
  /** How long deleting a bucket waits for the DataNodes to learn of it. */
  readonly deletionTimeoutMs: number;
  /** The length of a day in lifecycle rules. Only tests shorten it. */
  readonly lifecycleDayMs: number;
}

/** More DataNodes than the design is meant for. It bounds the size of the cluster view that watchers get. */
export const nodesMax = 1000;

/** Long enough for a machine to reboot, so that a reboot does not move its data. */
export const deadAfterMsDefault = 15 * 60_000;

/** The replica count of a new cluster. Three replicas survive the loss of one node. */
export const replicasDefault = 3;

/**
 * Fills in the defaults and checks what was given, once.
 *
 * @throws QuorumError `invalid_argument`
 */
export function superNodeConfig(given: Partial<SuperNodeConfig> = {}): SuperNodeConfig {
  const config: SuperNodeConfig = {
    host: "127.0.0.1",
    port: 0,
    replicas: 0,
    partitions: partitionCount,
    initialNodes: 0,
    // More than two heartbeats of half a second, so that a single late one changes nothing.
    suspectAfterMs: 1000,
    // Including the time until a heartbeat is due, a dead node is known within 3 s.
    downAfterMs: 2500,
    deadAfterMs: deadAfterMsDefault,
    reseedFrom: [],
    loadsEveryMs: 1000,
    deletionTimeoutMs: 10_000,
    lifecycleDayMs: dayMs,
    ...given,
  };
  requireWholeNumber("the port", config.port, { min: 0, max: 65_535 });
  requireWholeNumber("the number of partitions", config.partitions, { min: 1, max: partitionCount });
  requireWholeNumber("the number of initial nodes", config.initialNodes, { min: 0, max: nodesMax });
  requireWholeNumber("the time until a node is suspect, in ms,", config.suspectAfterMs, { min: 1, max: 60_000 });
  requireWholeNumber("the time until a node is down, in ms,", config.downAfterMs, {
    min: config.suspectAfterMs,
    max: 600_000,
  });
  requireWholeNumber("the time until a node is dead, in ms,", config.deadAfterMs, { min: 0, max: 30 * 24 * 3_600_000 });
  requireWholeNumber("the time until a node may move, in ms,", config.movedAfterMs ?? 0, { min: 0, max: 600_000 });
  if (config.deadAfterMs !== 0 && config.deadAfterMs < config.downAfterMs) {
    throw invalidArgument(
      `the time until a node is dead must be at least the time until it is down, ${config.downAfterMs} ms`,
    );
  }
  requireWholeNumber("the interval of loads in ms", config.loadsEveryMs, { min: 1, max: 60_000 });
  requireWholeNumber("the timeout of deletions in ms", config.deletionTimeoutMs, { min: 1, max: 600_000 });
  requireWholeNumber("the length of a lifecycle day in ms", config.lifecycleDayMs, { min: 100, max: dayMs });
  if (config.replicas !== 0) checkQuorum({ replicas: config.replicas, read: config.replicas, write: config.replicas });
  if (config.initialNodes > 1 && config.initialNodes < config.replicas) {
    throw invalidArgument(`${config.initialNodes} DataNodes cannot hold ${config.replicas} replicas of a file`);
  }
  const { survives = 0 } = config;
  requireWholeNumber("the number of failures to survive", survives, { min: 0, max: survivesMax });
  if (!config.isSurvivesImplied && config.replicas !== 0 && config.replicas < replicasToSurvive(survives)) {
    throw invalidArgument(`--survive ${survives} needs --replicas ${replicasToSurvive(survives)} or more`);
  }
  checkGroupSettings(config);
  return config;
}

function checkGroupSettings(config: SuperNodeConfig): void {
  const { advertise = "", join = [], spare, generation = 0, reseedFrom, reseedLost = [] } = config;
  for (const address of advertise === "" ? join : [advertise, ...join]) parseEndpoint(address);
  requireWholeNumber("the generation", generation, { min: 0, max: 1_000_000 });
  for (const node of reseedLost)
    requireWholeNumber("the number of a lost DataNode", node, { min: 1, max: 0xffff_ffff });
  if (reseedLost.length > 0 && reseedFrom.length === 0) throw invalidArgument("--reseed-lost needs --reseed-from");
  if (spare && join.length === 0) throw invalidArgument("--spare needs --join");
  if (generation !== 0 && reseedFrom.length === 0) throw invalidArgument("--generation needs --reseed-from");
}

/** The flags of the command line, which can also be set in the environment or a file. */
export const flags = {
  host: { type: "string", default: "127.0.0.1", describe: "Address to listen on" },
  port: { type: "number", default: 7000, describe: "Port to listen on; 0: any free port" },
  advertise: {
    type: "string",
    default: "",
    defaultDescription: "--host, or the host name, and --port",
    describe: "HOST:PORT under which others reach this SuperNode when there are several",
  },
  join: {
    type: "string",
    default: "",
    defaultDescription: "none",
    describe: "HOST:PORT,... of running SuperNodes, or TOKEN@HOST:PORT with TLS: join their cluster",
  },
  spare: {
    type: "boolean",
    default: false,
    describe: "With --join: keep a copy, but do not vote until `quorumfs supernode add` or `replace`",
  },
  replicas: {
    type: "number",
    default: 0,
    defaultDescription: `${replicasDefault}, or what the cluster was created with`,
    describe:
      "N, the number of copies of each file in a new cluster; quorumfs layout apply --replicas changes it later",
  },
  survive: {
    type: "number",
    default: 0,
    defaultDescription: "none",
    describe:
      "Give a new cluster the N and default scheme that survive losing this many machines; quorumfs protect changes them later",
  },
  "survive-implied": {
    type: "boolean",
    default: false,
    describe: "Keep doctor from holding an existing cluster to --survive; quorumfs-server sets it for its default",
  },
  "initial-nodes": {
    type: "number",
    default: 0,
    defaultDescription: "same as --replicas",
    describe:
      "Number of DataNodes to wait for before the cluster starts storing files; a machine counts once, and with 1 its disks hold the copies",
  },
  "first-bucket": { type: "boolean", default: true, describe: "Give a new cluster the bucket `files`" },
  "minio-rules": {
    type: "boolean",
    default: false,
    describe: "New buckets behave as in MinIO: their policy binds only anonymous callers, and the key /a means a",
  },
  "dead-after": {
    type: "string",
    default: "15m",
    describe: "Replace a DataNode that has been down this long, if enough others are up; 0: never",
  },
  "lifecycle-day": {
    type: "string",
    default: "1d",
    describe:
      "Only for tests: the length of a day in lifecycle rules; with 10s, a rule of 30 days deletes after 5 minutes",
  },
  "reseed-from": {
    type: "string",
    array: true,
    default: [],
    defaultDescription: "none",
    describe: "HOST:PORT,... of DataNodes: rebuild a lost or outdated store from what they know",
  },
  "reseed-lost": {
    type: "string",
    default: "",
    defaultDescription: "none",
    describe: "With --reseed-from, if most DataNodes are gone for good: ID,... of those, which are declared lost",
  },
  generation: {
    type: "number",
    default: 0,
    defaultDescription: "none",
    describe: "With --reseed-from, after losing a majority of several SuperNodes: the number of the new group",
  },
  tls: {
    choices: tlsFlags,
    default: "auto",
    defaultDescription: "as before; a new cluster that other machines can reach requires it",
    describe: "Encrypt connections and check who calls; optional: also serve those without TLS, as with off",
  },
  insecure: {
    type: "boolean",
    default: false,
    describe: "Let other users and machines do everything without TLS or a key; only if you trust them all",
  },
  "tls-name": {
    type: "string",
    array: true,
    default: [],
    defaultDescription: "the host name and --host",
    describe: "Further names and addresses of this machine for its certificate",
  },
  "copy-dir": {
    type: "string",
    default: "",
    defaultDescription: "none",
    describe:
      "DIR,DIR,...: existing directories on other disks, in each of which a lone SuperNode keeps a copy of its store",
  },
  "authority-dir": {
    type: "string",
    default: "",
    defaultDescription: "authority, in --data-dir",
    describe: "Directory with the certificate and key that sign the certificates of this cluster",
  },
  "secret-file": {
    type: "string",
    describe: "File with a secret from `quorumfs secret`: the first administrator's key is the one that it stands for",
    defaultDescription: "a random key",
  },
  "data-dir": { type: "string", default: "data/supernode", describe: "Directory of the store" },
  ...encryptionFlags,
  ...logFlags,
} as const;

export type SuperNodeFlags = FlagValues<typeof flags>;

/** The settings of the process, as `--print-config` shows them. */
export interface BinaryConfig extends LogConfig {
  readonly superNode: SuperNodeConfig;
  readonly tls: TlsSettings;
  readonly secretFile: string | undefined;
  readonly dataDirectory: string;
  readonly copyDirectories: readonly string[];
  readonly encryption: EncryptionSettings;
}

/** @throws QuorumError `invalid_argument` */
export function binaryConfigOf(values: SuperNodeFlags): BinaryConfig {
  return {
    superNode: superNodeConfig({
      host: values.host,
      port: values.port,
      advertise: values.advertise,
      join: values.join === "" ? [] : values.join.replace(/^.*@/, "").split(",").map(parseEndpoint),
      spare: values.spare,
      generation: values.generation,
      replicas: values.replicas,
      survives: values.survive,
      isSurvivesImplied: values["survive-implied"],
      initialNodes: values["initial-nodes"],
      hasMinioRules: values["minio-rules"],
      hasFirstBucket: values["first-bucket"],
      deadAfterMs: values["dead-after"] === "0" ? 0 : parseDuration(values["dead-after"]),
      lifecycleDayMs: parseKeepDuration(values["lifecycle-day"]),
      reseedLost: values["reseed-lost"] === "" ? [] : values["reseed-lost"].split(",").map(Number),
      reseedFrom: values["reseed-from"].flatMap((text) => String(text).split(",")).filter((address) => address !== ""),
    }),
    tls: {
      flag: values.tls,
      join: values.join.includes("@") ? values.join : undefined,
      insecure: values.insecure,
      directory: resolve(
        values["authority-dir"] === "" ? joinPath(values["data-dir"], "authority") : values["authority-dir"],
      ),
      names: parseTlsNames(values["tls-name"]),
    },
    secretFile: values["secret-file"],
    dataDirectory: resolve(values["data-dir"]),
    copyDirectories: values["copy-dir"] === "" ? [] : values["copy-dir"].split(",").map((path) => resolve(path)),
    encryption: encryptionOf(values),
    ...logConfigOf(values),
  };
}
