import { checkQuorum, completeQuorum, invalidArgument, isLoopback, requireWholeNumber } from "@quorumfs/core";
import type { LogLevel } from "@quorumfs/service/log";

/** The validated configuration of `quorumfs-local`. */
export interface LocalConfig {
  readonly nodes: number;
  readonly superNodes: number;
  readonly replicas: number;
  readonly host: string;
  readonly insecure?: true;
  readonly port: number;
  /** If undefined, the system's temporary directory is used. */
  readonly dataDir: string | undefined;
  /** DataNodes are assigned to these zones round-robin. Empty means a single zone. */
  readonly zones: readonly string[];
  /** Data goes into a new directory below `dataDir`, removed at the end. */
  readonly ephemeral: boolean;
  readonly encrypt?: true;
  readonly lifecycleDay?: string;
  readonly logLevel: LogLevel;
  /** The next free port is used if this one is taken. Undefined disables the console. */
  readonly consolePort: number | undefined;
  /** The next free port is used if this one is taken. Undefined disables the S3 gateway. */
  readonly s3Port: number | undefined;
  readonly websitePort?: number;
}

export interface LocalSettings {
  readonly nodes: number;
  readonly supernodes?: number;
  readonly replicas: number | undefined;
  readonly host: string;
  readonly insecure?: boolean;
  readonly port: number;
  readonly dataDir: string | undefined;
  /** Separated by commas. */
  readonly zones: string;
  readonly ephemeral: boolean;
  readonly encrypt?: boolean;
  readonly lifecycleDay?: string | undefined;
  readonly logLevel: LogLevel;
  /** A number, or `off`. If undefined, it is derived from the SuperNode's port. */
  readonly consolePort: string | undefined;
  /** Same format as {@link consolePort}. */
  readonly s3Port: string | undefined;
  /** A number, or `off`, which is the default. */
  readonly websitePort?: string | undefined;
}

/** The SuperNode's default port is 7000, its console's 7080. */
const consolePortOffset = 80;
/** With the SuperNode's default port, this gives 9000, which other S3 stores use too. */
const s3PortOffset = 2000;

/** With more processes than this, the machine becomes the bottleneck. */
const nodesMax = 50;
const portMax = 65_535;
export const defaultDataDir = "data";

/** @throws QuorumError `invalid_argument` */
export function checkLocalSettings(settings: LocalSettings): LocalConfig {
  const { nodes, supernodes: superNodes = 1, host, port, dataDir, ephemeral, logLevel } = settings;
  requireWholeNumber("--nodes", nodes, { max: nodesMax });
  // Leave room above --port for the other members. Extra SuperNodes listen between the DataNodes and the console.
  requireWholeNumber("--port", port, { max: portMax - (superNodes > 1 ? consolePortOffset : nodes) });
  if (!isLoopback(host) && settings.insecure !== true) {
    throw invalidArgument(
      `a local cluster has no TLS, so everybody who reaches ${host} could read and change all files; ` +
        "run quorumfs-server instead, or add --insecure if you trust everybody on the network",
    );
  }
  const replicas = settings.replicas ?? Math.min(3, nodes);
  checkQuorum(completeQuorum({ replicas }));
  if (replicas > nodes) {
    throw invalidArgument(`--replicas ${replicas} needs at least ${replicas} DataNodes, but --nodes is ${nodes}`);
  }
  const fallbackDir = ephemeral ? undefined : defaultDataDir;
  const zones = settings.zones.split(",").map((zone) => zone.trim());
  const zoneNames = zones.filter((zone) => zone !== "");
  const consolePort = portOf("--console-port", settings.consolePort, port + consolePortOffset);
  const s3Port = portOf("--s3-port", settings.s3Port, port + s3PortOffset);
  const websitePort = portOf("--website-port", settings.websitePort ?? "off", 0);
  if (websitePort !== undefined && s3Port === undefined) throw invalidArgument("--website-port needs the S3 gateway");
  const ports = { port, consolePort, s3Port, ...(websitePort !== undefined && { websitePort }) };
  return {
    nodes,
    superNodes,
    replicas,
    host,
    ...(settings.insecure === true && { insecure: true }),
    ...ports,
    dataDir: dataDir ?? fallbackDir,
    zones: zoneNames,
    ephemeral,
    ...(settings.encrypt === true && { encrypt: true }),
    ...(settings.lifecycleDay !== undefined && { lifecycleDay: settings.lifecycleDay }),
    logLevel,
  };
}

function portOf(flag: string, text: string | undefined, defaultPort: number): number | undefined {
  if (text === undefined) return Math.min(defaultPort, portMax);
  if (text === "off") return undefined;
  const value = Number(text);
  if (/^\d+$/.test(text) && value <= portMax) return value;
  throw invalidArgument(`${flag} must be a number up to ${portMax}, or off`);
}
