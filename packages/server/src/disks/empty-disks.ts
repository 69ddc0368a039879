/**
 * Which empty disks the server takes into use without being asked, as MinIO does. Pure.
 *
 * The danger is a disk that is not mounted: its directory is empty too, and would fill the system's own disk. Disks
 * that the machine knows to be missing never get here. But a new container knows nothing, and has only the other disks.
 */
import { isBareRoot } from "@quorumfs/platform";
import type { ServerCopy } from "./server-copy.js";

/** What the server has found at the path of a disk. */
export interface DiskState {
  readonly path: string;
  readonly exists: boolean;
  /** The file system that has the path, or would have it. */
  readonly volume: number;
  readonly isMountPoint: boolean;
  /** The path within that file system: `/` for a whole drive. */
  readonly innerPath: string;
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
  const used = disks.filter(({ isUsed }) => isUsed);
  if (looksBare(disk, used)) return false;
  if (disk.isMountPoint) return true;
  if (usedAs === "mount") return false;
  if (usedAs === undefined) return !disks.some(({ isMountPoint }) => isMountPoint);
  // A directory within a disk is missing while that is not mounted, but also on a new disk.
  return disk.exists || used.some(({ volume, innerPath }) => volume === disk.volume || innerPath === disk.innerPath);
}

/** In a container, a bare mount point of the host is a mount point too. Only its inner path differs from the others'. */
function looksBare({ isMountPoint, volume, innerPath }: DiskState, used: readonly DiskState[]): boolean {
  const alike = used.filter((other) => other.isMountPoint === isMountPoint);
  const isOnDrive = (other: DiskState) =>
    other.volume !== volume && isBareRoot(innerPath, { withDrive: other.innerPath });
  return alike.length > 0 && alike.every(isOnDrive);
}
