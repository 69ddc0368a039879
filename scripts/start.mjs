// `npm start`: runs the set-up and then the local cluster in one process, so that signals need no forwarding.
import { fileURLToPath } from "node:url";
import { setUp } from "./setup.mjs";

await setUp();
const command = new URL("../packages/local-cluster/bin/quorumfs-local.js", import.meta.url);
process.argv[1] = fileURLToPath(command);
await import(command.href);
