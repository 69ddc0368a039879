import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "@jest/globals";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { freezableVolume, testOnLoopDevice } from "@quorumfs/test-support/disks";
import { openLmdbDisk } from "../../src/index.js";

testOnLoopDevice(
  "a disk that hangs does not stop the process at the first checkpoint of a table that was opened early",
  async () => {
    const directory = await temporaryDirectory("quorumfs-");
    const path = join(directory.path, "volume");
    const volume = freezableVolume(path);
    const disk = openLmdbDisk({ directory: join(path, "store"), settleMs: 10, opensTables: ["files"] });
    // It thaws the volume when asked to, or after 30 s if this process is stuck.
    const thawing = spawn("bash", ["-c", 'read -t 30; code=$?; fsfreeze --unfreeze "$0"; exit $code', path]);
    const thawed = once(thawing, "exit");
    thawing.stdin.on("error", () => undefined);
    try {
      await disk.commit([{ table: disk.table("files"), key: Buffer.from("a"), value: Buffer.from("b") }]);
      volume.freeze();
      await sleep(200);
    } finally {
      thawing.stdin.end("\n");
      await thawed;
      await disk.close();
      volume.remove();
      await directory.remove();
    }
    expect(thawing.exitCode).toBe(0);
  },
);
