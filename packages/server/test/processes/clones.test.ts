/** Copies of a machine that boot at another address, as in a restore drill. */
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, expect, test } from "@jest/globals";
import { binary, buildOnce, buildTimeoutMs, Program, startCluster, waitUpTo } from "@quorumfs/test-support";

const timeoutMs = 240_000;

beforeAll(buildOnce, buildTimeoutMs);

const until = waitUpTo(timeoutMs);

/** Copies the directory of a running program, as a snapshot of its disk would. */
async function copyOf(program: Program, directory: string): Promise<string> {
  const copy = `${directory}-copy`;
  program.signal("SIGSTOP");
  await cp(directory, copy, { recursive: true });
  program.signal("SIGCONT");
  return copy;
}

test(
  "a copy of a DataNode takes neither the number nor the certificate of an original that is paused, or down",
  async () => {
    await using cluster = await startCluster({ kind: "secure", nodes: 2 });
    const client = await cluster.client(await cluster.login());
    const directory = await copyOf(cluster.program(2), join(cluster.directory, "node-2"));
    const votes = async () => (await client.put("files/a", "x")).acknowledged.includes(2);
    const isDown = async () => (await client.nodes()).some(({ id, state }) => id === 2 && state === "down");
    await until("the original votes", votes);
    await using copy = new Program(binary("datanode"), [
      ...["--supernode", cluster.endpoint, "--port", "0", "--metrics-port", "off"],
      ...["--data-dir", directory, "--log-dir", join(directory, "logs")],
    ]);
    await copy.said("is therefore a copy");
    const asksAgain = async () => {
      await until("the original counts as down", isDown);
      const refusals = () => copy.stderr.split("is therefore a copy").length;
      const before = refusals();
      await until("the copy has asked again", async () => refusals() > before + 1);
    };

    cluster.program(2).signal("SIGSTOP");
    await asksAgain().finally(() => cluster.program(2).signal("SIGCONT"));
    await cluster.stop(2);
    await asksAgain();
    await cluster.startNode(2);

    await until("the original votes again", () => votes().catch(() => false));
    expect((await client.nodes()).map(({ address }) => address)).toEqual([1, 2].map((id) => cluster.addressOf(id)));
    expect(copy.stdout).not.toContain("ready");
  },
  2 * timeoutMs,
);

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
