/** Revokes access keys and sessions at the SuperNode and at the DataNodes, which stand in for it while it is down. */
import { type Clock, QuorumError, type Random, restTickMs } from "@quorumfs/core";
import { AccessServiceService } from "@quorumfs/proto";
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

/** A SuperNode that hangs delays a revocation by this long. */
const superNodeTimeoutMs = 5_000;
/** DataNodes forward revocations to each other, so a few know them all. */
const nodesAskedMax = 3;

/** @returns the DataNodes that were not reached, and 0 if no SuperNode was */
export async function revoke(
  { control, nodes, clock }: RevocationDeps,
  name: string,
  options: OperationOptions,
): Promise<readonly number[]> {
  const method = AccessServiceService.revokeAccessKey;
  const call = toCallOptions(options);
  // The SuperNode comes first: it may refuse, and its clock has dated the secrets.
  const answer = await control.channel
    .unary(method, { name, revokedAtMs: 0 }, { ...call, timeoutMs: Math.min(call.timeoutMs, superNodeTimeoutMs) })
    .catch((thrown: unknown) => QuorumError.from(thrown));
  const isAccepted = !(answer instanceof QuorumError);
  if (!isAccepted && isRefusal(answer)) throw answer;
  const request = { name, isAccepted, revokedAtMs: (isAccepted ? answer.revokedAtMs : undefined) ?? clock.wallMs() };
  const answers = await askNodes(nodes, options, (channel, callOptions) => channel.unary(method, request, callOptions));
  const failures = answers.flatMap(({ node, error }) => (error ? [{ node, error }] : []));
  // A caller that revokes its own key is refused by the nodes that know it already.
  const unreached = failures.filter(({ error }) => error.code !== "permission_denied").map(({ node }) => node);
  if (isAccepted) return unreached;
  if (failures.length < answers.length) return [0, ...unreached];
  throw failures.find(({ error }) => isRefusal(error))?.error ?? answer;
}

function isRefusal({ code }: QuorumError): boolean {
  return ["not_found", "permission_denied", "precondition_failed", "invalid_argument"].includes(code);
}

export async function listRevocations(
  { nodes, random }: RevocationDeps,
  { known, ...options }: OperationOptions & { readonly known?: ReadonlyMap<string, number> },
): Promise<ReadonlyMap<string, number>> {
  const ids = [...nodes().keys()];
  const first = Math.floor(random.fraction() * ids.length);
  const asked = [...ids.slice(first), ...ids.slice(0, first)].slice(0, nodesAskedMax);
  // Only a cluster's single DataNode rests.
  const request = known && ids.length === 1 ? { known: { revokedAtMs: new Map(known) } } : {};
  const waitMs = request.known ? restTickMs : 0;
  const answers = await askNodes(nodes, { ...options, nodes: asked }, (channel, call) =>
    channel.unary(AccessServiceService.listRevocations, request, { ...call, timeoutMs: call.timeoutMs + waitMs }),
  );
  // Of two times for one name, the later one stays.
  return new Map(answers.flatMap(({ answer }) => [...(answer?.revokedAtMs ?? [])]).sort(([, a], [, b]) => a - b));
}
