/** An empty ext4 on a model of a hard disk (`hard-disk.c`). */
import { execFileSync, spawnSync } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const source = fileURLToPath(new URL("../../src/s3/hard-disk.c", import.meta.url));

// The traps only mark the model and the loop device for removal: they go when the file system is unmounted.
const mountScript = `
  gcc -O2 "$1" $(pkg-config --cflags --libs fuse3) -o model
  truncate --size "$2" image
  mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 image
  touch device
  mkdir disk
  ./model device image
  trap 'umount --lazy device' EXIT
  loop=$(losetup --find --show --direct-io=on device)
  trap 'losetup --detach "$loop"; umount --lazy device' EXIT
  mount "$loop" disk
`;

export function canModelHardDisk(): boolean {
  const check = "test -w /dev/fuse && test -w /dev/loop-control && command -v gcc && pkg-config --exists fuse3";
  return process.getuid?.() === 0 && spawnSync("sh", ["-c", check]).status === 0;
}

/** Builds the disk in an empty directory. @returns where it is mounted, until this process exits */
export function mountHardDisk(directory: string, bytes: number): string {
  execFileSync("sh", ["-ec", mountScript, "sh", source, String(bytes)], { cwd: directory, stdio: "inherit" });
  const path = join(directory, "disk");
  process.prependOnceListener("exit", () => spawnSync("umount", ["--lazy", path]));
  return path;
}

/** Drops the content of the files below a directory from the page cache. Their inodes and mapped pages stay. */
export function evictFiles(directory: string): void {
  spawnSync("sync", ["--file-system", directory]);
  spawnSync("find", [directory, "-type", "f", "-exec", "dd", "if={}", "iflag=nocache", "count=0", "status=none", ";"]);
}
