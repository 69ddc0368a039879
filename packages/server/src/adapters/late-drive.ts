/**
 * A machine that starts without the drive of its data directory rebuilds that directory, and its SuperNode joins the
 * others anew. If they all have done so, there is nobody to join: their stores are on the drives that are late.
 */
import { access } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { noop, QuorumError } from "@quorumfs/core";
import type { ServerConfig } from "../config.js";
import { systemFiles } from "../minio/adapters/system-files.js";
import { dataDirectoryOn } from "../minio/drives.js";
import type { DataDirectory } from "./data-directory.js";

const pollMs = 1000;

/** Never resolves. @throws QuorumError `unavailable` if such a drive comes before the SuperNode has joined */
export async function watchLateDrives(config: ServerConfig, directory: DataDirectory): Promise<never> {
  const isOnDrive = config.disks.some((disk) => dataDirectoryOn(disk) === config.dataDirectory);
  // A drive may have come since the data directory was chosen.
  const isLate = (disk: string) => config.minio?.unmountedDrives.includes(disk) || systemFiles.lacksDrive(disk);
  const late = isOnDrive ? config.disks.filter(isLate) : [];
  const lacksStore = () => config.isSuperNode && (!directory.hasSuperNodeStore || directory.isSuperNodeJoining);
  const hasStore = (disk: string) =>
    access(join(dataDirectoryOn(disk), "supernode", "control")).then(() => !systemFiles.lacksDrive(disk), noop);
  for (; late.length > 0 && lacksStore(); await setTimeout(pollMs)) {
    for (const disk of late) {
      if (!(await hasStore(disk))) continue;
      const message = `${disk} is back, with this machine's data directory; the server ends, and uses that at its next start`;
      throw new QuorumError({ code: "unavailable", message });
    }
  }
  return new Promise(noop);
}
