import { expect, test } from "@jest/globals";
import { pause } from "@quorumfs/core";
import { CliBench } from "@quorumfs/test-support/cli";
import { turnUntil, VirtualClock } from "@quorumfs/test-support/fakes";
import { MemoryCluster } from "../fakes/memory-cluster.js";

test.each([
  ["", /^one .*Z +- +- +- +docs--one$/m],
  [" --space", /^one .*Z +7 B/m],
  [" -o json", /"heldBytes": ?7/],
])("snapshot list%s, where counting the space takes a minute", async (flags, output) => {
  const clock = new VirtualClock();
  const one = { name: "one", readAs: "docs--one", createdAt: new Date(0) };
  let isCounting = false;
  const list = async (_bucket, { withSpace, signal }) => {
    if (!withSpace) return [one];
    isCounting = true;
    await pause(clock, 60_000, signal);
    signal.throwIfAborted();
    return [{ ...one, heldBytes: 7, exclusiveBytes: 7 }];
  };
  const cluster = Object.assign(new MemoryCluster(), { snapshots: { list } });
  const bench = new CliBench(cluster);
  try {
    const running = bench.run(`snapshot list docs${flags}`.split(" "), { clock, connectTo: async () => cluster });
    await turnUntil(() => isCounting);
    await clock.advance(60_000);
    expect(await running).toMatchObject({ code: 0, out: expect.stringMatching(output) });
  } finally {
    bench.close();
  }
});
