/** The flags of `quorumfs-server`: its own, and those of its processes, which it passes on. */
import { flags as dataNodeFlags } from "@quorumfs/datanode/config";
import { flags as gatewayFlags } from "@quorumfs/s3-gateway/config";
import { logFlags } from "@quorumfs/service/flags";
import type { Settings } from "@quorumfs/service/settings";
import { flags as superNodeFlags } from "@quorumfs/supernode/config";
import { consoleFlags } from "./supernode/console-flags.js";

export const firstPortDefault = 7000;

export const ownFlags = {
  peers: {
    type: "string",
    array: true,
    default: [],
    defaultDescription: "only this machine",
    describe: "HOST[:PORT],... of the machines, in the same order on each; one that is not listed only joins",
  },
  "secret-file": {
    type: "string",
    defaultDescription: "without --peers: a new one, in --data-dir",
    describe: "File with the secret that all machines share; `quorumfs secret` makes one",
  },
  host: {
    type: "string",
    defaultDescription: "the one of --peers that is this machine, or 127.0.0.1",
    describe: "Address or name at which others reach this machine",
  },
  listen: {
    type: "string",
    defaultDescription: "--host, or 0.0.0.0 if that is a name",
    describe: "Address to listen on",
  },
  port: {
    type: "number",
    defaultDescription: String(firstPortDefault),
    describe:
      "First port; the ports up to 180 above it move with it. A second server with MinIO's command finds a free one",
  },
  "s3-port": { type: "number", default: 9000, describe: "Port for S3 clients" },
  "one-process": {
    type: "boolean",
    defaultDescription: "on a single machine without --disks and --processes",
    describe: "Run all roles on one thread, which needs less memory and CPU time; a disk that hangs can stop them all",
  },
  "data-dir": { type: "string", default: "data/server", describe: "Directory for everything that is not on --disks" },
  supernodes: {
    type: "number",
    defaultDescription: "3; 5 in a cluster founded with five replicas",
    describe: "This many --peers run a SuperNode and the console, spread over their zones: 1, 3 or 5",
  },
  replicas: {
    type: "number",
    defaultDescription: "what --survive needs, or 3, or as many as there are --peers, or disks in a single machine",
    describe: "Copies of each file in a new cluster; `quorumfs layout apply --replicas` changes it later",
  },
  survive: {
    type: "number",
    defaultDescription: "2 with six or more --peers, unless --replicas is given",
    describe:
      "Machines, or disks of a single machine, that a new cluster survives losing; `quorumfs protect` changes it later",
  },
  rebalance: {
    type: "boolean",
    default: false,
    describe:
      "When this machine or one of its disks is new, run `quorumfs layout apply` automatically, and raise the copies to --replicas; on with MinIO's command",
  },
  "access-key": {
    type: "string",
    defaultDescription: "none",
    describe: "Id of an access key for all buckets, named `default`, which is created or changed to match",
  },
  "secret-key": {
    type: "string",
    defaultDescription: "none",
    describe: "The secret of --access-key; safer in the environment, because others can see flags",
  },
  buckets: {
    type: "string",
    array: true,
    default: [],
    defaultDescription: "none",
    describe: "NAME,... of buckets to create unless they exist",
  },
  "tls-name": {
    ...gatewayFlags["tls-name"],
    describe: "Further names and addresses under which S3 clients and browsers reach this machine",
  },
  ...logFlags,
  "log-dir": { type: "string", defaultDescription: "logs, in --data-dir", describe: "Directory of log files" },
} as const;

/** The flags that the server sets itself, or that do not apply to its child processes. */
const managedFlags: ReadonlySet<string> = new Set([
  ...Object.keys(ownFlags),
  ...["advertise", "join", "supernode", "endpoint", "metrics-host", "metrics-port", "node-id", "initial-nodes"],
  ...["tls", "insecure", "authority-dir", "spare", "count-operations", "socket-dir", "copy-dir"],
  ...["console-host", "console-port", "console-token", "console-token-file", "console-login"],
  ...["console-url", "console-join-command", "beside", "survive-implied", "also-host"],
]);

function withoutManagedFlags(all: Settings): Settings {
  return Object.fromEntries(Object.entries(all).filter(([name]) => !managedFlags.has(name)));
}

export type Role = "supernode" | "datanode" | "s3";

/** The flags that are passed unchanged to each process. */
export const passedFlags: Readonly<Record<Role, Settings>> = {
  supernode: withoutManagedFlags({ ...superNodeFlags, ...consoleFlags }),
  datanode: withoutManagedFlags(dataNodeFlags),
  s3: withoutManagedFlags(gatewayFlags),
};

export const flags = { ...ownFlags, ...passedFlags.datanode, ...passedFlags.s3, ...passedFlags.supernode };
