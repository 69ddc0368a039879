import { chmodSync, constants, statSync } from "node:fs";

const { S_IROTH, S_IRWXG, S_IRWXO } = constants;

/**
 * Keeps other users out of a file with a secret, if it is this user's and all can read it. A group other than this
 * user's own was chosen by somebody, as for a service, and keeps its access.
 *
 * @returns a warning if the file stays open. That is no reason to fail: containers get secrets as read-only mounts
 */
export function closeSecretFile(path: string): string | undefined {
  const stats = statSync(path, { throwIfNoEntry: false });
  // Windows reports every file as readable by all.
  if (process.platform === "win32" || !stats?.isFile() || (stats.mode & S_IROTH) === 0) return undefined;
  const warning = `every user can read the secret in ${path}, which this process cannot change; run: chmod o-rwx ${path}`;
  if (stats.uid !== process.geteuid?.()) return warning;
  try {
    chmodSync(path, stats.mode & 0o777 & ~S_IRWXO & (stats.gid === process.getegid?.() ? ~S_IRWXG : ~0));
    return undefined;
  } catch {
    return warning;
  }
}
