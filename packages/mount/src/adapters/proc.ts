/** What `/proc` says about the mount and the programs that use it. Reading it sends no request to the mount. */
import { opendirSync, readFileSync, readlinkSync } from "node:fs";
import { basename, join } from "node:path";
import { unlessThrown } from "@quorumfs/core";
import { openModeOf } from "../fuse/messages.js";
import type { OpenFile, Processes } from "../open-files.js";

// Every close searches its own process for a duplicate, so that must be cheap. Shells use the lowest numbers.
const ownDescriptorsMax = 16;
const otherDescriptorsMax = 1024;

/** The `major:minor` of the file system that is mounted on a directory. */
export function deviceAt(directory: string): string | undefined {
  return mountsOf("self").findLast(({ path }) => path === directory)?.device;
}

/** Processes that `/proc` does not show, such as those of an outer PID namespace, have no name and hold no file. */
export function processesOf(directory: string): Processes {
  const device = deviceAt(directory);

  const refersTo = (pid: string, fd: string, { inode, appends = false }: OpenFile): boolean => {
    const info = read(`${pid}/fdinfo/${fd}`);
    const mode = openModeOf(parseInt(field(info, "flags") ?? "0", 8));
    if (!mode.writes || mode.appends !== appends) return false;
    const inodeId = field(info, "ino");
    // Linux shows the inode since 5.14. Unlike the path, it is the same in a container.
    if (inodeId === undefined) return readlinkSync(`/proc/${pid}/fd/${fd}`) === join(directory, inode.path);
    if (Number(inodeId) !== inode.id) return false;
    return mountsOf(pid).some((mount) => mount.id === field(info, "mnt_id") && mount.device === device);
  };

  const holds = (pid: string | undefined, file: OpenFile, descriptorsMax: number): boolean => {
    try {
      return pid !== undefined && descriptorsOf(pid, descriptorsMax).some((fd) => refersTo(pid, fd, file));
    } catch {
      return false;
    }
  };

  return {
    nameOf: executableOf,
    staysOpen(file, closer) {
      if (holds(String(closer), file, ownDescriptorsMax)) return true;
      if (closer === file.opener) return false;
      const [status, opener] = [read(`${closer}/status`), field(read(`${file.opener}/status`), "Tgid")];
      if (field(status, "Tgid") === opener) return false;
      return [opener, field(status, "PPid")].some((pid) => holds(pid, file, otherDescriptorsMax));
    },
  };
}

/** Not `comm`, which would pass off a shell script named `install` as that program. */
function executableOf(pid: number): string {
  return unlessThrown(() => basename(readlinkSync(`/proc/${pid}/exe`))) ?? "";
}

function descriptorsOf(pid: string, countMax: number): string[] {
  using directory = opendirSync(`/proc/${pid}/fdinfo`);
  const names: string[] = [];
  for (let entry; names.length < countMax && (entry = directory.readSync());) names.push(entry.name);
  return names;
}

function mountsOf(pid: string): Record<"id" | "device" | "path", string>[] {
  const unescape = (_escape: string, octal: string): string => String.fromCharCode(parseInt(octal, 8));
  const lines = read(`${pid}/mountinfo`).split("\n");
  return lines.map((line) => {
    const [id = "", , device = "", , path = ""] = line.split(" ");
    return { id, device, path: path.replace(/\\(\d{3})/g, unescape) };
  });
}

function field(text: string, name: string): string | undefined {
  return new RegExp(`^${name}:\\s*(\\d+)$`, "m").exec(text)?.[1];
}

/** Empty if the process has ended, or is hidden from this user. */
function read(path: string): string {
  return unlessThrown(() => readFileSync(`/proc/${path}`, "utf8")) ?? "";
}
