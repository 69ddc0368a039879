/** Attaches a FUSE connection to a directory. Node.js has no `mount(2)`, so the system's programs do it. */
import { spawn } from "node:child_process";
import { openSync, realpathSync, statfsSync, statSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { invalidArgument, QuorumError, unlessThrown } from "@quorumfs/core";
import { isNodeError, localError } from "@quorumfs/platform";
import type { Owner } from "../metadata.js";
import { deviceAt } from "./proc.js";

interface AttachOptions {
  /** The name that `mount` and `df` show as the source. */
  readonly source: string;
  readonly readOnly: boolean;
  readonly allowOther: boolean;
  readonly noExec: boolean;
}

const fuseMagic = 0x65735546;
const recvmsgCalls: Partial<Record<string, number>> = { x64: 47, arm64: 212 };

/**
 * For users other than root, `fusermount3` mounts and passes the descriptor back over a Unix socket, which Node.js
 * cannot receive. This Perl script receives it, and attaches our own descriptor (number 3) to the same connection with
 * FUSE_DEV_IOC_CLONE.
 */
const receiveDescriptorScript = String.raw`
  use Socket;
  $^F = 255;
  my $recvmsg = shift;
  socketpair(my $ours, my $theirs, AF_UNIX, SOCK_STREAM, 0) or die "socketpair: $!\n";
  $ENV{_FUSE_COMMFD} = fileno $theirs;
  system("fusermount3", @ARGV) == 0 or die $? < 0 ? "fusermount3 is missing; install the package fuse3\n" : "\n";
  my ($byte, $control) = ("\0", "\0" x 24);
  my $vector = pack "P Q", $byte, 1;
  my $header = pack "x16 P Q P Q x8", $vector, 1, $control, 24;
  syscall($recvmsg + 0, fileno $ours, $header, 0) > 0 or die "recvmsg: $!\n";
  open(my $device, "+<&=", 3) or die "open: $!\n";
  ioctl($device, 0x8004e500, my $mounted = substr $control, 16, 4) or die "ioctl: $!\n";
`;

export class MountPoint {
  /** Absolute, without symbolic links. */
  readonly path: string;
  /** A descriptor of `/dev/fuse`, which `attach` turns into the mount's connection. */
  readonly fd: number;
  readonly user = currentUser();

  /** For a directory that another process has prepared. Only `prepare`, `attach` and `detach` touch the directory. */
  constructor({ path, fd }: Pick<MountPoint, "path" | "fd">) {
    this.path = path;
    this.fd = fd;
  }

  /**
   * Checks the directory, and unmounts a dead mount that a crashed process has left there.
   *
   * @param outside directories that the mount's own process uses
   * @throws QuorumError
   */
  static async prepare(directory: string, outside: readonly string[]): Promise<MountPoint> {
    if (process.platform !== "linux" || !recvmsgCalls[process.arch]) {
      throw invalidArgument("mounting needs Linux on x86-64 or ARM64; elsewhere, use rclone with the S3 gateway");
    }
    try {
      if (isDeadMount(directory)) await detach(realPath(directory));
      const path = realpathSync(directory);
      if (!statSync(path).isDirectory()) throw invalidArgument(`${directory} is not a directory`);
      if (statfsSync(path).type === fuseMagic && statSync(path).dev !== statSync(dirname(path)).dev) {
        throw invalidArgument(`${directory} is already mounted; unmount it first`);
      }
      const inside = outside.find((other) => join(realPath(other), "/").startsWith(join(path, "/")));
      if (inside !== undefined) throw invalidArgument(`${inside} must not be inside the mount`);
      return new MountPoint({ path, fd: openDevice() });
    } catch (error) {
      throw localError(`cannot mount on ${directory}`, error);
    }
  }

  async attach({ source, readOnly, allowOther, noExec }: AttachOptions): Promise<void> {
    const { uid, gid } = this.user;
    const { fd } = this;
    // A user who can write to the bucket must not gain privileges on this machine.
    const options = ["nosuid", "nodev", "noatime", "default_permissions", readOnly ? "ro" : "rw"];
    if (allowOther) options.push("allow_other");
    if (noExec) options.push("noexec");
    if (uid === 0) {
      // `run` passes `fd` on as descriptor 3. `-i` skips the `mount.fuse` helper, and `-n` leaves /etc/mtab alone.
      options.push("fd=3", "rootmode=40000", `user_id=${uid}`, `group_id=${gid}`);
      await run("mount", ["-i", "-n", "-t", "fuse.quorumfs", "-o", options.join(), "--", source, this.path], fd);
    } else {
      options.push("subtype=quorumfs", `fsname=${source.replace(/[\\,]/g, "\\$&")}`);
      await run(
        "perl",
        ["-e", receiveDescriptorScript, String(recvmsgCalls[process.arch]), "-o", options.join(), "--", this.path],
        fd,
      );
    }
  }

  /**
   * Raises the kernel's read-ahead from 128 KiB to 1 MiB. This works only for root, and only once the mount is being
   * served. Never fails.
   */
  async widenReadAhead(): Promise<void> {
    try {
      await writeFile(`/sys/class/bdi/${deviceAt(this.path)}/read_ahead_kb`, "1024", { flag: "r+" });
    } catch {
      // Ignore the failure, which only makes reads a little slower.
    }
  }

  /** Removes the mount from the directory, even if it is in use. */
  detach(): Promise<void> {
    return detach(this.path);
  }
}

function detach(path: string): Promise<void> {
  return currentUser().uid === 0 ? run("umount", ["-l", "-c", path]) : run("fusermount3", ["-u", "-z", path]);
}

function currentUser(): Owner {
  return { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
}

function isDeadMount(directory: string): boolean {
  try {
    // Unlike `stat`, this is never answered from a cache.
    statfsSync(directory);
    return false;
  } catch (error) {
    return isNodeError(error) && error.code === "ENOTCONN";
  }
}

/** Resolves the symbolic links in as much of the path as exists. */
function realPath(path: string): string {
  return unlessThrown(() => realpathSync(path)) ?? join(realPath(dirname(resolve(path))), basename(path));
}

function openDevice(): number {
  try {
    return openSync("/dev/fuse", "r+");
  } catch (error) {
    throw localError("cannot open /dev/fuse", error);
  }
}

function run(program: string, args: readonly string[], fd?: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { stdio: ["ignore", "ignore", "pipe", fd ?? "ignore"] });
    let output = "";
    child.stderr?.on("data", (text) => (output += String(text)));
    child.on("error", (error) => reject(localError(`cannot run ${program}`, error)));
    child.on("close", (code) => {
      if (code === 0) resolve();
      else reject(new QuorumError({ code: "permission_denied", message: output.trim() || `${program} failed` }));
    });
  });
}
