import { runBinary } from "@quorumfs/service/process";
import { superNodeRole } from "./adapters/role.js";

await runBinary(superNodeRole);
