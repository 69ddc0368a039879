import { setMaxListeners } from "node:events";
import {
  type Clock,
  isAllowedInCluster,
  isDisplaced,
  minioDefaultPair,
  parseAccessRule,
  QuorumError,
  whereText,
} from "@quorumfs/core";
import { findMinioSurprises, type MinioSurprise } from "./check-minio-rules.js";
import type {
  AccessKeyInfo,
  ClusterEvent,
  ClusterStatus,
  GatewayInfo,
  GatewayKeys,
  LayoutInfo,
  LinkInfo,
  NodeDisk,
  NodeInfo,
  NodeProcess,
  OperationOptions,
  Placement,
  PlaintextCallerInfo,
  ProcessInfo,
  QuorumFs,
  SuperNodeInfo,
  SiteBucketStatus,
} from "@quorumfs/client";
import { reportedKeys } from "@quorumfs/client/keys";
import { siteBucketsOf } from "./check-sites.js";

/** What the doctor has gathered about the cluster. Every check is a pure function of it. */
export interface Facts {
  readonly endpoints: readonly string[];
  /** The versions of this command and of the Node.js that runs it. */
  readonly version: string;
  readonly runtimeVersion: string;
  readonly nowMs: number;
  readonly status: ClusterStatus;
  readonly layout: LayoutInfo;
  readonly placement: Placement;
  readonly superNode: ProcessInfo;
  readonly superNodes?: readonly SuperNodeInfo[];
  readonly gateways?: readonly GatewayInfo[];
  readonly gatewayKeys?: readonly GatewayKeys[];
  readonly autoEncryption?: ReturnType<QuorumFs["buckets"]["autoEncryption"]>;
  readonly sites?: readonly SiteBucketStatus[];
  readonly processes: readonly NodeProcess[];
  readonly links?: readonly LinkInfo[];
  /** Undefined if the disk measurement was skipped. */
  readonly disks: readonly NodeDisk[] | undefined;
  /** Callers from the last few minutes; known only while TLS is optional. */
  readonly plaintextCallers: readonly PlaintextCallerInfo[];
  readonly minioSurprises?: readonly MinioSurprise[];
  /** The named policies, and those of service accounts. */
  readonly policies?: readonly { readonly title: string; readonly text: string }[];
  /** The key with MinIO's default user and password, unless it is a server's root user that works only on loopback. */
  readonly defaultPassword?: { readonly key: string; readonly isRootUser: boolean } | undefined;
  /** The disabled service accounts of the key `root` that are older than its name or password. */
  readonly earlierRootAccounts?: readonly string[];
  /** Errors of the last hour, newest first. */
  readonly errors: readonly ClusterEvent[];
}

/** Formats a node as `node 2 at 127.0.0.1:7002`, or `node 2 (/mnt/b on n1) at 10.0.0.11:7002`. */
export function nodeName(node: NodeInfo): string {
  if (isDisplaced(node)) return shortName(node);
  return `${node.disk === undefined ? `node ${node.id}` : shortName(node)} at ${node.address}`;
}

/** Formats a node as `node 2 on n1`, or `node 2 (/mnt/b on n1)`. */
export function shortName(node: NodeInfo): string {
  const { id, machine, disk } = node;
  return disk === undefined ? `node ${id}${whereText([node])}` : `node ${id} (${disk} on ${machine})`;
}

/** The {@link shortName} of the node with this number, which may have left meanwhile. */
export function nameIn({ nodes }: ClusterStatus, id: number): string {
  const node = nodes.find((one) => one.id === id);
  return node ? shortName(node) : `node ${id}`;
}

/** The DataNodes that hold a share of the files, or are to get one. */
export function activeNodes({ status }: Facts): readonly NodeInfo[] {
  return status.nodes.filter(({ role }) => role === "active");
}

export interface GatherOptions {
  readonly cluster: QuorumFs;
  /** The facts about the calling process. */
  readonly here: Pick<Facts, "endpoints" | "version" | "runtimeVersion">;
  readonly clock: Clock;
  /** Whether to measure the DataNodes' disks, which writes to them. */
  readonly withDisks: boolean;
  readonly call: { readonly timeoutMs: number; readonly signal: AbortSignal };
  /** Called with the queries that are still pending. */
  readonly onWaiting: (queryNames: readonly string[]) => void;
}

/** A leader whose disk hangs steps down only after ten seconds, and its successor can tell what has happened. */
const attemptsMax = 3;
const errorWindowMs = 60 * 60 * 1000;
const errorsMax = 100;
const probeWaitMs = 3000;
/**
 * How far back to look for plaintext callers. It is short, so that a caller that has moved to TLS soon drops out of the
 * report.
 */
const plaintextWindowMs = 5 * 60 * 1000;

/**
 * Runs all queries concurrently.
 *
 * @throws QuorumError `unavailable` if the SuperNode does not answer
 */
export async function gatherFacts(options: GatherOptions): Promise<Facts> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await queryAll(options);
    } catch (thrown) {
      if (attempt === attemptsMax || QuorumError.from(thrown).code !== "unavailable") throw thrown;
    }
  }
}

