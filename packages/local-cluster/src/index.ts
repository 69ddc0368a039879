export { describeExit, type Exit } from "@quorumfs/service/process";
export { type ClusterConsoleOptions, startCluster, type StartClusterOptions } from "./cluster/start-cluster.js";
export type {
  AddNodeOptions,
  DiskSnapshot,
  LocalCluster,
  LocalNode,
  LocalSuperNode,
  PartitionOptions,
  ReplacedDisk,
} from "./cluster/local-cluster.js";
export type { ClusterS3 } from "./cluster/gateway.js";
export type { DelayOptions, Direction, DropOptions, Fault } from "./faults/fault-table.js";
export type { Party, SuperNodeParty } from "./faults/party.js";
export { freePorts } from "./adapters/free-ports.js";
export { temporaryDirectory, type TemporaryDirectory } from "./adapters/temporary-directory.js";
export { copyDirectory, removeDirectory } from "./adapters/directories.js";
export { waitUntil } from "./cluster/wait-until.js";
export { partyName, superNodeParty } from "./faults/party.js";
export { binaryScript } from "./processes/binary-script.js";
export { ProcessMember } from "./processes/process-member.js";
