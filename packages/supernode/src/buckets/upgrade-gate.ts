/**
 * Holds back new features until the whole cluster is upgraded. Earlier releases would ignore bucket settings and policies, mistake
 * versioned records for damage, miscount votes while N changes, and not find shards. Using any of these features raises
 * the format number of the SuperNode's store, after which earlier DataNodes and SuperNodes cannot join.
 */
import { type Network, QuorumError } from "@quorumfs/core";
import type { GatewayKeys } from "../access/gateway-keys.js";
import type { ClusterState } from "../cluster/cluster-state.js";
import { settingsFormat } from "../cluster/identity.js";
import { fileRulesFor } from "../cluster/member.js";
import { probe } from "../group/joining.js";
import type { Roster } from "../group/roster.js";

export interface UpgradeGateOptions {
  readonly state: ClusterState;
  readonly roster: Roster;
  readonly gateways: GatewayKeys;
  readonly network: Network;
  readonly hasTls: boolean;
}

/**
 * Asks the SuperNodes whose release is in doubt, which may take seconds, and returns the check. Run the check while
 * holding the `changes` lock, so that no DataNode joins in between. It throws `precondition_failed`, listing every
 * process that still needs an upgrade except the DataNodes in `exemptNodes`.
 *
 * @param refusal how the error's message begins
 * @param format the format that the change gives the store
 */
export async function prepareUpgradeCheck(
  options: UpgradeGateOptions,
  refusal = "buckets cannot have settings",
  format = settingsFormat,
): Promise<(exemptNodes?: readonly number[]) => void> {
  const { state, roster, gateways } = options;
  const upgradeAdvice = (processName: string) => `upgrade ${processName}, which runs an earlier release`;
  const superNodes = await Promise.all(
    (state.storeFormat >= format ? [] : roster.formats).map(async ({ address, storeFormat }) => {
      if (storeFormat !== undefined && storeFormat >= format) return [];
      // Releases before 0.5.0 name their format only when asked.
      const answer = await probe(address, options);
      // Leaders before 0.6.0 record no formats. Such a member counts as no older than the cluster's founder.
      if (!answer && storeFormat === undefined && state.foundingFormat >= format) return [];
      if (!answer) return [`start or remove the SuperNode at ${address}, whose release is unknown`];
      return (answer.storeFormat ?? 0) < format ? [upgradeAdvice(`the SuperNode at ${address}`)] : [];
    }),
  );
  return (exemptNodes = []) => {
    if (state.storeFormat >= format) return;
    // `fileRules` is the feature level of a DataNode's release; `fileRulesFor` gives the level that a format needs.
    const dataNodes = state.members.filter(
      ({ id, fileRules, role }) => fileRules < fileRulesFor(format) && role !== "lost" && !exemptNodes.includes(id),
    );
    const obstacles = [
      ...superNodes.flat(),
      ...dataNodes.map(({ id }) => upgradeAdvice(`DataNode ${id}`)),
      ...gateways.peersBelow(format).map((peer) => upgradeAdvice(`the S3 gateway that connects from ${peer}`)),
    ];
    if (obstacles.length === 0) return;
    const message = `${refusal} yet: ${obstacles.join("; ")}`;
    throw new QuorumError({ code: "precondition_failed", message });
  };
}
