/** The command line of each process that the server runs. Pure. */
import { join } from "node:path";
import { addressAt, endpointsOf, isWildcard, portOffsets, type ServerConfig } from "./config.js";
import { copyDirectoryName } from "./disks/server-copy.js";
import type { Role } from "./flags.js";
import { joinCommand } from "./join-command.js";

export interface LaunchContext {
  /** Whether this machine is creating a new cluster. */
  readonly isFounding: boolean;
  readonly secretFile: string;
}

/**
 * After a start, a DataNode waits for its peers before it votes. Other machines may still be booting, but a machine's
 * own disks start together, and a dead one should not keep the others from serving for a minute.
 */
const ownDisksWait = "10s";

export function commandLine(role: Role, config: ServerConfig, context: LaunchContext): readonly string[] {
  const settings = {
    host: config.listen,
    "data-dir": join(config.dataDirectory, role),
    "log-dir": config.logDirectory,
    "log-level": config.logLevel,
    "log-format": config.logFormat,
    ...roleSettings(role, config, context),
  };
  // An empty value leaves the flag out.
  const nonEmptySettings = Object.entries(settings).filter(([, value]) => value !== "");
  return [...nonEmptySettings.map(([name, value]) => `--${name}=${value}`), ...config.passedOn[role]];
}

/** The settings that others must not see in the list of processes. */
export function roleEnvironment(role: Role, { gatewaySecrets }: ServerConfig): Readonly<Record<string, string>> {
  // They are those of the named keys, which the console needs too.
  const secrets = role === "datanode" ? [] : Object.entries(gatewaySecrets);
  return Object.fromEntries(secrets.map(([name, secret]) => [name, secret.reveal()]));
}

function roleSettings(role: Role, config: ServerConfig, { isFounding, secretFile }: LaunchContext) {
  const { self, listen, tlsNames, minio } = config;
  const superNodes = endpointsOf(config).join(",");
  const socketDirectory = join(config.dataDirectory, "sockets");
  const consolePort = minio?.console.port ?? self.port + portOffsets.console;
  switch (role) {
    case "supernode":
      return {
        port: self.port,
        advertise: addressAt(self),
        tls: "required",
        "tls-name": tlsNames.join(","),
        "secret-file": secretFile,
        // Only when founding: the number that the cluster has stored may have changed since.
        replicas: isFounding ? config.replicas : "",
        "initial-nodes": config.peers.length,
        "copy-dir": config.keepsCopiesOnDisks
          ? config.disks.map((disk) => join(disk, copyDirectoryName)).join(",")
          : "",
        "console-host": minio?.console.host ?? listen,
        "console-port": consolePort,
        "console-join-command": joinCommand(config),
        "console-login": minio?.root.isEnabled ? "root-user" : config.firstKey ? "first-key" : "",
      };
    case "datanode":
      return {
        port: self.port + portOffsets.datanode,
        advertise: addressAt(self, "datanode"),
        supernode: superNodes,
        "socket-dir": socketDirectory,
        "metrics-host": listen,
        "metrics-port": self.port + portOffsets.dataNodeMetrics,
        "witness-wait": waitsOnlyForOwnDisks(config) ? ownDisksWait : "",
      };
    case "s3":
      return {
        host: minio?.s3Host ?? listen,
        port: config.s3Port,
        processes: config.s3Processes,
        endpoint: superNodes,
        "console-url": consoleUrlOf(config, consolePort),
        "socket-dir": socketDirectory,
        "tls-name": [...tlsNames, self.host].join(","),
        "metrics-host": listen,
        "metrics-port": self.port + portOffsets.s3Metrics,
      };
  }
}

/** A browser keeps the host by which it has reached S3, so the console must listen there too. */
function consoleUrlOf({ minio }: ServerConfig, port: number | "off"): string {
  const listensThere = !minio || isWildcard(minio.console.host) || minio.console.host === minio.s3Host;
  return minio?.redirectUrl ?? (listensThere ? `:${port}` : "");
}

function waitsOnlyForOwnDisks({ peers, self, disks, passedOn }: ServerConfig): boolean {
  const isChosen = passedOn.datanode.some((arg) => arg.startsWith("--witness-wait="));
  return !isChosen && disks.length > 1 && peers.every((peer) => peer === self);
}
