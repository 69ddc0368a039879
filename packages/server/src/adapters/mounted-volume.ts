import { accessSync, constants, existsSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import type { ServerConfig } from "../config.js";
import { chooseVolume, imageVolumesVariable, isWithin } from "../image-volume.js";

const mountsFile = "/proc/self/mountinfo";

/**
 * In our image, moves the data directory, and the logs in it, to the volume that is mounted.
 *
 * @throws QuorumError `invalid_argument`
 */
export function onMountedVolume(config: ServerConfig): ServerConfig {
  const imagePaths = process.env[imageVolumesVariable]?.split(",") ?? [];
  // Only the drives must last, and a disk has no room for a data directory beside its own.
  const isOnDisks = config.areDisksDrives || config.disks.some((disk) => imagePaths.includes(disk));
  if (imagePaths.length !== 2 || isOnDisks) return config;
  const { dataDirectory, notice } = chooseVolume(config.dataDirectory, imagePaths, {
    mounts: existsSync(mountsFile) ? readFileSync(mountsFile, "utf8") : "",
    user: process.getuid?.(),
    exists: existsSync,
    mayWrite,
  });
  const logDirectory = isWithin(config.logDirectory, config.dataDirectory)
    ? join(dataDirectory, relative(config.dataDirectory, config.logDirectory))
    : config.logDirectory;
  return { ...config, dataDirectory, logDirectory, volumeNotice: notice };
}

function mayWrite(path: string): boolean {
  try {
    accessSync(path, constants.W_OK | constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
