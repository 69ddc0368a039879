import { readFileSync, readlinkSync } from "node:fs";
import { hostname } from "node:os";
import { isNodeError } from "@quorumfs/platform";

export interface ProcessIdentity {
  readonly host: string;
  readonly pid: number;
  /** The PID namespace. Containers can share a host name without seeing each other's processes. */
  readonly namespace: string;
}

export function thisProcess(): ProcessIdentity {
  let namespace = hostname();
  try {
    namespace = `${readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim()} ${readlinkSync("/proc/self/ns/pid")}`;
  } catch {
    // Only Linux has these files; elsewhere the host name has to do.
  }
  return { host: hostname(), pid: process.pid, namespace };
}

/** Whether the process has exited. False if that cannot be determined from this host. */
export function hasEnded({ pid, namespace }: ProcessIdentity): boolean {
  if (namespace !== thisProcess().namespace) return false;
  try {
    return !process.kill(pid, 0);
  } catch (error) {
    return isNodeError(error) && error.code === "ESRCH";
  }
}

export function dateOf(time: string | number): Date {
  return new Date(time);
}
