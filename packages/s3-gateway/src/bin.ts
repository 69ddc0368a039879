import { runBinary } from "@quorumfs/service/process";
import { gatewayRole } from "./adapters/role.js";

await runBinary(gatewayRole);
