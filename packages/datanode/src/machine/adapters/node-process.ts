/**
 * Both ends of the link between a machine's main process and a DataNode process. The child runs the same command line,
 * and finds its slot in the environment.
 *
 * A child stops when the link closes, so it cannot outlive a parent that was killed. The parent stops it the same way.
 * A signal would not do: Ctrl-C reaches the child as well, and a second signal ends a process without closing its store.
 */
import { fork } from "node:child_process";
import { errorCodes, exitCodeOf, type Log, noop, QuorumError } from "@quorumfs/core";
import { commandScript } from "@quorumfs/platform";
import type { Running } from "@quorumfs/service/process";
import type { NodeProcess } from "../process-group.js";

/** Which of a machine's processes this is. */
export interface Slot {
  /** From 1. */
  readonly number: number;
  readonly count: number;
  readonly machine: string | undefined;
}

const slotVariable = "QUORUMFS_PROCESS_SLOT";

/** Shorter than the 15 s that the main process is given to stop. */
const killAfterMs = 12_000;

export function spawnNodeProcess({ number, count, machine = "" }: Slot, log: Log): NodeProcess {
  const child = fork(commandScript("quorumfs-datanode"), process.argv.slice(2), {
    stdio: ["ignore", "ignore", "inherit", "ipc"],
    env: { ...process.env, QUORUMFS_EXIT_WITH_PARENT: "", [slotVariable]: `${number}/${count}/${machine}` },
  });
  log.info("machine.process-started", { process: number, pid: child.pid });
  let hasLeft = false;
  const exit = new Promise<QuorumError>((resolve) => {
    child.on("error", (error) => resolve(QuorumError.from(error)));
    child.once("exit", (exitCode, signal) => {
      const code = errorCodes.find((one) => exitCodeOf(one) === exitCode) ?? "unavailable";
      const message = `process ${number} of ${count} exited with ${signal ?? `code ${exitCode}`}`;
      resolve(new QuorumError({ code, message }));
    });
  });
  const ready = new Promise<string>((resolve, reject) => {
    void exit.then(reject);
    child.on("message", (message) => {
      if (typeof message !== "string") return;
      if (message !== "left") return resolve(message);
      hasLeft = true;
      void stop();
    });
  });
  // Nothing awaits `ready` for a restarted process, so avoid an unhandled rejection.
  ready.catch(noop);
  async function stop(): Promise<void> {
    if (child.connected) child.disconnect();
    const timer = setTimeout(() => child.kill("SIGKILL"), killAfterMs);
    await exit;
    clearTimeout(timer);
  }
  return { ready, exited: exit.then((error) => (hasLeft ? "left" : error)), stop };
}

/** Undefined unless a main process started this one. */
export function ownSlot(): Slot | undefined {
  const [number, count, machine] = process.env[slotVariable]?.split("/") ?? [];
  return process.send && machine ? { number: Number(number), count: Number(count), machine } : undefined;
}

/** Runs a node for as long as the main process keeps the link open. Sends it the node's address, and later `left`. */
export async function runAsChild(start: () => Promise<Running>): Promise<Running> {
  // A node that waits for its SuperNode may never finish starting.
  const quit = () => process.exit(0);
  if (!process.connected) quit();
  process.once("disconnect", quit);
  const node = await start();
  process.off("disconnect", quit);
  let isClosing = false;
  // The callback swallows the error of a link that has just closed.
  const send = (message: string) => isClosing || process.send?.(message, noop);
  send(node.ready ?? "");
  return {
    ended: new Promise((resolve, reject) => {
      process.once("disconnect", resolve);
      node.ended?.then(() => send("left"), reject);
    }),
    close: () => {
      isClosing = true;
      return node.close();
    },
  };
}
