/** For tests that need a real FUSE mount. */
import { spawnSync } from "node:child_process";

/** Flags for `unshare`. A mount ends with its namespaces, so none can be left behind. */
export const mountNamespaces = ["-m", "--pid", "--fork", "--mount-proc"];

/**
 * Containers often lack `/dev/fuse`, and namespaces need root unless the flags map the user to it. Tests of real mounts
 * are skipped there; the mount's `file-system.test.ts` covers its logic without either.
 *
 * @param namespaces the flags that the test gives to `unshare`
 */
export function canMountIn(namespaces: readonly string[]): boolean {
  return spawnSync("unshare", [...namespaces, "sh", "-c", "test -c /dev/fuse && : <> /dev/fuse"]).status === 0;
}
