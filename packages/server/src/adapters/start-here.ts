import { Pace } from "@quorumfs/core";
import { processClock, systemClock } from "@quorumfs/platform";
import { hostHere, type Launch, type Supervised } from "@quorumfs/service/process";
import type { Role } from "../flags.js";

const loadSuperNode = async () => (await import("../supernode/adapters/role.js")).superNodeRole;
const loadDataNode = async () => (await import("@quorumfs/datanode/role")).dataNodeRole;
const loadGateway = async () => (await import("@quorumfs/s3-gateway/role")).gatewayRole;

/** Runs a role on this thread. Each decides for itself when it rests; what they share rests with the DataNode. */
export function startHere(role: Role, launch: Launch): Supervised {
  if (role === "datanode") return hostHere(loadDataNode(), launch, processClock());
  const clock = { ...systemClock(), pace: new Pace(systemClock()) };
  return role === "s3" ? hostHere(loadGateway(), launch, clock) : hostHere(loadSuperNode(), launch, clock);
}
