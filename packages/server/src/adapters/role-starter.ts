/** Starts each role in the thread or process that the plan gives it. */
import type { ChildProcess } from "node:child_process";
import { release } from "node:os";
import { MessageChannel, Worker } from "node:worker_threads";
import { QuorumError } from "@quorumfs/core";
import { binaryConfigOf, flags } from "@quorumfs/datanode/config";
import { NodeProcesses } from "@quorumfs/datanode/processes";
import { commandScript, isMemoryScarce, systemClock, threadPool } from "@quorumfs/platform";
import { callOtherThread } from "@quorumfs/rpc";
import { withDefaults } from "@quorumfs/service/flags";
import {
  type Carrier,
  carrierOf,
  claimMemoryLimit,
  hostRole,
  keepHeapHeadroom,
  linkOf,
  printError,
  releaseBallastIfFull,
  onlyDataNodeEnvironment,
  shareMemoryLimit,
  spawnHosted,
} from "@quorumfs/service/process";
import type { ServerConfig } from "../config.js";
import type { Role } from "../flags.js";
import { faultsPerMapping, planMachine } from "../plan.js";
import { dataNodeSettings } from "../role-settings.js";
import type { RoleStarter } from "../roles.js";
import type { DataDirectory } from "./data-directory.js";
import { startHere } from "./start-here.js";

const storage = "quorumfs-storage";

export function systemStarter(config: ServerConfig, directory: DataDirectory): RoleStarter {
  const facts = {
    hasSuperNodeStore: directory.hasSuperNodeStore,
    hasSeveralStores: directory.has("datanode", "process-2"),
    hasLargePool: threadPool.isShareable,
    isMemoryScarce,
    faultsPerMapping: faultsPerMapping(process.platform, release()),
  };
  // Until an empty machine has found its cluster, the SuperNodes may change. No other role's isolation depends on them.
  const currentPlan = () => planMachine(config, facts);
  const dataNodes = () => binaryConfigOf(withDefaults(flags, dataNodeSettings(config)));
  const plan = currentPlan();
  // A gateway leaves this to the DataNode in its process.
  if (plan.some(({ isolation }) => isolation === "children")) keepHeapHeadroom();
  if (plan.every(({ isolation }) => isolation === "here")) claimMemoryLimit();
  const isGatewayHere = plan.some(({ role, isolation }) => role === "s3" && isolation === "here");
  const environmentFor = (roles: readonly Role[]) =>
    isGatewayHere && roles.includes("datanode") ? onlyDataNodeEnvironment : {};
  const options = { clock: systemClock() };
  let thread: ((role: Role) => Carrier) | undefined;
  let sharedChild: ChildProcess | undefined;
  const start: RoleStarter["start"] = (role, isolation, launch) => {
    releaseBallastIfFull(config.dataDirectory);
    // A role that has failed here returns in a process of its own.
    if (isolation !== "here") shareMemoryLimit();
    const rolesThere = currentPlan().flatMap((planned) => (planned.isolation === isolation ? planned.role : []));
    switch (isolation) {
      case "here":
        return startHere(role, launch);
      case "thread":
        thread ??= startThread(rolesThere);
        return hostRole(thread(role), launch, options);
      case "shared-child":
        sharedChild ??= spawnHosted(commandScript(storage), rolesThere, environmentFor(rolesThere));
        return hostRole(carrierOf(sharedChild, role), launch, options);
      case "child":
        return hostRole(
          carrierOf(spawnHosted(commandScript(`quorumfs-${role}`), [], environmentFor([role]))),
          launch,
          options,
        );
      case "children":
        return new NodeProcesses(dataNodes(), launch.values);
    }
  };
  return {
    get plan() {
      return currentPlan();
    },
    start,
  };
}

/** The gateway calls the roles on this thread without a socket. */
function startThread(roles: Role[]): (role: Role) => Carrier {
  const { port1, port2 } = new MessageChannel();
  callOtherThread(port1);
  const worker = new Worker(commandScript(storage), { argv: roles, workerData: port2, transferList: [port2] });
  // The process usually outlives a crash, but Node.js aborts if a new HTTP/2 stream arrives while the thread ends.
  let crash: QuorumError | undefined;
  worker.on("error", (thrown) => (crash = printError(storage, thrown)));
  // A thread exits only after its last call to the disk, so its successor cannot overlap with it.
  const exited = new Promise<QuorumError>((resolve) => {
    worker.once("exit", (code) => {
      resolve(new QuorumError({ code: "internal", message: `its thread ended: ${crash?.message ?? `code ${code}`}` }));
    });
  });
  // Nothing interrupts a thread in a system call, and `process.exit` would wait for it. In a container, process 1
  // ignores its own signal, and the engine sends one after its grace period.
  const kill = (): void => {
    process.stderr.write(`${storage}: its thread hangs, so the server kills itself\n`);
    process.kill(process.pid, "SIGKILL");
  };
  const channel = { events: worker, post: (message: object) => worker.postMessage(message) };
  return (role) => ({ ...linkOf(role, channel), pid: undefined, exited, kill });
}
