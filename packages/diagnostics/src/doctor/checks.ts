import { checkClocks, checkDisks } from "./check-machines.js";
import {
  checkCopies,
  checkDamage,
  checkEvents,
  checkLayout,
  checkMachines,
  checkQuorums,
  checkSpace,
  checkSchedules,
} from "./check-files.js";
import {
  checkAskedProtection,
  checkFileDescriptors,
  checkGateways,
  checkLoad,
  checkNodes,
  checkPorts,
  checkReplicas,
  checkRuntime,
  checkSuperNode,
  checkVersions,
} from "./check-members.js";
import { checkMinioRules } from "./check-minio-rules.js";
import { checkLinks } from "./check-links.js";
import { checkPolicies } from "./check-policies.js";
import { checkQuarantine } from "./check-quarantine.js";
import { checkShards } from "./check-shards.js";
import { checkPassword, checkRootAccounts, checkSuspectNodes, checkTls } from "./check-tls.js";
import { checkZones } from "./check-zones.js";
import type { Facts } from "./facts.js";
import type { Finding, CheckResult } from "./finding.js";
import { checkAutoEncryption, checkNamedKeys } from "./check-keys.js";
import { checkSites } from "./check-sites.js";

/** The checks by name, in report order. */
const checks: Readonly<Record<string, (facts: Facts) => readonly CheckResult[]>> = {
  supernode: checkSuperNode,
  links: checkLinks,
  nodes: checkNodes,
  ports: checkPorts,
  gateways: checkGateways,
  kms: (facts) => [...checkNamedKeys(facts), ...checkAutoEncryption(facts)],
  replicas: (facts) => [...checkAskedProtection(facts), ...checkReplicas(facts)],
  layout: checkLayout,
  copies: checkCopies,
  shards: checkShards,
  damage: checkDamage,
  quarantine: checkQuarantine,
  sites: checkSites,
  snapshots: checkSchedules,
  space: checkSpace,
  machines: checkMachines,
  zones: checkZones,
  quorums: checkQuorums,
  clocks: checkClocks,
  disks: checkDisks,
  load: checkLoad,
  files: checkFileDescriptors,
  tls: checkTls,
  password: (facts) => [...checkPassword(facts), ...checkRootAccounts(facts)],
  joins: checkSuspectNodes,
  policies: checkPolicies,
  minio: checkMinioRules,
  versions: checkVersions,
  nodejs: checkRuntime,
  events: checkEvents,
};

/** Runs all checks. Each yields at least one finding, unless it concerns a feature that is not in use. */
export function examine(facts: Facts): readonly Finding[] {
  return Object.entries(checks).flatMap(([check, runCheck]) => runCheck(facts).map((result) => ({ check, ...result })));
}
