import { constants, statSync } from "node:fs";

/** The warning for a file with a secret that all users can read; undefined if they cannot. */
export function exposureWarning(path: string): string | undefined {
  const stats = statSync(path, { throwIfNoEntry: false });
  // Windows reports every file as readable by all.
  if (process.platform === "win32" || !stats?.isFile() || (stats.mode & constants.S_IROTH) === 0) return undefined;
  return `every user of this machine can read the secret in ${path}; run: chmod o-rwx ${path}`;
}
