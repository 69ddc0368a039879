import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { watchLateDrives } from "../src/adapters/late-drive.js";
import { dataDirectoryOn } from "../src/minio/drives.js";

test("a drive that is mounted just after the data directory was chosen is noticed", async () => {
  const scratch = await temporaryDirectory("quorumfs-test-");
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => scratch.remove());
  const [late, early] = ["disk1", "disk2"].map((name) => join(scratch.path, name));
  mkdirSync(join(dataDirectoryOn(late), "supernode/control"), { recursive: true });
  const minio = { unmountedDrives: [late] };
  const config = { disks: [late, early], dataDirectory: dataDirectoryOn(early), isSuperNode: true, minio };
  await expect(watchLateDrives(config, { hasSuperNodeStore: false })).rejects.toThrow("disk1 is back");
});
