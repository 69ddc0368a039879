/** Which gateways hold which versions of named keys, by their own reports. */
import { findVersion, ignore, keySourceOf, type KeyVersion, keyVersionText, pause } from "@quorumfs/core";
import type { GatewayKeys } from "../admin/gateways.js";
import type { OperationOptions } from "../options.js";
import type { QuorumFs } from "../quorumfs.js";
import type { KeyRecordOptions } from "./key-record.js";

/** After this, a gateway that has not reported counts as down. */
const reportsWaitMs = 10_000;
const askEveryMs = 200;

/** @returns undefined if the caller lacks the right `observe` */
export function reportedKeys(
  cluster: QuorumFs,
  options?: OperationOptions & { readonly refresh?: boolean },
): Promise<readonly GatewayKeys[] | undefined> {
  return cluster.gateways.keys(options).catch(ignore("precondition_failed", "permission_denied"));
}

/** Like {@link reportedKeys}, but has the gateways look at their keys and the record again, and waits for that. */
export async function freshlyReportedKeys({ cluster, clock, call }: KeyRecordOptions): ReturnType<typeof reportedKeys> {
  const deadlineMs = clock.nowMs() + reportsWaitMs;
  let gateways = await reportedKeys(cluster, { ...call, refresh: true });
  while (gateways?.some(({ isAwaited }) => isAwaited) && clock.nowMs() < deadlineMs) {
    await pause(clock, askEveryMs);
    gateways = await reportedKeys(cluster, call);
  }
  return gateways;
}

/** @returns undefined if the gateway has not said */
export function holdsVersion({ keys }: GatewayKeys, wanted: KeyVersion): boolean | undefined {
  if (!keys) return undefined;
  // A gateway reports every line of its file, but can ask Vault only about the versions in the record.
  const isAskingVault = keys.source === "vault" && keySourceOf(wanted.version) === "vault";
  return findVersion(keys.versions, wanted)?.isHeld ?? (isAskingVault ? undefined : false);
}

/** The gateways that could lose access to objects by a move to this version. Those with other keys never had any. */
export function gatewaysBehind(gateways: readonly GatewayKeys[], wanted: KeyVersion): readonly GatewayKeys[] {
  return gateways.filter(
    (one) => !one.keys || (one.keys.source === keySourceOf(wanted.version) && !holdsVersion(one, wanted)),
  );
}

/** The addresses of the running gateways that are known to lack it. */
export function gatewaysLacking(gateways: readonly GatewayKeys[], wanted: KeyVersion): readonly string[] {
  return gateways.filter((one) => one.isUp && holdsVersion(one, wanted) === false).map(({ address }) => address);
}

/** The versions that objects need and that a running gateway lacks, each with a sentence that says so. */
export function missingKeys(gateways: readonly GatewayKeys[]): readonly (KeyVersion & { readonly text: string })[] {
  const missing = gateways
    .flatMap(({ isUp, keys }) => (isUp && keys ? keys.versions : []))
    .filter(({ isNeeded, isHeld }) => isNeeded && !isHeld);
  return [...new Map(missing.map((one) => [keyVersionText(one), one]))].map(([name, one]) => ({
    key: one.key,
    version: one.version,
    text: `objects need ${name}, which is missing at the S3 gateway at ${gatewaysLacking(gateways, one).join(" and at ")}`,
  }));
}
