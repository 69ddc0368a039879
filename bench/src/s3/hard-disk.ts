/** An ext4 image, mounted as it is, or on a model of a hard disk or a cloud volume (`hard-disk.c`). */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { lockDirectory } from "@quorumfs/platform";

const source = fileURLToPath(new URL("../../src/s3/hard-disk.c", import.meta.url));

export const diskNames = ["plain", "cloud", "hard"] as const;
export type DiskName = (typeof diskNames)[number];

// The trap only marks the model and the loop device for removal: they go when the file system is unmounted.
const mountScript = `
  source=$1 file=$2 disk=$3 options=defaults
  trap '[ -z "$loop" ] || losetup --detach "$loop"; [ "$file" != device ] || umount --lazy device' EXIT
  case $disk in
    unsynced) options=nobarrier ;;
    cloud | hard)
      gcc -O2 "$source" $(pkg-config --cflags --libs fuse3) -o model
      touch device
      ./model device "$file" "$disk"
      file=device
  esac
  mkdir -p disk
  loop=$(losetup --find --show --direct-io=on "$file")
  mount -o $options "$loop" disk
  echo "$loop"
`;

export function canModelHardDisk(): boolean {
  const check = "test -w /dev/fuse && test -w /dev/loop-control && command -v gcc && pkg-config --exists fuse3";
  return process.getuid?.() === 0 && spawnSync("sh", ["-c", check]).status === 0;
}

/** Builds the disk in an empty directory. @returns where it is mounted, until this process exits */
export function mountHardDisk(directory: string, bytes: number): string {
  const image = join(directory, "image");
  createImage(image, bytes);
  return mountImage(image, "hard").path;
}

export function createImage(image: string, bytes: number): void {
  execFileSync("truncate", ["--size", String(Math.ceil(bytes / 4096) * 4096), image]);
  execFileSync("mkfs.ext4", ["-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", image]);
}

interface Volume extends Disposable {
  readonly path: string;
  /** Its device's counters. */
  readonly statPath: string;
}

/** @param disk `unsynced` ignores flushes, to fill an image quickly */
export function mountImage(image: string, disk: DiskName | "unsynced"): Volume {
  const cwd = `${image}.mount`;
  mkdirSync(cwd, { recursive: true });
  // Mounting an image twice would destroy it.
  const unlock = lockDirectory(cwd);
  const loop = execFileSync("sh", ["-ec", mountScript, "sh", source, image, disk], { cwd, encoding: "utf8" }).trim();
  const path = join(cwd, "disk");
  const unmount = (): void => {
    process.off("exit", unmount);
    const isUnmounted = spawnSync("umount", ["--lazy", path]).status === 0;
    unlock();
    if (isUnmounted) rmSync(cwd, { recursive: true });
  };
  process.prependOnceListener("exit", unmount);
  return { path, statPath: `/sys/block/${basename(loop)}/stat`, [Symbol.dispose]: unmount };
}

/** Drops the content of the files below a directory from the page cache. Their inodes and mapped pages stay. */
export function evictFiles(directory: string): void {
  spawnSync("sync", ["--file-system", directory]);
  spawnSync("find", [directory, "-type", "f", "-exec", "dd", "if={}", "iflag=nocache", "count=0", "status=none", ";"]);
}
