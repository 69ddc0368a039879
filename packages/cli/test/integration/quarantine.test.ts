import { randomBytes } from "node:crypto";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "@jest/globals";
import { connect } from "@quorumfs/client";
import { systemClock } from "@quorumfs/platform";
import { startCluster, waitUntil } from "@quorumfs/test-support";
import { CliBench } from "@quorumfs/test-support/cli";

test("the operator sees what a restored node has set aside, and deletes only what no file needs", async () => {
  await using cluster = await startCluster({ superNode: { partitions: 4 } });
  const fs = await cluster.client();
  const { dataDir } = cluster.nodes[2];
  const chunkFiles = () => readdirSync(join(dataDir, "chunks"), { recursive: true }).filter((name) => name.length > 64);
  for (const name of ["files/kept", "files/gone"]) await fs.put(name, randomBytes(200_000));
  await waitUntil("node 3 has both chunks", async () =>
    (await fs.nodes()).some(({ id, load }) => id === 3 && load?.chunks === 2),
  );
  const snapshot = await cluster.snapshotDisk(3);
  const filesBefore = chunkFiles();
  await cluster.ready();
  await fs.delete("files/gone");
  await cluster.replaceDisk(3, { snapshot });
  await waitUntil("node 3 is down", async () =>
    (await fs.nodes()).some(({ id, state }) => id === 3 && state === "down"),
  );

  const bench = new CliBench(fs);
  const connectTo = () => connect({ endpoints: cluster.endpoints });
  const cli = (line: string) => bench.run(line.split(" "), { clock: systemClock(), connectTo });
  try {
    const line = /node 4 has .* \(1 chunk, 1 old store\) in quarantine/;
    await waitUntil("status shows the quarantine", async () => line.test((await cli("status")).out));
    expect((await cli("doctor")).out).toMatch(line);
    expect((await cli("quarantine empty")).err).toContain("add --yes");
    await waitUntil("node 4 has taken over", async () => {
      const { shares, change } = await fs.layout.show();
      return !change && shares.some(({ node, partitions }) => node === 4 && partitions > 0);
    });
    await cluster.kill(1);
    await waitUntil("node 1 is down", async () =>
      (await fs.nodes()).some(({ id, state }) => id === 1 && state === "down"),
    );
    expect(await cli("quarantine empty --node 4 --yes")).toEqual({
      code: 0,
      out: expect.stringMatching(/195 KiB removed; kept .* \(1 old store\)/),
      err: "",
    });
    await cluster.restart(1);
    await waitUntil("nothing is left", async () =>
      /^node 4: .* removed$/m.test((await cli("quarantine empty --node 4 --yes")).out),
    );
  } finally {
    bench.close();
  }
  expect(existsSync(join(dataDir, "set-aside-1"))).toBe(false);
  expect(chunkFiles()).toHaveLength(1);
  expect(filesBefore).toContain(chunkFiles()[0]);
});
