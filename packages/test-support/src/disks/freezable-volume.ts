import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { testIf } from "../needs.js";

export const testOnLoopDevice = testIf(
  process.getuid?.() === 0 && spawnSync("losetup", ["--find"]).status === 0,
  "root and a loop device",
);

/** A file system of the test's own, which it can freeze: every write then waits, as on a disk that hangs. */
export interface FreezableVolume {
  freeze(): void;
  /** Idempotent. */
  thaw(): void;
  /** All files on the volume must be closed first. */
  remove(): void;
}

/** Mounts an ext4 image at `path`. Returns undefined without root or a loop device. */
export function freezableVolume(path: string): FreezableVolume | undefined {
  const image = `${path}.image`;
  const run = (command: string, ...args: string[]): void => void execFileSync(command, args, { stdio: "ignore" });
  mkdirSync(path, { recursive: true });
  writeFileSync(image, "");
  truncateSync(image, 2 ** 29);
  try {
    run("mkfs.ext4", "-q", image);
    run("mount", "-o", "loop", image, path);
  } catch {
    rmSync(image);
    return undefined;
  }
  const thaw = (): void => void spawnSync("fsfreeze", ["--unfreeze", path]);
  return {
    freeze: () => run("fsfreeze", "--freeze", path),
    thaw,
    remove: () => {
      thaw();
      run("umount", path);
      rmSync(image);
    },
  };
}
