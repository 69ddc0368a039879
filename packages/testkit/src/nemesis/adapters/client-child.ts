import { fork } from "node:child_process";
import { QuorumError } from "@quorumfs/core";
import type { ClientTask, FromClient, ToClient } from "../load/messages.js";
import type { Watchdog } from "./watchdog.js";

/** A handle to a client process. */
export interface ClientChild {
  readonly pid: number;
  readonly exited: Promise<void>;
  /** Stops the client after its operations in flight have finished. */
  stop(): void;
  kill(): void;
}

/** @param options.onMessage also receives messages sent just before the client was killed */
export function startClientChild(options: {
  task: ClientTask;
  watchdog: Watchdog;
  onMessage: (message: FromClient) => void;
}): ClientChild {
  const { task, watchdog, onMessage } = options;
  const child = fork(new URL("client-process.js", import.meta.url), {
    detached: true,
    serialization: "advanced",
    stdio: ["ignore", "ignore", "inherit", "ipc"],
  });
  const { pid } = child;
  if (pid === undefined) throw new QuorumError({ code: "internal", message: "a client process could not be started" });
  watchdog.add("process", pid);
  child.on("message", onMessage);
  child.on("error", () => undefined);
  const exited = new Promise<void>((resolve) => {
    child.once("exit", () => {
      watchdog.remove("process", pid);
      // Messages sent before the exit keep arriving until the channel disconnects.
      if (child.connected) child.once("disconnect", resolve);
      else resolve();
    });
  });
  const send = (message: ToClient): void => {
    if (child.connected) child.send(message, () => undefined);
  };
  send({ kind: "start", task });
  return {
    pid,
    exited,
    stop: () => send({ kind: "stop" }),
    kill: () => {
      child.kill("SIGKILL");
    },
  };
}
