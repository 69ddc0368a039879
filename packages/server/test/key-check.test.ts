import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { DiskKey } from "@quorumfs/platform";
import { openEncryption } from "@quorumfs/storage";
import { checkKey } from "../src/adapters/key-check.js";

const [a, b] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];

let root: string;
beforeEach(() => void (root = mkdtempSync(join(tmpdir(), "quorumfs-"))));
afterEach(() => rmSync(root, { recursive: true }));

function check(diskKey: DiskKey): Promise<void> {
  const disks = ["empty", "disk"].map((name) => join(root, name));
  return checkKey({ dataDirectory: join(root, "data"), disks, keepsCopiesOnDisks: true }, diskKey);
}

test.each(["data/datanode", "disk"])("if only %s is encrypted, as by 0.7.0, only its key is taken", async (name) => {
  const options = { dataDirectory: join(root, name), mainStore: "records", log: silentLog };
  openEncryption(new DiskKey(a, undefined), options)?.close();
  await expect(check(DiskKey.none)).rejects.toThrow("give its key with --encrypt-with");
  await expect(check(new DiskKey(b, undefined))).rejects.toThrow("another key");
  await check(new DiskKey(a, undefined));
  await check(new DiskKey(b, a));
});
