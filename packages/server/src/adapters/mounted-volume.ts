import { accessSync, constants, existsSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { invalidArgument, succeeds } from "@quorumfs/core";
import { Drives, imageVolumesVariable, isNodeError, isWithin } from "@quorumfs/platform";
import type { ServerConfig } from "../config.js";
import { chooseVolume } from "../image-volume.js";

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
    mounts: new Drives().mounts,
    user: process.getuid?.(),
    exists: existsSync,
    mayWrite,
  });
  requireWritable(dataDirectory);
  const logDirectory = isWithin(config.logDirectory, config.dataDirectory)
    ? join(dataDirectory, relative(config.dataDirectory, config.logDirectory))
    : config.logDirectory;
  return { ...config, dataDirectory, logDirectory, volumeNotice: notice };
}

/** A directory of the host, or a store that another user has made, would otherwise fail with a bare EACCES. */
function requireWritable(dataDirectory: string): void {
  const paths = existsSync(dataDirectory) ? [dataDirectory, join(dataDirectory, "datanode")] : [dirname(dataDirectory)];
  const path = paths.find(isForbidden);
  if (path === undefined) return;
  const owner = `${process.getuid?.()}:${process.getgid?.()}`;
  throw invalidArgument(
    `user ${owner} may not write to ${path}; run \`chown -R ${owner}\` on the directory or volume that is mounted there`,
  );
}

function isForbidden(path: string): boolean {
  try {
    accessSync(path, constants.W_OK | constants.X_OK);
    return false;
  } catch (error) {
    return isNodeError(error) && error.code === "EACCES";
  }
}

function mayWrite(path: string): boolean {
  return succeeds(() => accessSync(path, constants.W_OK | constants.X_OK));
}
