/** The settings of each role: those that the server chooses, and those that it passes on. Pure. */
import { join } from "node:path";
import { hostIn } from "@quorumfs/core";
import type { flags as dataNodeFlags } from "@quorumfs/datanode/config";
import type { flags as gatewayFlags } from "@quorumfs/s3-gateway/config";
import type { FlagValues } from "@quorumfs/service/flags";
import type { flags as superNodeFlags } from "@quorumfs/supernode/config";
import { addressAt, endpointsOf, isWildcard, portOffsets, type ServerConfig } from "./config.js";
import { copyDirectoryName } from "./disks/server-copy.js";
import type { Role } from "./flags.js";
import { joinCommand } from "./join-command.js";
import type { MinioSettings } from "./minio/settings.js";
import type { consoleFlags } from "./supernode/console-flags.js";

export function superNodeSettings(
  config: ServerConfig,
  { isFounding, secretFile }: { readonly isFounding: boolean; readonly secretFile: string },
): Partial<FlagValues<typeof superNodeFlags & typeof consoleFlags>> {
  const { self, listen, minio, disks } = config;
  return {
    ...sharedSettings("supernode", config),
    port: self.port,
    advertise: addressAt(self),
    tls: "required",
    "tls-name": [...config.tlsNames],
    "secret-file": secretFile,
    // Only when founding: the number that the cluster has stored may have changed since.
    ...(isFounding && { replicas: config.firstProtection.replicas }),
    // Any SuperNode may be leading when the last machine joins.
    survive: config.firstProtection.survives,
    "survive-implied": config.firstProtection.command === undefined,
    "initial-nodes": config.peers.length,
    "copy-dir": config.keepsCopiesOnDisks ? disks.map((disk) => join(disk, copyDirectoryName)).join(",") : "",
    "console-host": minio?.console.host ?? listen,
    "console-port": String(consolePortOf(config)),
    "console-join-command": joinCommand(config),
    "console-login": minio?.root.isEnabled ? "root-user" : config.firstKey ? "first-key" : "key",
  };
}

export function dataNodeSettings(config: ServerConfig): Partial<FlagValues<typeof dataNodeFlags>> {
  const { self, listen } = config;
  return {
    ...sharedSettings("datanode", config),
    port: self.port + portOffsets.datanode,
    advertise: addressAt(self, "datanode"),
    supernode: endpointsOf(config).join(","),
    "socket-dir": join(config.dataDirectory, "sockets"),
    "metrics-host": listen,
    "metrics-port": String(self.port + portOffsets.dataNodeMetrics),
  };
}

export function gatewaySettings(config: ServerConfig): Partial<FlagValues<typeof gatewayFlags>> {
  const { self, listen, minio } = config;
  const { machine } = config.givenFor("datanode");
  return {
    ...(config.oneProcess && { "s3-threads": "1" }),
    ...sharedSettings("s3", config),
    host: minio?.s3Host ?? listen,
    "also-host": minio ? otherS3HostsOf(minio) : [],
    port: config.s3Port,
    endpoint: [...endpointsOf(config)],
    "console-url": consoleUrlOf(config, consolePortOf(config)),
    "socket-dir": join(config.dataDirectory, "sockets"),
    beside: typeof machine === "string" && machine !== "" ? machine : hostIn(addressAt(self)),
    "tls-name": [...config.tlsNames, self.host],
    "metrics-host": listen,
    "metrics-port": String(self.port + portOffsets.s3Metrics),
  };
}

/** As in MinIO, health checks can ask localhost. But servers on 127.0.0.2 and 127.0.0.1 may share a port. */
function otherS3HostsOf({ s3Host, s3Addresses = [] }: MinioSettings): string[] {
  const loopbacks = /^(::$|127\.(?!0\.0\.1$))/.test(s3Host) ? [] : ["127.0.0.1", "::1"];
  return [...new Set([...s3Addresses, ...loopbacks])];
}

function sharedSettings(role: Role, config: ServerConfig) {
  return {
    ...config.givenFor(role),
    host: config.listen,
    "data-dir": join(config.dataDirectory, role),
    "log-dir": config.logDirectory,
    "log-level": config.logLevel,
    "log-format": config.logFormat,
  };
}

function consolePortOf({ minio, self }: ServerConfig): number | "off" {
  return minio?.console.port ?? self.port + portOffsets.console;
}

/** A browser keeps the host by which it has reached S3, so the console must listen there too. */
function consoleUrlOf({ minio }: ServerConfig, port: number | "off"): string {
  const listensThere =
    !minio ||
    isWildcard(minio.console.host) ||
    [minio.s3Host, ...(minio.s3Addresses ?? [])].includes(minio.console.host);
  return minio?.redirectUrl ?? (listensThere ? `:${port}` : "");
}
