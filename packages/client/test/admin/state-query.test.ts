import { afterEach, describe, expect, it } from "@jest/globals";
import { ClusterServiceService, type FilePage } from "@quorumfs/proto";
import type { FileState, QuorumFs } from "../../src/index.js";
import { FakeCluster, superNodeAddress } from "../fakes/fake-cluster.js";

let client: QuorumFs | undefined;

afterEach(async () => {
  await client?.close();
  client = undefined;
});

describe("state", () => {
  it("yields the files in order, then the summary", async () => {
    const cluster = new FakeCluster();
    const superNode = cluster.network.servers.get(superNodeAddress);
    const summary = { files: 3, bytes: 4, underReplicated: 0, unreachable: [] };
    cluster.network.servers.set(superNodeAddress, {
      serverStream: (path, request, options) => {
        if (path !== ClusterServiceService.getFileSystemState.path) {
          return superNode?.serverStream?.(path, request, options) ?? none();
        }
        return pages({ page: page(["a", "b"]) }, { page: page(["c"]) }, { summary: { ...summary, truncated: false } });
      },
    });
    client = await cluster.connect();
    const query = client.state();
    const seen: FileState[] = [];
    expect(query.summary).toBeUndefined();
    for await (const file of query) seen.push(file);
    expect(seen.map(({ name }) => name)).toEqual(["files/a", "files/b", "files/c"]);
    expect(query.summary).toEqual(summary);
    expect(query.next).toBeUndefined();
    expect(seen[1]).toEqual({
      name: "files/b",
      bucket: "files",
      path: "b",
      version: 1,
      size: 2,
      etag: "01".repeat(32),
      holders: [1, 2],
      behind: [3],
      modifiedAt: new Date(5000),
    });
  });

  it.each([
    { limit: 0 },
    { limit: 1.5 },
    { limit: 5, totalsOnly: true },
    { sizeMin: -1 },
    { sizeMax: NaN },
    { node: 0 },
    { assignedTo: 2.5 },
    { after: "files" },
    { after: "files/a\u0000b" },
    { bucket: "No" },
    { prefix: "a\u0000" },
  ])("rejects %j locally", async (options) => {
    client = await new FakeCluster().connect();
    const open = client;
    expect(() => open.state(options)).toThrow(expect.objectContaining({ code: "invalid_argument" }));
  });
});

/** Files that are all outdated on node 3, each with its number as its size. */
function page(paths: readonly string[]): FilePage {
  const doubles = (values: readonly number[]) => new Uint8Array(Float64Array.from(values).buffer);
  return {
    bucket: "files",
    files: {
      count: paths.length,
      paths: Buffer.from(paths.join("\n")),
      versions: doubles(paths.map(() => 1)),
      sizes: doubles(paths.map((_, index) => index + 1)),
      modifiedAtMs: doubles(paths.map(() => 5000)),
      etags: new Uint8Array(32 * paths.length).fill(1),
      partitions: new Uint8Array(0),
    },
    placements: [
      { holders: [1, 2, 3], behind: [] },
      { holders: [1, 2], behind: [3] },
    ],
    placementOf: new Uint8Array(Uint16Array.from(paths.map((_, index) => index)).buffer),
  };
}

async function* pages(...messages: readonly unknown[]): AsyncGenerator<unknown> {
  yield* messages;
}

async function* none(): AsyncGenerator<unknown> {
  // The stream ends without any message.
}
