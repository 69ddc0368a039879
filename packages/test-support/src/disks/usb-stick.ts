import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { isInstalled } from "../../../../scripts/test-programs.mjs";
import { testWith } from "../needs.js";
import { testOnLoopDevice } from "./freezable-volume.js";

const programs = ["mkfs.exfat", "mount.exfat-fuse"];

export const testOnUsbStick = programs.every(isInstalled) ? testOnLoopDevice : testWith(...programs);

/** Mounts an exFAT image at `path`. That file system ignores case. */
export function usbStick(path: string): Disposable {
  const image = `${path}.image`;
  const run = (command: string, ...args: string[]) => execFileSync(command, args, { encoding: "utf8" }).trim();
  mkdirSync(path, { recursive: true });
  writeFileSync(image, "");
  truncateSync(image, 2 ** 26);
  run("mkfs.exfat", image);
  const device = run("losetup", "--find", "--show", image);
  execFileSync("mount.exfat-fuse", [device, path], { stdio: "ignore" });
  // The device stays until its last user has gone.
  run("losetup", "--detach", device);
  rmSync(image);
  return { [Symbol.dispose]: () => void run("umount", path) };
}
