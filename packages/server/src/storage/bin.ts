/** The thread or the process behind `sharedStorage`: it runs the roles that the server asks for, and reports on each. */
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { invalidArgument, noop } from "@quorumfs/core";
import { installedVersion } from "@quorumfs/platform";
import { serveOtherThread } from "@quorumfs/rpc";
import { conserveMemory, runBinary, type Supervised } from "@quorumfs/service/process";
import { startRole, thisProcess } from "../adapters/role-process.js";
import type { Role } from "../flags.js";
import type { Command, Report } from "./messages.js";

const roles = new Map<Role, Supervised & { readonly setJoin: (join: string) => void }>();

if (parentPort) {
  serveOtherThread(workerData as MessagePort);
  conserveMemory();
  parentPort.on("message", obey);
} else {
  await runBinary({
    name: "quorumfs-storage",
    description: "Runs the SuperNode and the DataNode of a quorumfs-server.",
    version: installedVersion(),
    settings: {},
    examples: [],
    configOf: noop,
    start: () => {
      if (!process.send) throw invalidArgument("only quorumfs-server can start this process");
      process.on("message", obey);
      const close = async () => {
        process.off("message", obey);
        await Promise.all([...roles.values()].map((role) => role.stop()));
      };
      return Promise.resolve({ ready: "for commands", close });
    },
  });
}

function obey(command: Command): void {
  switch (command.kind) {
    case "start":
      return start(command);
    case "join":
      return roles.get(command.role)?.setJoin(command.join);
    case "stop":
      return void stop(command.role);
    case "exit":
      process.exit(0);
  }
}

function start({ role, args, environment }: Command & { readonly kind: "start" }): void {
  let setJoin: (join: string) => void = noop;
  const join = new Promise<string>((resolve) => (setJoin = resolve));
  const launch = { args, environment, join, mayServe: Promise.resolve() };
  const running = startRole(role, thisProcess, () => Promise.resolve(launch));
  roles.set(role, { ...running, setJoin });
  running.ready.then(() => report({ role, kind: "ready" }), noop);
  void running.exited.then((exit) =>
    report(exit === "left" ? { role, kind: "left" } : { role, kind: "exited", code: exit.code, message: exit.message }),
  );
}

/** A role that is still starting ends only with the process, so this does not wait for `exited`. */
async function stop(role: Role): Promise<void> {
  await roles.get(role)?.stop();
  report({ role, kind: "exited", code: "cancelled", message: "it was stopped" });
}

/** If the server has died, the roles must still stop in good order, so a failure is ignored. */
function report(message: Report): void {
  if (parentPort) parentPort.postMessage(message);
  else process.send?.(message, noop);
}
