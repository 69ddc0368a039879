/**
 * Linux's tables of mounts, and what they prove about a drive that is not mounted. Pure.
 *
 * Such a drive leaves an empty directory behind. So do a new drive, and a person who deletes a store on purpose. What
 * tells them apart is not the directory, but the mount that it lies on. Device numbers would not do: they change with
 * a boot, and with a drive that is replaced.
 */
import { join, relative, resolve } from "node:path";

/** A line of /proc/self/mountinfo. */
export interface Mount {
  readonly id: string;
  readonly parentId: string;
  readonly device: string;
  /** The directory of the file system that is seen at `point`: `/` for all of it. */
  readonly root: string;
  readonly point: string;
  readonly type: string;
  readonly isReadOnly: boolean;
  /** Whether a later mount on the host can show up in it. In a container, that has to be asked for. */
  readonly followsHost: boolean;
}

export function parseMounts(text: string): readonly Mount[] {
  return rowsOf(text).map(([id = "", parentId = "", device = "", root = "", point = "", options = "", ...rest]) => ({
    id,
    parentId,
    device,
    root,
    point,
    type: rest[rest.indexOf("-") + 1] ?? "",
    isReadOnly: options.split(",").includes("ro"),
    followsHost: rest.some((field) => /^(shared|master):/.test(field)),
  }));
}

/** The mount points in /etc/fstab. One that only asks for a directory to be mounted on itself is left out if it is. */
export function parseFstab(text: string, mounts: readonly Mount[]): readonly string[] {
  return rowsOf(text).flatMap(([, point = "", , options = ""]) => {
    const isMet = /bind|subvol/.test(options) && mounts.some((mount) => mount.point === resolve(point));
    return point.startsWith("/") && !isMet ? resolve(point) : [];
  });
}

/** The mounts on the way to a path, from the outermost to the one that has its files. Hidden ones are left out. */
export function mountsAbove(path: string, mounts: readonly Mount[]): readonly Mount[] {
  // Of two mounts with one parent, the one with the shorter path hides the other.
  const above = mounts.filter(({ point }) => isWithin(path, point)).toSorted((a, b) => a.point.length - b.point.length);
  const childOf = (parent: Mount) => above.find((mount) => mount !== parent && mount.parentId === parent.id);
  const way: Mount[] = [];
  for (let mount = above[0]; mount; mount = childOf(mount)) way.push(mount);
  return way;
}

/**
 * The mount that brings a path's drive. A sandbox, such as systemd's `ReadWritePaths`, mounts a directory on itself, and
 * an automounter has a mount while it waits. Neither brings a drive.
 */
export function driveOf(path: string, mounts: readonly Mount[]): Mount | undefined {
  return mountsAbove(path, mounts).findLast(({ device, root, point, type }, index, way) => {
    const parent = way[index - 1];
    const isOnItself = parent?.device === device && root === join(parent.root, relative(parent.point, point));
    return !isOnItself && type !== "autofs";
  });
}

/**
 * Whether a mount shows the bare mount point of a drive, and no longer the drive. A container cannot see the host's
 * mounts. But the host's `/mnt/a/data` has the root `/data` while a drive is at `/mnt/a`, and else `/mnt/a/data`.
 */
export function isBareRoot(root: string, { withDrive }: { readonly withDrive: string }): boolean {
  return root !== withDrive && (withDrive === "/" || root.endsWith(withDrive));
}

export function isWithin(path: string, directory: string): boolean {
  return `${path}/`.startsWith(directory === "/" ? directory : `${directory}/`);
}

/** Reads a table whose fields are written as in fstab(5). */
function rowsOf(text: string): string[][] {
  const unescaped = (field: string) =>
    field.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCodePoint(Number.parseInt(octal, 8)));
  return (text.match(/^[ \t]*[^#\s].*/gm) ?? []).map((line) =>
    line
      .trim()
      .split(/[ \t]+/)
      .map(unescaped),
  );
}
