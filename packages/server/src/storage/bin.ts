/**
 * The thread or process that a SuperNode and a DataNode share. Its arguments name the roles. Each starts, fails, leaves
 * and stops by itself; a crash ends both.
 */
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { assert, noop } from "@quorumfs/core";
import { serveOtherThread } from "@quorumfs/rpc";
import { conserveMemory, followParent, guestOf, linkOf } from "@quorumfs/service/process";
import { startHere } from "../adapters/start-here.js";
import type { Role } from "../flags.js";

const { promise: allStop, resolve: stopAll } = Promise.withResolvers<void>();
const channel = parentPort
  ? { events: parentPort, post: (message: object) => parentPort?.postMessage(message) }
  : followParent(stopAll);
assert(channel !== undefined, "only quorumfs-server starts this");
if (parentPort) serveOtherThread(workerData as MessagePort);
else process.once("SIGINT", stopAll).once("SIGTERM", stopAll).on("SIGHUP", noop);
process.stderr.on("error", noop);
conserveMemory();

const roles = new Set(process.argv.slice(2) as Role[]);
for (const role of roles) {
  const guest = guestOf(linkOf(role, channel));
  const running = startHere(role, { values: guest.start.then(({ values }) => values) });
  running.ready.then(guest.reportReady, noop);
  const stopped = Promise.race([guest.stop, allStop]).then(() => running.stop());
  void Promise.race([running.exited.then(guest.reportEnding), stopped]).then(() => {
    roles.delete(role);
    // Unlike `terminate`, this lets a thread run its exit listeners, which release locks.
    if (roles.size === 0) process.exit(0);
    guest.reportClosed();
  });
}
