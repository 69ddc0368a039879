import { blockOf, type ReplicaReply, type ReplicaRequest, sameBallot } from "@quorumfs/core";

/**
 * The default age limit of a manifest: half of the minimum lease that its chunks have when it is created. A coordinator
 * that was paused for longer before the vote must not get the manifest chosen, since the chunks may be gone.
 */
export const manifestAgeMaxMsDefault = 12 * 3_600_000;

/** The replica's local state that affects whether it accepts a value. */
export interface AcceptContext {
  /** Whether too little space is left for new content. */
  readonly isFull: boolean;
  /** Whether too little is left even for a manifest, or to restore a small file; default: never. */
  readonly isReserveSpent?: (() => boolean) | undefined;
  readonly wallMs: number;
  /** How old a manifest may be when it is first voted for. */
  readonly manifestAgeMaxMs: number;
}

/**
 * Why a new value is refused, if it is. Deletes and repeated votes for existing values are always allowed, since they
 * need no new space.
 */
export function refusalOfNewValue(request: ReplicaRequest, context: AcceptContext): ReplicaReply | undefined {
  const { isFull, wallMs, manifestAgeMaxMs } = context;
  // An ACCEPT without `next` (a ballot promised along with the vote) moves an existing value to a new replica group.
  if (request.kind !== "accept" || !request.next || request.value.kind !== "live") return undefined;
  const { value, ballot } = request;
  if (!isFull && value.content.kind !== "manifest") return undefined;
  // A value whose version is not this ballot was proposed earlier, and is only being voted for again.
  if (!sameBallot(value.version, ballot)) return undefined;
  // In a versioned bucket, `id` is the counter of the ballot that created the version. Allow an existing version to be
  // copied, amended or made current again; otherwise a full disk could never be freed. Without versioning, `id` is the
  // counter of `value.version`, so this check exempts nothing.
  const { id, isRestored } = blockOf(value);
  if (id !== ballot.counter) return undefined;
  // A manifest's chunks have their space already, and a restore copies only small content. Both may use the reserve.
  const isLarge = value.content.kind === "manifest";
  const fitsReserve = context.isReserveSpent?.() ? isLarge && isRestored : isLarge || isRestored;
  if (isFull && !fitsReserve) return { kind: "refused", code: "resource_exhausted", reason: "its disk is nearly full" };
  if (!isLarge) return undefined;
  const ageMs = wallMs - (request.proposedAtMs ?? value.modifiedAtMs);
  if (ageMs <= manifestAgeMaxMs) return undefined;
  return {
    kind: "refused",
    code: "unavailable",
    reason: `the manifest is ${Math.round(ageMs / 1000)} s old by this node's clock, so its chunks may have been deleted`,
  };
}
