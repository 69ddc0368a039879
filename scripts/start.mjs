// `npm start`: runs the set-up and then the local cluster in one process, so that signals need no forwarding.
import "../packages/platform/bin/check-node.cjs";
import { fileURLToPath } from "node:url";

// Imported late, and without top-level `await`, so that an old Node.js gets as far as the check.
void import("./setup.mjs").then(async ({ setUp }) => {
  await setUp();
  const command = new URL("../packages/local-cluster/bin/quorumfs-local.js", import.meta.url);
  process.argv[1] = fileURLToPath(command);
  await import(command.href);
});
