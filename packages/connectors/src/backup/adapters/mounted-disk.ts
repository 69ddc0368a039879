/**
 * Keeps a backup out of the directory that an unmounted disk leaves behind. Such a backup would be on the wrong disk,
 * and hidden as soon as the right one is back.
 *
 * A mount point is known from /etc/fstab, or because an earlier backup went to it. An empty directory alone proves
 * nothing: the disk may be new, or the old backup may have been moved away.
 */
import { access, mkdir, readdir, readFile, realpath, rm, writeFile } from "node:fs/promises";
import { basename, dirname, join, relative, resolve } from "node:path";
import { noop, QuorumError } from "@quorumfs/core";

interface MountOptions {
  /** Has an empty file for each mount point that has had a backup. Undefined if the user has no home. */
  readonly stateDirectory: string | undefined;
  readonly allowsUnmounted: boolean;
}

/** Checks nothing on a system without /proc. @throws QuorumError `precondition_failed` */
export async function requireMounted(directory: string, { stateDirectory, allowsUnmounted }: MountOptions) {
  // This makes an automounter mount the disk.
  await access(`${directory}/.`).catch(noop);
  const path = await realPathOf(resolve(directory));
  const isAbove = (point: string) => `${path}/`.startsWith(`${point}/`);
  const mounts = await currentMounts();
  if (mounts.length === 0) return;
  const disks = mounts.filter(({ isOnItself }) => !isOnItself).map(({ point }) => point);
  const [present = ""] = disks.filter(isAbove).sort((a, b) => b.length - a.length);
  const expected = (await fstab())
    .filter(({ point, mayBeOnItself }) => !mayBeOnItself || !mounts.some((mount) => mount.point === point))
    .map(({ point }) => point);
  const remembered = stateDirectory === undefined ? [] : await readdir(stateDirectory).catch(() => []);
  const missing = [...expected, ...remembered.map(decodeURIComponent)].filter(
    (point) => isAbove(point) && point.length > present.length,
  );
  if (missing.length > 0 && !allowsUnmounted) {
    const message = `no disk is mounted at ${missing[0]}; mount it, or add --allow-unmounted to back up without it`;
    throw new QuorumError({ code: "precondition_failed", message });
  }
  if (stateDirectory === undefined) return;
  const fileOf = (point: string) => join(stateDirectory, encodeURIComponent(point));
  for (const point of missing) await rm(fileOf(point), { force: true }).catch(noop);
  if (present === "" || remembered.includes(basename(fileOf(present)))) return;
  // A home that is read-only must not cost the backup.
  await mkdir(stateDirectory, { recursive: true, mode: 0o700 })
    .then(() => writeFile(fileOf(present), "", { flush: true }))
    .catch(noop);
}

/** Follows the links in as much of the path as exists. */
function realPathOf(path: string): Promise<string> {
  return realpath(path).catch(async () => join(await realPathOf(dirname(path)), basename(path)));
}

/** A sandbox, such as systemd's `ReadWritePaths`, mounts a directory on itself. That brings no disk there. */
async function currentMounts() {
  const rows = await rowsOf("/proc/self/mountinfo");
  const mounts = rows.map(([id, parentId, device, root = "", point = ""]) => ({ id, parentId, device, root, point }));
  const byId = new Map(mounts.map((mount) => [mount.id, mount]));
  return mounts.map(({ parentId, device, root, point }) => {
    const parent = byId.get(parentId);
    const covered = parent && parent.device === device && join(parent.root, relative(parent.point, point));
    return { point, isOnItself: root === covered };
  });
}

async function fstab() {
  return (await rowsOf("/etc/fstab")).flatMap(([, point = "", , options = ""]) =>
    point.startsWith("/") ? { point: resolve(point), mayBeOnItself: /bind|subvol/.test(options) } : [],
  );
}

/** Reads a table whose fields are written as in fstab(5). */
async function rowsOf(table: string): Promise<string[][]> {
  const text = await readFile(table, "utf8").catch(() => "");
  const unescaped = (field: string) =>
    field.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCodePoint(Number.parseInt(octal, 8)));
  return (text.match(/^[ \t]*[^#\s].*/gm) ?? []).map((line) =>
    line
      .trim()
      .split(/[ \t]+/)
      .map(unescaped),
  );
}
