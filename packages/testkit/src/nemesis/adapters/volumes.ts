/**
 * Small volumes, so that one node's disk can fill up, hang or lose power without affecting others. Needs Linux and the
 * right to mount.
 */
import { spawn } from "node:child_process";
import { mkdir, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { QuorumError } from "@quorumfs/core";
import { volumeSpace } from "@quorumfs/platform";

const ballastFile = ".ballast";
/** Large blocks, because each write waits for a turn of the event loop, which the proxies keep busy. */
const blockBytes = 64 * 2 ** 20;
const unmountAttemptsMax = 300;
const unmountRetryMs = 100;

/** `ext4` is an image beside the mount point, on a loop device. It keeps its files while it is not mounted. */
export type VolumeKind = "tmpfs" | "ext4";

/** FIFREEZE and FITHAW, as `fsfreeze` sends them; and EXT4_IOC_SHUTDOWN, whose flag 2 means "do not flush the log". */
const ioctls = { freeze: 0xc004_5877, thaw: 0xc004_5878, "cut power": 0x8004_587d } as const;

/**
 * Node.js has no ioctl. On a directory that is not a mount point, these would hit the machine's own file system, so the
 * script checks that what it has opened is the root of a loop device, whose major number is 7.
 */
const ioctlScript = String.raw`
  my ($path, $request, $flag) = ($ARGV[0], 0 + $ARGV[1], pack("L", 2));
  open(my $root, "<", $path) or die "$path: $!\n";
  my $device = (stat $root)[0];
  ($device >> 8 & 0xfff) == 7 && $device != (stat "$path/..")[0] or die "$path is not a loop mount\n";
  ioctl($root, $request, $flag) or die "$path: $!\n";
`;

/** @param path in a directory that the caller removes. @returns why mounting is impossible; undefined if it works */
export async function whyNoVolumes(kind: VolumeKind, path: string): Promise<string | undefined> {
  try {
    await createVolume(path, { kind, bytes: 2 ** 24 });
    try {
      if (kind === "ext4") await controlVolume(path, "cut power");
    } finally {
      await unmountVolume(path);
    }
    return undefined;
  } catch (thrown) {
    return QuorumError.from(thrown).message;
  }
}

/** Mounts an empty volume. */
export async function createVolume(path: string, { kind, bytes }: { kind: VolumeKind; bytes: number }): Promise<void> {
  await mkdir(path, { recursive: true });
  if (kind === "tmpfs") {
    return runCommand("mount", ["-t", "tmpfs", "-o", `size=${bytes},mode=0700`, "quorumfs-nemesis", path]);
  }
  await runCommand("mkfs.ext4", ["-q", "-m", "0", "-b", "4096", imageOf(path), `${bytes / 1024}k`]);
  await mountImage(path);
}

/** Mounts an ext4 volume again, which replays its log. Its loop device goes when it is unmounted. */
export function mountImage(path: string): Promise<void> {
  return runCommand("mount", ["-t", "ext4", "-o", "loop", imageOf(path), path]);
}

/**
 * Moves an unmounted volume that has lost power to a new image file. Any mount namespace that was created meanwhile
 * still holds the dead file system, and mounting the old file would return that one.
 */
export async function renewImage(path: string): Promise<void> {
  const image = imageOf(path);
  await runCommand("cp", ["--sparse=always", image, `${image}.new`]);
  await rename(`${image}.new`, image);
}

/** Waits for processes that are still exiting. An image that was detached lazily could be mounted twice at once. */
export async function unmountVolume(path: string): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await runCommand("umount", [path]);
    } catch (error) {
      if (attempt === unmountAttemptsMax) throw error;
    }
    await setTimeout(unmountRetryMs);
  }
}

/** @throws QuorumError `unavailable` unless `path` is an ext4 volume that is mounted; for `thaw`, one that is frozen */
export function controlVolume(path: string, action: keyof typeof ioctls): Promise<void> {
  return runCommand("perl", ["-e", ioctlScript, path, String(ioctls[action])]);
}

function imageOf(path: string): string {
  return `${path}.image`;
}

/** Fills a volume until only `freeBytes` are free. */
export async function fillVolume(path: string, freeBytes: number): Promise<void> {
  const bytes = volumeSpace(path).freeBytes - freeBytes;
  if (bytes <= 0) return;
  const block = Buffer.alloc(Math.min(bytes, blockBytes));
  try {
    await writeFile(join(path, ballastFile), blocks(block, bytes));
  } catch (cause) {
    // The node writes too, so ENOSPC only means that the volume is already full.
    if (!(cause instanceof Error && "code" in cause && cause.code === "ENOSPC")) throw cause;
  }
}

function* blocks(block: Buffer, bytes: number): Generator<Buffer> {
  for (let left = bytes; left > 0; left -= block.length) yield block.subarray(0, Math.min(left, block.length));
}

export async function freeVolume(path: string): Promise<void> {
  await rm(join(path, ballastFile), { force: true });
}

function runCommand(command: string, args: readonly string[]): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { stdio: ["ignore", "ignore", "pipe"] });
    let stderr = "";
    child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
    child.once("error", (cause) => reject(commandError(command, cause.message)));
    child.once("close", (code) => (code === 0 ? resolve() : reject(commandError(command, stderr.trim()))));
  });
}

function commandError(command: string, reason: string): QuorumError {
  return new QuorumError({ code: "unavailable", message: `${command}: ${reason}` });
}
