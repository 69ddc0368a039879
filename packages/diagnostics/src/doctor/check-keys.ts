import { missingKeys } from "@quorumfs/client/keys";
import type { Facts } from "./facts.js";
import { type CheckResult, error, faultsOrOk } from "./finding.js";

/** Says nothing while no object has had a named key. */
export function checkNamedKeys({ gatewayKeys = [] }: Facts): readonly CheckResult[] {
  if (!gatewayKeys.some(({ isUp, keys }) => isUp && keys?.versions.some(({ isNeeded }) => isNeeded))) return [];
  const faults = missingKeys(gatewayKeys).map(({ key, version, text }) =>
    error(
      text,
      `put it back; quorumfs kms status shows what needs it. If it is gone for good, run quorumfs kms forget ${key} ${version}`,
    ),
  );
  return faultsOrOk(faults, "no S3 gateway lacks a named key that objects need");
}
