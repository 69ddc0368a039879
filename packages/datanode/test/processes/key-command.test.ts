import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import { temporaryDirectory } from "@quorumfs/local-cluster";
import { binary, Program } from "@quorumfs/test-support";

test("the key command of a disk's process sees all variables of the service", async () => {
  const directory = await temporaryDirectory("quorumfs-test-");
  try {
    await mkdir(join(directory.path, "disk"));
    await writeFile(join(directory.path, "disk", "join"), "");
    // The command fails, so that no cluster is needed.
    const args = ["--disks=disk", "--encrypt-with=sh -c 'echo no key for $QUORUMFS_MACHINE >&2; exit 1'"];
    await using node = new Program(binary("datanode"), args, { QUORUMFS_MACHINE: "n1" }, directory.path);
    expect((await node.ended).code).toBe(5);
    expect(node.stderr).toContain("no key for n1");
  } finally {
    await directory.remove();
  }
});
