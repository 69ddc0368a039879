/**
 * Both ends of the link between a machine's main process and a DataNode process. The child runs the same command line,
 * and finds its slot in the environment.
 *
 * A child stops when the link closes, so it cannot outlive a parent that was killed. The parent stops it the same way.
 * A signal would not work: Ctrl-C reaches the child as well, and a second signal ends a process without closing its
 * store.
 *
 * With `--disks`, each child serves one disk. It first reports what it found there, and waits until the parent allows
 * it to start. The parent's answer, `Siblings`, says how many disks may start, and how many share the child's volume.
 */
import { fork } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { type ErrorCode, type Log, type LogFields, noop, QuorumError } from "@quorumfs/core";
import { commandScript, systemClock, systemRandom } from "@quorumfs/platform";
import { errorCodeOfExit, type Running, type Supervised, Supervisor } from "@quorumfs/service/process";
import type { DiskFacts, Siblings } from "../disks.js";

export interface NodeProcess extends Supervised {
  /** The fields that identify the process in the log. */
  readonly fields: LogFields;
}

/** Which of a machine's processes this is. */
export interface Slot {
  /** The process's number, starting at 1. */
  readonly number: number;
  readonly count: number;
  readonly machine: string | undefined;
  /** Present with `--disks`. The child fills in the fields that the main process does not know at spawn time. */
  readonly disk?: {
    readonly path: string;
    /** How many of the machine's admitted disks, this one included, share its volume and therefore its capacity. */
    readonly onVolume?: number;
    readonly joinToken?: string | undefined;
  };
}

/** A message from child to parent. A string is the node's address, or `left` once it has left the cluster. */
type Message =
  | string
  | { readonly kind: "inspected"; readonly facts: DiskFacts }
  | { readonly kind: "failed"; readonly code: ErrorCode; readonly message: string };

const slotVariable = "QUORUMFS_PROCESS_SLOT";

/** Shorter than the 15 s that the main process is given to stop. */
const killAfterMs = 12_000;

/** A process that is blocked on a hung disk survives SIGKILL, so stop waiting for it. */
const giveUpAfterMs = killAfterMs + 1000;

export function nodeSupervisor(log: Log): Supervisor<NodeProcess> {
  return new Supervisor({
    clock: systemClock(),
    random: systemRandom(),
    onExit: ({ fields }, { message }, restartInMs) =>
      log.error("machine.process-exited", { ...fields, reason: message, restarts: restartInMs !== undefined }),
  });
}

/** @param admit decides whether the child for a disk may start */
export function spawnNodeProcess(
  { number, count, machine = "", disk }: Slot,
  log: Log,
  admit?: (facts: DiskFacts) => Promise<Siblings>,
): NodeProcess {
  const slot = [number, count, machine, ...(disk ? [disk.path] : [])].join("/");
  // QUORUMFS_EXIT_WITH_PARENT is cleared: it makes a process stop when its stdin ends, and this child has no stdin.
  const child = fork(commandScript("quorumfs-datanode"), process.argv.slice(2), {
    stdio: ["ignore", "ignore", "inherit", "ipc"],
    env: { ...process.env, QUORUMFS_EXIT_WITH_PARENT: "", [slotVariable]: slot },
  });
  const fields = { process: number, ...(disk && { disk: disk.path }) };
  log.info("machine.process-started", { ...fields, pid: child.pid });
  let hasLeft = false;
  let failure: QuorumError | undefined;
  const exit = new Promise<QuorumError>((resolve) => {
    child.on("error", (error) => resolve(QuorumError.from(error)));
    child.once("exit", (exitCode, signal) => {
      const code = errorCodeOfExit(exitCode) ?? "unavailable";
      const message = `process ${disk ? `for ${disk.path}` : `${number} of ${count}`} exited with ${signal ?? `code ${exitCode}`}`;
      resolve(failure ?? new QuorumError({ code, message }));
    });
  });
  const ready = new Promise<string>((resolve, reject) => {
    void exit.then(reject);
    child.on("message", (message: Message) => {
      if (message === "left") {
        hasLeft = true;
        void stop();
      } else if (typeof message === "string") resolve(message);
      else if (message.kind === "failed") fail(new QuorumError(message));
      else admit?.(message.facts).then((siblings) => child.send(siblings, noop), fail);
    });
  });
  function fail(thrown: unknown): void {
    failure ??= QuorumError.from(thrown);
    void stop();
  }
  async function stop(): Promise<void> {
    if (child.connected) child.disconnect();
    const timer = setTimeout(() => child.kill("SIGKILL"), killAfterMs);
    const isHung = await Promise.race([exit.then(() => false), sleep(giveUpAfterMs, true, { ref: false })]);
    clearTimeout(timer);
    if (isHung) log.error("machine.process-hangs", { ...fields, reason: failure?.message ?? "it cannot be killed" });
  }
  return { fields, ready, exited: exit.then((error) => (hasLeft ? "left" : error)), stop };
}

/** Undefined unless a main process started this one. */
export function ownSlot(): Slot | undefined {
  const [number, count, machine, ...path] = process.env[slotVariable]?.split("/") ?? [];
  if (!process.send || !machine) return undefined;
  const slot = { number: Number(number), count: Number(count), machine };
  return path.length === 0 ? slot : { ...slot, disk: { path: path.join("/") } };
}

/** Resolves if the main process admits this child's disk. Otherwise the main process stops this one. */
export function askToStart(facts: DiskFacts): Promise<Siblings> {
  send({ kind: "inspected", facts });
  return new Promise((resolve) => process.once("message", (siblings: Siblings) => resolve(siblings)));
}

/** Asks the main process to log the reason and stop this one, which may be unable to exit by itself. */
export function reportFailure({ code, message }: QuorumError): Promise<never> {
  send({ kind: "failed", code, message });
  return new Promise(noop);
}

function send(message: Message): void {
  // The callback swallows the error of a link that has just closed.
  process.send?.(message, noop);
}

/**
 * Runs a node for as long as the main process keeps the link open. Sends the main process the node's address, and later
 * `left`.
 */
export async function runAsChild(start: () => Promise<Running>): Promise<Running> {
  // Exit at once, since a node that waits for its SuperNode may never finish starting.
  const quit = () => process.exit(0);
  if (!process.connected) quit();
  process.once("disconnect", quit);
  const node = await start();
  process.off("disconnect", quit);
  let isClosing = false;
  send(node.ready ?? "");
  return {
    ended: new Promise((resolve, reject) => {
      process.once("disconnect", resolve);
      node.ended?.then(() => isClosing || send("left"), reject);
    }),
    close: () => {
      isClosing = true;
      return node.close();
    },
  };
}
