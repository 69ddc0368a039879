import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { connect, type QuorumFs } from "@quorumfs/client";
import { type Network, QuorumError, silentLog } from "@quorumfs/core";
import { ChunkServiceService } from "@quorumfs/proto";
import { grpcNetwork } from "@quorumfs/rpc";
import { type Cluster, startCluster } from "@quorumfs/test-support";

const { copyChunk, readChunk, writeChunk } = ChunkServiceService;
const fragments = [Buffer.alloc(4_300_000, "0123456789a"), Buffer.alloc(200_000, "abcdefg")] as const;
const content = Buffer.concat(fragments);

let cluster: Cluster;
let fs: QuorumFs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 5, replicas: 3, superNode: { partitions: 16 } });
  fs = await cluster.client();
  await fs.put("files/source", fragments[0], { attributes: { a: "1" } });
  await fs.append("files/source", fragments[1]);
});

afterAll(() => cluster.close());

/** Connects a client on which calls to these methods fail. */
function clientWithout(...methods: readonly { readonly path: string }[]): Promise<QuorumFs> {
  const real = grpcNetwork({ log: silentLog });
  const allowed = <Method extends { readonly path: string }>(method: Method): Method => {
    if (!methods.includes(method)) return method;
    throw new QuorumError({ code: "unimplemented", message: `${method.path} is not implemented` });
  };
  const network: Network = {
    listen: (options) => real.listen(options),
    connect(options) {
      const channel = real.connect(options);
      return {
        address: channel.address,
        unary: (method, ...rest) => channel.unary(allowed(method), ...rest),
        serverStream: (method, ...rest) => channel.serverStream(allowed(method), ...rest),
        duplex: (method, ...rest) => channel.duplex(allowed(method), ...rest),
        close: () => channel.close(),
      };
    },
  };
  return connect({ endpoints: cluster.endpoints, network });
}

async function expectContent(name: string, expected = content): Promise<void> {
  expect(expected.equals((await fs.get(name)).content)).toBe(true);
}

test("no content passes through the client, and the copy is independent of its source", async () => {
  await using client = await clientWithout(readChunk, writeChunk);
  expect((await client.copy("files/source", "files/copy")).file.attributes).toEqual({ a: "1" });
  await fs.append("files/copy", "!");
  await expectContent("files/copy", Buffer.concat([content, Buffer.from("!")]));
  await expectContent("files/source");
});

test("copies that run at once stay apart, although the DataNodes reuse their memory", async () => {
  await using client = await clientWithout(readChunk, writeChunk);
  const contents = ["a", "bc", "def"].map((text, index) => Buffer.alloc(4_300_000 - index * 1_500_000, text));
  for (const [index, bytes] of contents.entries()) await fs.put(`files/apart-${index}`, bytes);
  const copies = Array.from({ length: 9 }, (_, at) => ({ name: `files/apart-copy-${at}`, index: at % 3 }));
  await Promise.all(copies.map(({ name, index }) => client.copy(`files/apart-${index}`, name)));
  for (const { name, index } of copies) await expectContent(name, contents[index]);
});

test("chunks pass through the client if the DataNodes cannot copy", async () => {
  await using client = await clientWithout(copyChunk);
  await client.copy("files/source", "files/relayed");
  await expectContent("files/relayed");
});

test("a repeated copy takes effect once", async () => {
  const requestId = "ab".repeat(16);
  const { file } = await fs.copy("files/source", "files/once", { requestId });
  expect((await fs.copy("files/source", "files/once", { requestId, mayHaveRun: true })).file.version).toBe(
    file.version,
  );
});

test("no content passes through the client even if a DataNode is dead", async () => {
  await using client = await clientWithout(readChunk, writeChunk);
  await cluster.kill(2);
  await client.copy("files/source", "files/degraded");
  await expectContent("files/degraded");
});
