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

/** Says nothing unless the cluster or a gateway has auto-encryption. */
export function checkAutoEncryption({ autoEncryption, gateways = [] }: Facts): readonly CheckResult[] {
  const { isOn = false, leaderLacks } = autoEncryption ?? {};
  const dissenters = gateways
    .filter(({ settings }) => settings?.["kms-auto-encryption"] === (isOn ? "" : "true"))
    .map(({ address }) => `the S3 gateway at ${address}`);
  const remedy = "start all gateways and SuperNodes with the named keys and --kms-auto-encryption";
  const plaintext = "the SDK, the command line and mounts store plain text";
  if (!isOn)
    return dissenters.map((name) =>
      error(`${name} has auto-encryption, but the cluster has not: ${plaintext}`, remedy),
    );
  const contradictions = [
    ...(leaderLacks === "keys" ? ["the leading SuperNode has no named keys, so clients cannot encrypt"] : []),
    ...(leaderLacks === "flag" ? ["the leading SuperNode lacks the flag"] : []),
    ...dissenters.map((name) => `${name} lacks the flag`),
  ];
  const faults = contradictions.map((text) =>
    error(`the cluster has auto-encryption, but ${text}`, `${remedy}, or run quorumfs kms end-auto-encryption`),
  );
  return faultsOrOk(faults, "auto-encryption is on");
}
