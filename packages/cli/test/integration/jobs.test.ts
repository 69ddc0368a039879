import { randomBytes } from "node:crypto";
import { expect, test } from "@jest/globals";
import { connect } from "@quorumfs/client";
import { systemClock } from "@quorumfs/platform";
import { startCluster, waitUntil } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";

test("a rate reaches a node that was down, whose catch-up shows its backlog and resumes after a restart", async () => {
  await using cluster = await startCluster({ superNode: { partitions: 4 } });
  const fs = await cluster.client();
  const bench = new CliBench(fs);
  const connectTo = () => connect({ endpoints: cluster.endpoints });
  const cli = (line: string) => bench.run(line.split(" "), { clock: systemClock(), connectTo });
  const third = async () => JSON.parse((await cli("jobs list --node 3 -o json")).out).nodes[0];
  const backlog = async () => (await third()).jobs.find(({ name }) => name === "chunks")?.backlogItems ?? 0;
  try {
    expect((await cli("jobs")).out).toMatch(/^rate: auto[^]*^scrub +idle/m);
    for (const rate of ["0", "5KiB", "fast"]) expect((await cli(`jobs rate ${rate}`)).code).toBe(2);

    await cluster.kill(3);
    for (let file = 0; file < 16; file += 1) await fs.put(`files/${file}`, randomBytes(2 ** 20));
    expect((await cli("jobs rate 1MiB/s")).out).toBe("rate: 1 MiB/s on each DataNode\n");
    expect(await cli("jobs")).toMatchObject({ code: 9, err: expect.stringContaining("node 3: ") });

    await cluster.restart(3);
    await waitUntil("node 3 lacks chunks", async () => (await backlog()) > 0);
    expect(await third()).toMatchObject({ state: "reported", limitBytesPerSecond: 2 ** 20 });
    await cluster.kill(3);
    await cluster.restart(3);
    await waitUntil("it goes on", async () => /^3 +1 MiB\/s +chunks +running +\d+ /m.test((await cli("jobs")).out));

    await cli("jobs rate auto");
    await waitUntil(
      "it has them all",
      async () => (await fs.nodes())[2].load?.chunks === 16 && (await backlog()) === 0,
    );
  } finally {
    bench.close();
  }
});
