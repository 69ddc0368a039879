// The servers that role-host.ts starts. The tests' loader does not find their sources by a package's name.
import { dataNodeRole } from "../../packages/datanode/src/adapters/role.ts";
import { gatewayRole } from "../../packages/s3-gateway/src/adapters/role.ts";
import { superNodeRole } from "../../packages/server/src/supernode/adapters/role.ts";

export const roles = { supernode: superNodeRole, datanode: dataNodeRole, s3: gatewayRole };
