import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import { temporaryDirectory, type TemporaryDirectory } from "@quorumfs/local-cluster";
import { binary, buildOnce, buildTimeoutMs, type Cluster, Program, startCluster } from "@quorumfs/test-support";
import { runInProcess } from "@quorumfs/test-support/cli";
import { soakTest } from "@quorumfs/test-support/suite";

let cluster: Cluster;
let directory: TemporaryDirectory;

beforeAll(async () => {
  buildOnce();
  directory = await temporaryDirectory("quorumfs-test-");
  cluster = await startCluster({ nodes: 1, superNode: { partitions: 8 } });
}, buildTimeoutMs);

afterAll(async () => {
  await cluster.close();
  await directory.remove();
});

async function quorumfs(...args: string[]) {
  const program = new Program(binary("client"), args, { QUORUMFS_ENDPOINT: cluster.endpoints.join(",") });
  const { code } = await program.ended;
  return { code, stdout: program.stdout, stderr: program.stderr };
}

const inProcess = (...args: string[]) => runInProcess(args, { QUORUMFS_ENDPOINT: cluster.endpoints.join(",") });

describe("quorumfs as a process", () => {
  test("uploads and downloads a file, with distinct exit codes for failed conditions and missing files", async () => {
    const file = join(directory.path, "notes.txt");
    await writeFile(file, "Bring milk.\n");
    expect(await quorumfs("put", file, "files/notes.txt", "-o", "jsonl")).toMatchObject({ code: 0 });
    expect(await quorumfs("cat", "files/notes.txt")).toEqual({ code: 0, stdout: "Bring milk.\n", stderr: "" });
    expect(await quorumfs("put", file, "files/notes.txt", "--if-absent")).toMatchObject({
      code: 4,
      stderr: expect.stringContaining("quorumfs: files/notes.txt already exists (version 1)\n"),
    });
    expect(await inProcess("rm", "files/notes.txt")).toMatchObject({ code: 0 });
    expect(await quorumfs("cat", "files/notes.txt")).toMatchObject({ code: 3, stdout: "" });
    expect(await inProcess("cat", "files/../notes.txt")).toMatchObject({ code: 3 });
    expect(await inProcess("cat", "files/")).toMatchObject({ code: 2 });
  });

  // terminal.test.ts completes commands and flags in a real shell.
  soakTest.each([
    [["quorumfs", "bu"], "bucket"],
    [["quorumfs", "bucket", ""], "create"],
    [["quorumfs", "put", "--if"], "--if-absent"],
  ])("completion of %j offers %s", async (words, offered) => {
    const { code, stdout } = await quorumfs("--get-yargs-completions", ...words);
    expect(code).toBe(0);
    expect(stdout.split("\n")).toContain(offered);
  });
});
