// Starts and stops the servers that its parent names, all in this process, in the way that `quorumfs-server` hosts its roles.
import { dataNodeRole } from "@quorumfs/datanode/role";
import { systemClock } from "@quorumfs/platform";
import { gatewayRole } from "@quorumfs/s3-gateway/role";
import { startInProcess } from "@quorumfs/service/process";
import { superNodeRole } from "../../packages/server/dist/supernode/adapters/role.js";

const roles = { supernode: superNodeRole, datanode: dataNodeRole, s3: gatewayRole };
const environment = Promise.resolve({ QUORUMFS_LOG_FORMAT: "none" });
const servers = new Map();

/** @returns its address */
function start(name, args) {
  const role = roles[name.split("-")[0]];
  servers.set(name, startInProcess(role, { args, environment, mayServe: Promise.resolve(), clock: systemClock() }));
  return servers.get(name).ready;
}

process.on("disconnect", () => process.exit());

process.on("message", async ({ name, args }) => {
  try {
    process.send({ name, address: await (args ? start(name, args) : servers.get(name).stop()) });
  } catch (error) {
    process.send({ name, failure: error.message });
  }
});
