import { isDeepStrictEqual } from "node:util";
import { hostOf, isDataNodeTooOld, type NodeId, nodeId, ownClusterVersion } from "@quorumfs/core";
import { type JoinRequest, NodeRole } from "@quorumfs/proto";
import { StoredRow } from "./stored-row.js";

/**
 * - `active`: holds its share of the partitions, or gets it with the next layout.
 * - `draining`: gives its partitions away.
 * - `leaving`: gives them away, and then leaves the cluster.
 * - `lost`: never votes again, even if a node returns under its number.
 */
export const roles = ["active", "draining", "leaving", "lost"] as const;
export type Role = (typeof roles)[number];

/** A DataNode as of its last Join. */
export interface Member {
  readonly id: NodeId;
  /**
   * The 16-byte id of its store. A different store means a different node. Empty if unknown; it is then taken from the
   * next Join.
   */
  readonly storeId: Uint8Array;
  readonly address: string;
  readonly zone: string;
  /** See `hostOf`. Stored, because a displaced node loses its address. */
  readonly host?: string;
  /** Absent if the node has no machine name. */
  readonly machine?: string;
  /** With `machine`: how many DataNodes were started together with this one, itself included. */
  readonly processes?: number;
  /** The path of its disk, if it was started with `--disks`. */
  readonly disk?: string;
  readonly capacityBytes: number;
  /** How many times it has started with this store. */
  readonly incarnation: number;
  readonly version: string;
  /** The 16-byte random id of the run that joined; empty if it is not known. */
  readonly runId: Uint8Array;
  /** How many commits its store is known to have. */
  readonly commits: number;
  readonly role: Role;
  /** The DataNode that took over its address with another store while it was down; 0 if there is none. */
  readonly displacedBy: number;
  /** The host:port of its HTTP metrics; empty if it serves none. */
  readonly metricsAddress: string;
  /** The cluster version of its release. */
  readonly clusterVersion: number;
  /** Present if it encrypts what it stores. */
  readonly encrypts?: true;
  /** The id in its certificate; empty if it has none, and speaks plaintext. */
  readonly certificateId: string;
  /**
   * Present if its last Join was refused because its store was an old copy. It then needs its certificate for a new
   * store.
   */
  readonly isRolledBack?: true;
  /** Present if an operator has stopped its replacement. It is left alone until it has been up again. */
  readonly isExcused?: true;
}

/** A DataNode that has left. Its number is never reused, and its store is refused. */
export interface FormerNode {
  readonly id: NodeId;
  /** Empty if it is not known. */
  readonly storeId: Uint8Array;
  readonly leftAtMs: number;
  /** Present if a bucket was audited when it left, and it has not handed its audit log over. */
  readonly wasAudited?: true;
  /** Present if it was declared lost: the id of its certificate, which is no longer accepted. */
  readonly lostCertificateId?: string;
}

/** The row's name for the cluster version is `fileRules`. */
export function encodeMember({ storeId, runId, clusterVersion, ...rest }: Member): Uint8Array {
  const row = { ...rest, fileRules: clusterVersion, storeId: storeId.toHex(), runId: runId.toHex() };
  return Buffer.from(JSON.stringify(row));
}

/** @throws QuorumError `corrupt` */
export function decodeMember(bytes: Uint8Array): Member {
  const row = new StoredRow("a DataNode", bytes);
  const machine = row.optionalText("machine");
  const host = row.optionalText("host");
  const disk = row.optionalText("disk");
  const release = { version: row.text("version"), clusterVersion: row.optionalCount("fileRules") };
  return {
    id: nodeId(row.count("id")),
    storeId: row.bytes("storeId"),
    address: row.text("address"),
    zone: row.text("zone"),
    ...(host !== "" && { host }),
    ...(machine !== "" && { machine, processes: row.optionalCount("processes") }),
    ...(disk !== "" && { disk }),
    capacityBytes: row.count("capacityBytes"),
    incarnation: row.count("incarnation"),
    version: release.version,
    runId: row.bytes("runId"),
    commits: row.count("commits"),
    role: row.oneOf("role", roles),
    displacedBy: row.count("displacedBy"),
    metricsAddress: row.optionalText("metricsAddress"),
    // A member that was too old when it last ran is refused until it has been upgraded, so it holds nobody back.
    clusterVersion: isDataNodeTooOld(release) ? ownClusterVersion : release.clusterVersion,
    ...(row.optionalFlag("encrypts") && { encrypts: true }),
    certificateId: row.optionalText("certificateId"),
    ...(row.optionalFlag("isRolledBack") && { isRolledBack: true }),
    ...(row.optionalFlag("isExcused") && { isExcused: true }),
  };
}

export function encodeFormer({ storeId, ...rest }: FormerNode): Uint8Array {
  return Buffer.from(JSON.stringify({ ...rest, storeId: storeId.toHex() }));
}

/** @throws QuorumError `corrupt` */
export function decodeFormer(bytes: Uint8Array): FormerNode {
  const row = new StoredRow("a DataNode that has left", bytes);
  const lostCertificateId = row.optionalText("lostCertificateId");
  return {
    id: nodeId(row.count("id")),
    storeId: row.bytes("storeId"),
    leftAtMs: row.count("leftAtMs"),
    ...(row.optionalFlag("wasAudited") && { wasAudited: true }),
    ...(lostCertificateId !== "" && { lostCertificateId }),
  };
}

/** A machine name that the DataNode generated itself does not identify its host; its address does. */
export function memberOf(join: JoinRequest, { role, certificateId }: Pick<Member, "role" | "certificateId">): Member {
  const {
    storeId,
    address,
    zone,
    capacityBytes,
    incarnation,
    version,
    runId,
    commits,
    metricsAddress,
    clusterVersion,
  } = join;
  const id = nodeId(join.nodeId);
  return {
    id,
    storeId,
    address,
    zone,
    host: hostOf({ address, machine: join.machineGenerated === true ? undefined : join.machine }),
    ...(join.machine !== undefined && { machine: join.machine, processes: join.processes ?? 1 }),
    ...(join.disk !== undefined && { disk: join.disk }),
    capacityBytes,
    incarnation,
    version,
    runId,
    commits,
    role,
    displacedBy: 0,
    metricsAddress,
    clusterVersion,
    ...(join.encrypts === true && { encrypts: true }),
    certificateId,
  };
}

/** Compares two records of a member, ignoring the commit count, which grows constantly. */
export function isUnchanged(before: Member, after: Member): boolean {
  const stored = (member: Member): unknown => decodeMember(encodeMember({ ...member, commits: 0 }));
  return isDeepStrictEqual(stored(before), stored(after));
}

export const roleToWire: Readonly<Record<Role, NodeRole>> = {
  active: NodeRole.NODE_ROLE_ACTIVE,
  draining: NodeRole.NODE_ROLE_DRAINING,
  leaving: NodeRole.NODE_ROLE_LEAVING,
  lost: NodeRole.NODE_ROLE_LOST,
};

/** Undefined for an unknown role. */
export function roleFromWire(wire: NodeRole): Role | undefined {
  return roles.find((role) => roleToWire[role] === wire);
}
