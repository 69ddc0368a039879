import { afterEach, beforeEach, describe, expect, it } from "@jest/globals";
import type { FileRequest } from "@quorumfs/proto";
import { type Bench, openBench } from "../fakes/open-client.js";

let bench: Bench;

beforeEach(async () => {
  bench = await openBench();
});

afterEach(() => bench.fs.close());

function mutations(): readonly { readonly mayHaveRun: boolean; readonly seenVersion: number }[] {
  const told = (request: FileRequest) => (request.operation?.$case === "put" ? [request.operation.value.mutation] : []);
  return bench.cluster.seen.flatMap(({ request }) => told(request)).flatMap((mutation) => (mutation ? [mutation] : []));
}

describe("partition floors", () => {
  it("even a first attempt carries the lower bound on new versions that its DataNode reported", async () => {
    const { fs, cluster, settle } = bench;
    cluster.floors = Array.from({ length: 1024 }, () => 40);
    await settle(fs.put("files/x", "x"));
    expect(mutations()).toMatchObject([{ mayHaveRun: false, seenVersion: 40 }]);
  });

  it("retries of an attempt that may have run carry the same floor as that attempt", async () => {
    const { fs, cluster, settle } = bench;
    const { react } = cluster;
    cluster.floors = Array.from({ length: 1024 }, () => 40);
    let asked = 0;
    cluster.react = (node, request) => {
      asked += 1;
      cluster.floors = Array.from({ length: 1024 }, () => 40 + asked);
      return asked < 3 ? "break" : react(node, request);
    };
    await settle(fs.put("files/x", "x"));
    expect(mutations()).toMatchObject([
      { mayHaveRun: false, seenVersion: 40 },
      { mayHaveRun: true, seenVersion: 40 },
      { mayHaveRun: true, seenVersion: 40 },
    ]);
  });
});
