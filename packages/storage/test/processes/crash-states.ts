import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect } from "@jest/globals";

/**
 * Runs a script in `dist/`, stops it after each of these system calls, and copies its directory. A copy has what a
 * SIGKILL at that point would leave, so one process stands for all that would have to be killed.
 *
 * @returns the copies, which are in `into`
 */
export async function crashStates(options: {
  script: string;
  args: readonly string[];
  /** In the syntax of strace. */
  calls: readonly string[];
  directory: string;
  into: string;
}): Promise<string[]> {
  const calls = options.calls.join();
  const script = `console.error("pid", String(process.pid)); ${options.script}`;
  const node = [process.execPath, "--input-type=module", "-e", script, ...options.args];
  const strace = spawn("strace", [`-etrace=${calls}`, `-einject=${calls}:signal=STOP`, ...node], {
    cwd: join(import.meta.dirname, "../../dist"),
    stdio: ["ignore", "ignore", "pipe"],
  });
  const closed = once(strace, "close");
  const copies: string[] = [];
  let output = "";
  for await (const line of createInterface(strace.stderr)) {
    output += `${line}\n`;
    if (!line.includes("stopped by SIGSTOP")) continue;
    const pid = Number(/^pid (\d+)$/m.exec(output)[1]);
    const copy = join(options.into, `crash-${copies.length + 1}`);
    try {
      execFileSync("cp", ["-a", "--sparse=always", options.directory, copy]);
    } finally {
      process.kill(pid, "SIGCONT");
    }
    copies.push(copy);
  }
  const [code] = await closed;
  expect(code === 0 ? "" : output).toBe("");
  return copies;
}
