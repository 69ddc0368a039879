import { afterEach, beforeEach, expect, test } from "@jest/globals";
import { bucketId, type Channel, duplexRoute, type Listener, silentLog } from "@quorumfs/core";
import { systemClock } from "@quorumfs/platform";
import { ChunkServiceService } from "@quorumfs/proto";
import { grpcNetwork } from "@quorumfs/rpc";
import { pushChunk } from "../../../src/content/pieces/chunk-push.js";

const data = Buffer.alloc(1024, 7);
const network = grpcNetwork({ log: silentLog });
const connections = new Set<string>();
let has: boolean;
let listener: Listener;
let channel: Channel;

/** Starts a replica that accepts every chunk, or reports that it already has it. */
beforeEach(async () => {
  connections.clear();
  const route = duplexRoute(ChunkServiceService.writeChunk, (stream, { peer }) => {
    connections.add(peer);
    const stored = (): void => {
      stream.write({ step: { $case: "stored", value: {} } });
      stream.end();
    };
    stream.onMessage(({ part }) => {
      if (part?.$case === "data" || has) stored();
      else stream.write({ step: { $case: "proceed", value: {} } });
    });
  });
  listener = await network.listen({ host: "127.0.0.1", port: 0, routes: [route] });
  channel = network.connect({ address: listener.address, purpose: "bulk", identity: new Map() });
});

afterEach(async () => {
  channel.close();
  await listener.close(0);
});

function push(index: number): Promise<void> {
  return pushChunk({
    channel,
    key: { owner: { bucket: bucketId(1), path: "a" }, upload: Buffer.alloc(16), index },
    content: { size: data.length, checksum: 1 },
    bytes: data,
    clock: systemClock(),
    signal: new AbortController().signal,
  });
}

// Node.js closes a connection if the client resets streams too fast: a burst of 1,000, then 33 a second.
test.each([
  ["a replica that lacks them", false],
  ["a replica that has them", true],
])("pushing many chunks to %s reuses the same connections", async (_to, hasThem) => {
  has = hasThem;
  for (let batch = 0; batch < 20; batch += 1) {
    await Promise.all(Array.from({ length: 100 }, (_, index) => push(batch * 100 + index)));
  }
  // One gRPC connection, plus a channel's maximum of bulk connections.
  expect(connections.size).toBeLessThanOrEqual(1 + 64);
});
