import { chmodSync, rmSync, statSync, writeFileSync } from "node:fs";
import { addressOf, type Log } from "@quorumfs/core";
import { imageVolumesVariable } from "@quorumfs/platform";

/** A container with a read-only file system has only the first, and one with `--ipc=none` only the second. */
const folders = ["/dev/shm", "/tmp"];

/** In our image, tells `deploy/docker/healthcheck.sh` where `/readyz` is. */
export function leaveHealthCheckNote(listen: string, port: number, log: Log): void {
  if (process.env[imageVolumesVariable] === undefined) return;
  const host = { "0.0.0.0": "127.0.0.1", "::": "::1" }[listen] ?? listen;
  for (const folder of folders) {
    try {
      const path = `${folder}/quorumfs-readyz-${statSync("/proc/self/ns/mnt").ino}`;
      rmSync(path, { force: true });
      writeFileSync(path, `http://${addressOf(host, port)}/readyz`, { flag: "wx" });
      return chmodSync(path, 0o644);
    } catch (error) {
      if (folder === folders.at(-1)) log.warn("server.health-check-blind", { error });
    }
  }
}
