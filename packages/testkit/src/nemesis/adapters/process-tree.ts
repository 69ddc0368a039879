/** Signals a process together with its descendants, as a machine that stops does. Needs Linux. */
import { readdirSync, readFileSync } from "node:fs";

/** Parents get the signal first, so that none replaces a child. */
export function signalTree(pid: number, signal: "SIGKILL" | "SIGSTOP" | "SIGCONT"): void {
  const children = childrenOf(pid);
  try {
    process.kill(pid, signal);
  } catch {
    // The process has already exited.
  }
  for (const child of children) signalTree(child, signal);
}

function childrenOf(pid: number): readonly number[] {
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name) && parentOf(name) === pid)
    .map(Number);
}

function parentOf(pid: string): number | undefined {
  try {
    // The state and the parent follow the program's name, which is in parentheses and may contain some itself.
    return Number(/\) \S (\d+) [^)]*$/.exec(readFileSync(`/proc/${pid}/stat`, "utf8"))?.[1]);
  } catch {
    return undefined;
  }
}
