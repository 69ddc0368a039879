/**
 * A server that finds its directory in use waits, because the other one is usually about to stop: in a rolling update,
 * or as the processes of a server that was killed. Meanwhile it changes nothing, and so has no log file yet.
 */
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { QuorumError } from "@quorumfs/core";
import { LockHeld, ownDirectory } from "@quorumfs/platform";
import { createLog } from "@quorumfs/service/log";
import type { ServerConfig } from "../config.js";

/** Longer than a server takes to stop, and than the 30 s that Kubernetes allows a pod for it. */
const waitMs = 60_000;
const retryMs = 250;

const advice = "stop it or choose another directory; in a Deployment of Kubernetes, set `strategy: {type: Recreate}`";

/** Locks the data directory until this process ends. @throws QuorumError `unavailable` */
export async function ownWhenFree({ dataDirectory, logLevel, logFormat }: ServerConfig): Promise<void> {
  const stores = [join(dataDirectory, "supernode", "control"), join(dataDirectory, "datanode", "records")];
  for (let waitedMs = 0; ; waitedMs += retryMs) {
    try {
      return void ownDirectory(dataDirectory, { fileName: "lock", stores });
    } catch (error) {
      const { cause } = QuorumError.from(error);
      if (!(cause instanceof LockHeld) || !cause.isCertain) throw error;
      const message = `another server uses ${dataDirectory} (${cause.holder}); ${advice}`;
      if (waitedMs >= waitMs) throw new QuorumError({ code: "unavailable", message, cause });
      if (waitedMs === 0) {
        const log = createLog({ component: "server", level: logLevel, console: logFormat });
        log.warn("server.directory-in-use", { reason: message, waitMs });
        await log.close();
      }
    }
    await setTimeout(retryMs);
  }
}
