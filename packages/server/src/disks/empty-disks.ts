/**
 * Which empty disks the server takes into use without being asked, as MinIO does. Pure.
 *
 * The danger is a disk that is not mounted: its directory is empty too, and would fill the system's own disk.
 */
import type { ServerCopy } from "./server-copy.js";

/** What the server has found at the path of a disk. */
export interface DiskState {
  readonly path: string;
  readonly exists: boolean;
  /** The file system that has the path, or would have it. */
  readonly volume: number;
  readonly isMountPoint: boolean;
  /** Whether a DataNode has been set up there. */
  readonly isUsed: boolean;
  readonly copy: ServerCopy | undefined;
}

export interface EmptyDiskContext {
  /** All disks that have answered. */
  readonly disks: readonly DiskState[];
  /** What the path was when a DataNode last served from it; undefined if none has. */
  readonly usedAs: "mount" | "directory" | undefined;
  /** Whether the disks were given as MinIO's drives. With `--disks`, the DataNodes' own rules admit new ones. */
  readonly areDrives: boolean;
}

export function mayFill(disk: DiskState, { disks, usedAs, areDrives }: EmptyDiskContext): boolean {
  if (disk.isUsed || (usedAs === undefined && !areDrives)) return false;
  if (disk.isMountPoint) return true;
  if (usedAs === "mount") return false;
  if (usedAs === undefined) return !disks.some(({ isMountPoint }) => isMountPoint);
  // A directory within a disk is missing while that is not mounted.
  return disk.exists || disks.some(({ isUsed, volume }) => isUsed && volume === disk.volume);
}
