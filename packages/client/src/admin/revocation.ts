/** Brings revocations and other changes of keys to and from the DataNodes, which stand in for a SuperNode out of reach. */
import { type Clock, type KeyRights, QuorumError, type Random, restTickMs } from "@quorumfs/core";
import { AccessServiceService, type Cluster, type ViewPosition } from "@quorumfs/proto";
import type { WallDate } from "../adapters/wall-date.js";
import { askNodes, type NodeChannels } from "../cluster/ask-nodes.js";
import type { ControlPlane } from "../cluster/control-plane.js";
import { toCallOptions } from "../operation/call-options.js";
import type { OperationOptions } from "../options.js";

export interface RevocationDeps {
  readonly control: ControlPlane;
  readonly nodes: NodeChannels;
  readonly clock: Clock;
  readonly random: Random;
}

export interface ListRevocationsDeps extends RevocationDeps {
  readonly position: () => ViewPosition | undefined;
  readonly adoptView: (cluster: Cluster) => void;
}

/** The servers that may still go by earlier keys, groups and policies. */
export interface UnconfirmedServers {
  /** The ids of DataNodes. */
  readonly nodes: readonly number[];
  /** The addresses of S3 gateways. */
  readonly gateways: readonly string[];
  /** Set if one of them is up, and so may still serve somebody by the earlier rights. */
  readonly isAnyUp?: true;
}

export interface RevokeOptions extends OperationOptions {
  /**
   * Keys that it made before this time are not disabled. Default: its previous revocation, if any; for the key of an
   * earlier cluster secret, now. The default also applies if no SuperNode answers.
   */
  readonly madeSince?: WallDate | undefined;
}

export interface RevocationResult {
  /** The ids of the DataNodes that were not reached; 0 stands for the SuperNode. */
  readonly unreached: readonly number[];
  /**
   * The names of the keys that this one has created, or given a secret or a certificate, also by way of others. Absent
   * if there are none, or no SuperNode has answered.
   */
  readonly made?: {
    /** Its service accounts. */
    readonly revoked: readonly string[];
    readonly disabled: readonly string[];
    /** Those that still work: the caller's, the machines', the last operator's, and those before `madeSince`. */
    readonly kept: readonly string[];
  };
  /** The servers that may have joined with a token of this key, or of one that it has made. Absent if there are none. */
  readonly joined?: {
    /** They stay members, and suspect until they are confirmed or removed. */
    readonly nodes: readonly number[];
    /** The IP addresses that SuperNodes have joined from. */
    readonly superNodes: readonly string[];
  };
}

export interface RevocationsOptions extends OperationOptions {
  /**
   * The previous result. The DataNode of an unused single machine then waits up to four seconds for news, on top of
   * `timeoutMs`.
   */
  readonly known?: ReadonlyMap<string, number>;
  /** The caller's keys. While no SuperNode is in reach, they are given the later rights that a DataNode has. */
  readonly cache?: { readonly rightsRevision: number; adopt(rights: KeyRights): Promise<void> };
}

/** Includes the DataNode's search for a SuperNode. */
const offerTimeoutMs = 4_000;
/** A SuperNode that hangs delays a revocation by this long. */
const superNodeTimeoutMs = 5_000;
/** DataNodes forward revocations to each other, so a few know them all. */
const nodesAskedMax = 3;

