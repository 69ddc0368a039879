import { readFileSync } from "node:fs";

/** The Node.js version that runs this command, such as `v22.11.0`. */
export function nodeJsVersion(): string {
  return process.version;
}

/** The limit on open files, including connections. Undefined if it is unlimited or unknown. */
export function openFilesMax(): number | undefined {
  try {
    const limit = /^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1];
    return limit === undefined ? undefined : Number(limit);
  } catch {
    return undefined;
  }
}
