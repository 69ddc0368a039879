import { runBinary } from "@quorumfs/service/process";
import { dataNodeRole } from "./adapters/role.js";

await runBinary(dataNodeRole);