async function queryAll(options: GatherOptions): Promise<Facts> {
  const { cluster, clock, withDisks, call, onWaiting } = options;
  const here = { ...options.here, nowMs: clock.wallMs() };
  // Each query listens to it.
  setMaxListeners(0, call.signal);
  const pendingQueries = new Set<string>();
  const track = async <Result>(queryName: string, runQuery: () => Promise<Result>): Promise<Result> => {
    pendingQueries.add(queryName);
    onWaiting([...pendingQueries]);
    try {
      return await runQuery();
    } finally {
      pendingQueries.delete(queryName);
      onWaiting([...pendingQueries]);
    }
  };
  const [status, layout, placement, superNode, superNodes, gateways, processes, disks, errors, links] =
    await Promise.all([
      track("SuperNode", () => cluster.status(call)),
      track("layout", () => layoutOf(cluster, call)),
      track("partitions", () => cluster.layout.placement(call)),
      track("clock of the SuperNode", () => cluster.checkup.superNode(call)),
      track("other SuperNodes", () => cluster.superNodes.list(call)),
      track("gateways", () => gatewaysOf(cluster, call)),
      track("DataNodes", () => cluster.checkup.processes(call)),
      withDisks ? track("disks", () => cluster.checkup.disks(call)) : undefined,
      track("events", () => cluster.events({ ...call, severity: "error", limit: errorsMax })),
      track("links", () => linksOf(cluster, call)),
    ]);
  const recentErrors = errors.events.filter(({ at }) => at.getTime() >= here.nowMs - errorWindowMs);
  const callers = status.tls === "optional" ? await cluster.security.plaintextCallers(call) : [];
  const plaintextCallers = callers.filter(({ lastAt }) => lastAt.getTime() >= here.nowMs - plaintextWindowMs);
  return {
    ...here,
    status,
    layout,
    placement,
    superNode,
    superNodes,
    gateways,
    processes,
    links,
    disks,
    plaintextCallers,
    ...(status.tls !== "off" && (await track("policies", () => accessFactsOf(cluster, call)))),
    gatewayKeys: (gateways.length > 0 && (await reportedKeys(cluster, call))) || [],
    autoEncryption: cluster.buckets.autoEncryption(),
    sites: await siteBucketsOf(cluster, status, call),
    minioSurprises: status.ready ? await findMinioSurprises(cluster, status.buckets, call) : [],
    errors: recentErrors,
  };
}

export async function linksOf(cluster: QuorumFs, call: GatherOptions["call"]): Promise<readonly LinkInfo[]> {
  // The DataNodes first wait for the answers to their own probes.
  return cluster.checkup.links({ ...call, timeoutMs: call.timeoutMs + probeWaitMs });
}

/** None if the caller may not see them. */
export async function gatewaysOf(cluster: QuorumFs, call: OperationOptions): Promise<readonly GatewayInfo[]> {
  try {
    return await cluster.gateways.list(call);
  } catch (thrown) {
    if (isNotOffered(thrown)) return [];
    throw thrown;
  }
}

/** None if the caller may not see them. */
async function accessFactsOf(
  cluster: QuorumFs,
  call: OperationOptions,
): Promise<Pick<Facts, "policies" | "defaultPassword" | "earlierRootAccounts">> {
  try {
    const [named, keys] = await Promise.all([cluster.access.policies(call), cluster.keys.list(call)]);
    const policies = [
      ...named.map(({ name, policy }) => ({ title: `policy ${name}`, text: policy })),
      ...keys.flatMap(({ name, limit }) => (limit ? [{ title: `the limit of ${name}`, text: limit }] : [])),
    ];
    const defaultPassword = await defaultPasswordIn(keys, cluster, call);
    return { policies, defaultPassword, earlierRootAccounts: earlierAccountsIn(keys) };
  } catch (thrown) {
    if (isNotOffered(thrown)) return {};
    throw thrown;
  }
}

async function defaultPasswordIn(
  keys: readonly AccessKeyInfo[],
  cluster: QuorumFs,
  call: OperationOptions,
): Promise<Facts["defaultPassword"]> {
  const pairOf = ({ pairs }: AccessKeyInfo) => pairs.find(({ accessKey }) => accessKey === minioDefaultPair.accessKey);
  const key = keys.find((one) => one.enabled && pairOf(one));
  if (!key) return undefined;
  // An imported root user may have that name too, but it cannot operate.
  const isRootUser = key.name === "root" && isAllowedInCluster(key.allow.map(parseAccessRule), "operate");
  if (isRootUser && pairOf(key)?.loopbackOnly) return undefined;
  // Secrets cannot be read, but a dry run tells whether this one would be a change.
  const { changed } = await cluster.keys.set(key.name, { ...call, pair: minioDefaultPair, dryRun: true });
  return changed.length === 0 ? { key: key.name, isRootUser } : undefined;
}

function earlierAccountsIn(keys: readonly AccessKeyInfo[]): readonly string[] {
  const [pair] = keys.find(({ name }) => name === "root")?.pairs ?? [];
  if (!pair) return [];
  return keys
    .filter(({ parent, enabled, createdAt }) => parent === "root" && !enabled && createdAt < pair.createdAt)
    .map(({ name }) => name);
}

function isNotOffered(thrown: unknown): boolean {
  return ["precondition_failed", "permission_denied"].includes(QuorumError.from(thrown).code);
}

/** Returns an empty layout while the cluster is forming. */
async function layoutOf(cluster: QuorumFs, call: GatherOptions["call"]): Promise<LayoutInfo> {
  try {
    return await cluster.layout.show(call);
  } catch (thrown) {
    const failure = QuorumError.from(thrown);
    // The SuperNode answers `unavailable` if there is no layout yet. If `mayHaveRun` is set, it did not answer at all.
    if (failure.code !== "unavailable" || failure.details.mayHaveRun !== undefined) throw failure;
    return { number: undefined, shares: [], unevenness: 0, change: undefined };
  }
}
