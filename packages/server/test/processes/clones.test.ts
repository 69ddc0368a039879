/** A copy that boots at another address, as in a restore drill. The simulator's `copy-stories.ts` copies DataNodes. */
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, expect, test } from "@jest/globals";
import { binary, buildOnce, buildTimeoutMs, Program, startCluster } from "@quorumfs/test-support";

const timeoutMs = 240_000;

beforeAll(buildOnce, buildTimeoutMs);

/** Copies the directory of a running program, as a snapshot of its disk would. */
async function copyOf(program: Program, directory: string): Promise<string> {
  const copy = `${directory}-copy`;
  program.signal("SIGSTOP");
  await cp(directory, copy, { recursive: true });
  program.signal("SIGCONT");
  return copy;
}

test(
  "a copy of one of several SuperNodes does not start at another address",
  async () => {
    await using cluster = await startCluster({ kind: "manual" });
    await cluster.startSuperNode();
    const start = (directory: string, ...args: readonly string[]) =>
      new Program(binary("supernode"), [
        ...["--port", "0", "--console-port", "off", "--data-dir", directory],
        ...["--log-dir", join(cluster.directory, "logs"), ...args],
      ]);
    const directory = join(cluster.directory, "second");
    await using second = start(directory, "--join", cluster.endpoint);
    await second.said(/^ready /m);
    await using copy = start(await copyOf(second, directory));
    expect(await copy.ended).toMatchObject({ code: 2 });
    expect(copy.stderr).toContain("this data directory belongs to the SuperNode at");
  },
  timeoutMs,
);