export async function revoke(
  { control, nodes, clock }: RevocationDeps,
  name: string,
  options: RevokeOptions,
): Promise<RevocationResult> {
  const method = AccessServiceService.revokeAccessKey;
  const call = toCallOptions(options);
  // The SuperNode comes first: it may refuse, and its clock has dated the secrets.
  const answer = await control.channel
    .unary(
      method,
      { name, revokedAtMs: 0, madeSinceMs: options.madeSince?.getTime() },
      { ...call, timeoutMs: Math.min(call.timeoutMs, superNodeTimeoutMs) },
    )
    .catch((thrown: unknown) => QuorumError.from(thrown));
  const isAccepted = !(answer instanceof QuorumError);
  if (!isAccepted && isRefusal(answer)) throw answer;
  const request = { name, isAccepted, revokedAtMs: (isAccepted ? answer.revokedAtMs : undefined) ?? clock.wallMs() };
  const answers = await askNodes(nodes, options, (channel, callOptions) => channel.unary(method, request, callOptions));
  const failures = answers.flatMap(({ node, error }) => (error ? [{ node, error }] : []));
  // A caller that revokes its own key is refused by the nodes that know it already.
  const unreached = failures.filter(({ error }) => error.code !== "permission_denied").map(({ node }) => node);
  if (isAccepted) {
    const { revokedAccounts, disabledKeys, keptKeys, suspectNodes: nodeIds, suspectSuperNodes: superNodes } = answer;
    const hasMade = revokedAccounts.length + disabledKeys.length + keptKeys.length > 0;
    return {
      unreached,
      ...(hasMade && { made: { revoked: revokedAccounts, disabled: disabledKeys, kept: keptKeys } }),
      ...(nodeIds.length + superNodes.length > 0 && { joined: { nodes: nodeIds, superNodes } }),
    };
  }
  if (failures.length < answers.length) return { unreached: [0, ...unreached] };
  throw failures.find(({ error }) => isRefusal(error))?.error ?? answer;
}

function isRefusal({ code }: QuorumError): boolean {
  return ["not_found", "permission_denied", "precondition_failed", "invalid_argument"].includes(code);
}

export async function confirmKeys(
  { control, nodes }: RevocationDeps,
  options: OperationOptions,
): Promise<UnconfirmedServers> {
  const { rights, slowNodes, slowGateways, ...behind } = await control.ask(
    AccessServiceService.awaitAccessKeys,
    {},
    options,
  );
  const without = (confirmed: readonly number[]): UnconfirmedServers => ({
    nodes: behind.nodes.filter((node) => !confirmed.includes(node)),
    gateways: behind.gateways,
    ...((slowGateways.length > 0 || slowNodes.some((node) => !confirmed.includes(node))) && { isAnyUp: true }),
  });
  if (!rights) return without([]);
  // A gateway may reach any DataNode, and without TLS none has the rights yet.
  const asked = [...nodes().keys()].filter((node) => behind.gateways.length > 0 || behind.nodes.includes(node));
  const answers = await askNodes(nodes, { ...options, nodes: asked, timeoutMs: offerTimeoutMs }, (channel, call) =>
    channel.unary(AccessServiceService.exchangeKeyRights, { offered: rights, isWanted: false }, call),
  );
  return without(answers.flatMap(({ node, answer }) => (answer && answer.revision >= rights.revision ? node : [])));
}

export async function listRevocations(
  { control, nodes, position, adoptView, random }: ListRevocationsDeps,
  { known, cache, ...options }: RevocationsOptions,
): Promise<ReadonlyMap<string, number>> {
  const ids = [...nodes().keys()];
  const first = Math.floor(random.fraction() * ids.length);
  const asked = [...ids.slice(first), ...ids.slice(0, first)].slice(0, nodesAskedMax);
  // Only a cluster's single DataNode rests.
  const request = {
    ...(known && ids.length === 1 && { known: { revokedAtMs: new Map(known) } }),
    position: position(),
  };
  const waitMs = request.known ? restTickMs : 0;
  const answers = await askNodes(nodes, { ...options, nodes: asked }, (channel, call) =>
    channel.unary(AccessServiceService.listRevocations, request, { ...call, timeoutMs: call.timeoutMs + waitMs }),
  );
  const ahead = answers.filter(({ answer }) => cache && (answer?.rightsRevision ?? 0) > cache.rightsRevision);
  const laterViews = answers.flatMap(({ answer }) => answer?.cluster ?? []);
  if (ahead.length + laterViews.length > 0 && !(await control.channel.reachesLeader())) {
    for (const cluster of laterViews) adoptView(cluster);
    const members = ahead.flatMap(({ node }) => (nodes().has(node) ? node : []));
    // After a failure, the cache is still behind at the next call.
    await askNodes(nodes, { ...options, nodes: members }, async (channel, call) => {
      const wanted = { offered: undefined, isWanted: true };
      const { rights } = await channel.unary(AccessServiceService.exchangeKeyRights, wanted, call);
      if (rights) await cache?.adopt(rights);
    });
  }
  // Of two times for one name, the later one stays.
  return new Map(answers.flatMap(({ answer }) => [...(answer?.revokedAtMs ?? [])]).sort(([, a], [, b]) => a - b));
}
