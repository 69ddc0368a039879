import { readFileSync } from "node:fs";

/** The CPU time of this process. On Linux, it includes all children that have ended, and theirs. */
export function cpuSeconds() {
  if (process.platform !== "linux") {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1e6;
  }
  // Fields 14 to 17 of proc_pid_stat(5), in hundredths of a second. The name before them may contain spaces.
  const fields = readFileSync("/proc/self/stat", "utf8").split(") ").at(-1).split(" ");
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}
