import { execFileSync } from "node:child_process";
import { mkdtempSync, rmdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { testIf } from "../needs.js";

export interface SmallVolume {
  readonly path: string;
  /** All files on the volume must be closed first. */
  readonly remove: () => void;
}

/**
 * Mounts a small volume that fills up quickly. Returns undefined if this process may not mount one.
 *
 * @param options.type default: tmpfs; a btrfs needs `mkfs.btrfs`, a loop device and at least 128 MiB
 * @param options.path an empty directory; default: a new one
 */
export function smallVolume(options: {
  readonly bytes: number;
  readonly path?: string;
  readonly type?: "btrfs";
}): SmallVolume | undefined {
  if (process.platform !== "linux") return undefined;
  const path = options.path ?? mkdtempSync(join(tmpdir(), "quorumfs-volume-"));
  const removeDirectory = (): void => {
    if (options.path === undefined) rmdirSync(path);
  };
  try {
    if (options.type === "btrfs") mountBtrfs(path, options.bytes);
    else execFileSync("mount", ["-t", "tmpfs", "-o", `size=${options.bytes}`, "tmpfs", path], { stdio: "ignore" });
  } catch {
    removeDirectory();
    return undefined;
  }
  return {
    path,
    remove: () => {
      execFileSync("umount", [path], { stdio: "ignore" });
      removeDirectory();
    },
  };
}

const probe = smallVolume({ bytes: 2 ** 20 });
probe?.remove();
export const canMountVolume = probe !== undefined;
export const testOnVolume = testIf(canMountVolume, "the right to mount a tmpfs");

function mountBtrfs(path: string, bytes: number): void {
  const image = `${path}.img`;
  try {
    execFileSync("truncate", ["-s", String(bytes), image]);
    execFileSync("mkfs.btrfs", [image], { stdio: "ignore" });
    execFileSync("mount", ["-o", "loop", image, path], { stdio: "ignore" });
  } finally {
    rmSync(image, { force: true });
  }
}
