import { schemeName } from "@quorumfs/core";
import { type GetStatusResponse, TlsMode } from "@quorumfs/proto";
import { type WallDate, wallDate } from "../adapters/wall-date.js";
import { type BucketInfo, byName, toBucketInfo } from "./bucket.js";
import { type Protection, toProtection } from "./bucket-store.js";
import { type CodingInfo, toCodingInfo } from "./coding.js";
import { type LayoutChange, toLayoutChange } from "./layout.js";
import { type NodeInfo, toNodeInfo } from "./node.js";
import { required } from "./required.js";

export interface ClusterStatus {
  readonly clusterId: string;
  /** Version of the SuperNode's software. */
  readonly version: string;
  readonly startedAt: WallDate;
  readonly ready: boolean;
  /** A human-readable sentence: `ready`, or what is missing. */
  readonly condition: string;
  /** Present while the SuperNode's store is known to be an old copy. `superNodes.reseed()` mends that. */
  readonly outdated?: true;
  /** The buckets whose snapshot schedule has failed at its last attempt. Absent if there are none. */
  readonly failingSchedules?: readonly { readonly bucket: string; readonly problem: string }[];
  /** The DataNodes that may have joined through a revoked key, until they are confirmed or removed. Absent if none. */
  readonly suspectNodes?: readonly number[];
  /** N: the number of replicas of each file. */
  readonly replicas: number;
  /** The scheme that new buckets get, such as `6+3`. Absent if they get N copies. */
  readonly defaultScheme?: string;
  /** About how many more bytes of files fit in that way until the first disk is full. Absent if that is unknown. */
  readonly roomBytes?: number;
  /** How many failures the leading SuperNode's `--survive` asks for, which an existing cluster may not meet. */
  readonly askedToSurvive?: number;
  /** `off`: anyone who can reach a port has full access. `optional`: callers without TLS have full access. */
  readonly tls: "off" | "optional" | "required";
  /** When the cluster's certificate authority ends. Absent without TLS. */
  readonly authorityExpiresAt?: Date;
  /** Number of the layout; absent while the cluster is forming. */
  readonly layout: number | undefined;
  /** The layout change in progress, if any. */
  readonly change: LayoutChange | undefined;
  readonly nodes: readonly NodeInfo[];
  readonly buckets: readonly BucketInfo[];
  /** One entry for each combination of scheme and quorums in use. Absent while no bucket has a scheme. */
  readonly protection?: readonly (Protection & { readonly buckets: readonly string[] })[];
  /** The sum over the DataNodes that are not down. Absent while no bucket has a scheme. */
  readonly coding?: CodingInfo;
  /** This client's own access key. Absent without TLS. */
  readonly key?: {
    readonly name: string;
    /** Its rules. With policies: the most that it may do, written as rules. */
    readonly allow: readonly string[];
    /** Set for a service account: the user that it belongs to. */
    readonly parent?: string;
    /** Set if the client has a session. */
    readonly session?: { readonly id: string; readonly person: string };
  };
}

const tlsModes: Partial<Record<TlsMode, ClusterStatus["tls"]>> = {
  [TlsMode.TLS_MODE_UNSPECIFIED]: "off",
  [TlsMode.TLS_MODE_OPTIONAL]: "optional",
};

export function toClusterStatus(response: GetStatusResponse): ClusterStatus {
  const cluster = required(response.cluster, "cluster");
  return {
    clusterId: response.clusterId,
    version: response.version,
    startedAt: wallDate(response.startedAtMs),
    ready: response.ready,
    condition: response.condition,
    ...(response.outdated === true && { outdated: true }),
    ...(response.failingSchedules && {
      failingSchedules: [...response.failingSchedules.problems].map(([bucket, problem]) => ({ bucket, problem })),
    }),
    ...(response.suspectNodes.length > 0 && { suspectNodes: response.suspectNodes }),
    replicas: cluster.replicas,
    ...(cluster.defaultStore?.scheme && { defaultScheme: schemeName(cluster.defaultStore.scheme) }),
    ...(response.roomBytes !== undefined && { roomBytes: response.roomBytes }),
    ...(response.askedToSurvive !== undefined && { askedToSurvive: response.askedToSurvive }),
    tls: tlsModes[cluster.tls] ?? "required",
    ...(response.authorityExpiresAtMs !== undefined && { authorityExpiresAt: wallDate(response.authorityExpiresAtMs) }),
    layout: cluster.layout?.number,
    change: response.change && toLayoutChange(response.change),
    nodes: cluster.nodes.map(toNodeInfo).sort((a, b) => a.id - b.id),
    buckets: cluster.buckets.map((bucket) => toBucketInfo(bucket, cluster.replicas)).sort(byName),
    ...(response.schemes && {
      protection: response.schemes.uses.map(({ protection, buckets }) => ({ ...toProtection(protection), buckets })),
      coding: toCodingInfo(cluster.nodes.flatMap(({ load }) => load?.coding ?? [])),
    }),
    ...(response.caller && { key: toOwnKey(response.caller) }),
  };
}

function toOwnKey({ name, rules, parent, session, person = "" }: NonNullable<GetStatusResponse["caller"]>) {
  return {
    name,
    allow: rules,
    ...(parent && { parent }),
    ...(session !== undefined && { session: { id: session, person } }),
  };
}
