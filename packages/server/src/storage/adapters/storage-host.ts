/** Runs `quorumfs-storage` as a thread, which the gateway calls without a socket, or else as a child process. */
import { release } from "node:os";
import { MessageChannel, Worker } from "node:worker_threads";
import { noop, QuorumError } from "@quorumfs/core";
import { commandScript, isMemoryScarce, threadPool } from "@quorumfs/platform";
import { callOtherThread } from "@quorumfs/rpc";
import { errorOfExit, printError, startChild } from "@quorumfs/service/process";
import { passOnLine, stopGraceMs } from "../../adapters/role-process.js";
import type { Command, Report } from "../messages.js";

interface StorageHost {
  readonly exited: Promise<QuorumError>;
  send(command: Command): void;
  /** Resolves when it has exited. */
  stop(): Promise<void>;
  /** Only for a server that is stopping. */
  kill(): void;
}

const name = "quorumfs-storage";

export function startStorageHost(onReport: (report: Report) => void): StorageHost {
  // Only a process can get the runtime options that a small memory limit calls for.
  const mayBeThread = threadPool.isShareable && !isMemoryScarce && faultsPerMapping(process.platform, release());
  return mayBeThread ? startThread(onReport) : startProcess(onReport);
}

/**
 * LMDB writes to a mapped lock file, and the page fault waits if the disk hangs. Before Linux 6.7, it held the lock of the
 * whole address space meanwhile, which stops every thread that maps memory.
 */
export function faultsPerMapping(platform: string, kernel: string): boolean {
  const [major = 0, minor = 0] = kernel.split(/\D/, 2).map(Number);
  return platform === "linux" && (major > 6 || (major === 6 && minor >= 7));
}

function startThread(onReport: (report: Report) => void): StorageHost {
  const { port1, port2 } = new MessageChannel();
  callOtherThread(port1);
  const worker = new Worker(commandScript(name), { workerData: port2, transferList: [port2] }).on("message", onReport);
  const send = (command: Command): void => worker.postMessage(command);
  // The process usually outlives a crash, but Node.js aborts if a new HTTP/2 stream arrives while the thread ends.
  let crash: QuorumError | undefined;
  worker.on("error", (thrown) => (crash = printError(name, thrown)));
  // A thread exits only after its last call to the disk, so its successor cannot overlap with it.
  const exited = new Promise<QuorumError>((resolve) => {
    worker.once("exit", (code) => {
      resolve(new QuorumError({ code: "internal", message: `its thread ended: ${crash?.message ?? `code ${code}`}` }));
    });
  });
  return {
    exited,
    send,
    stop: async () => {
      send({ kind: "exit" });
      await exited;
    },
    // Nothing interrupts a thread in a system call, and `process.exit` would wait for it. In a container, process 1
    // ignores its own signal, and the engine sends one after its grace period.
    kill: () => {
      passOnLine(`${name}: its thread hangs, so the server kills itself`);
      process.kill(process.pid, "SIGKILL");
    },
  };
}

function startProcess(onReport: (report: Report) => void): StorageHost {
  const child = startChild(commandScript(name), [], {
    onLine: passOnLine,
    onMessage: (message) => onReport(message as Report),
  });
  return {
    exited: child.exited.then(errorOfExit),
    send: (command) => void child.ready.then(() => child.send(command), noop),
    stop: () => child.stop(stopGraceMs),
    kill: () => child.kill("SIGKILL"),
  };
}
