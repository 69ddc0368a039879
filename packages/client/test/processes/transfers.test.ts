/** Tests uploads and downloads that are interrupted, or whose nodes die, or whose files are overwritten. */
import { afterAll, beforeAll, describe, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import { type Cluster, inFragments, mebibyte, readAll, same, sample, startCluster } from "@quorumfs/test-support";

let cluster: Cluster;
let client: QuorumFs;

beforeAll(async () => {
  cluster = await startCluster({ nodes: 4, replicas: 3, superNode: { partitions: 16 } });
  client = await cluster.client();
});

afterAll(() => cluster.close());

const name = "files/large";

/** Content that pauses at `at` until `allowed` resolves. */
async function* heldBack(content: Uint8Array, at: number, allowed: Promise<unknown>): AsyncGenerator<Uint8Array> {
  yield* inFragments(content.subarray(0, at), 256 * 1024);
  await allowed;
  yield* inFragments(content.subarray(at), 256 * 1024);
}

describe("upload", () => {
  test("keeps the old version when abandoned halfway, and can be resumed, however many writes happened since", async () => {
    const [old, content] = [sample(mebibyte, 8), sample(9 * mebibyte, 11)];
    await client.put(name, old);
    const requestId = "0f112233445566778899aabbccddeeff";
    const abort = new AbortController();
    const held = Promise.withResolvers();
    let hasCommitted = false;
    const put = client.put(name, heldBack(content, 6 * mebibyte, held.promise), {
      requestId,
      signal: abort.signal,
      onCommit: () => (hasCommitted = true),
      onProgress: ({ bytes }) => {
        if (bytes >= 4 * mebibyte) abort.abort();
      },
    });
    await expect(put).rejects.toMatchObject({ code: "cancelled" });
    held.resolve(undefined);
    expect(hasCommitted).toBe(false);
    expect(same((await client.get(name)).content, old)).toBe("same");
    await cluster.waitUntil("the nodes report the unreferenced chunk", async () =>
      (await client.nodes()).some(({ load }) => (load?.uploadingBytes ?? 0) >= 4 * mebibyte),
    );

    const other = await cluster.client();
    for (let version = 0; version < 12; version += 1) await other.put(name, `${version}`);
    const again = await client.put(name, content, { requestId, resume: true, mayHaveRun: false });
    expect(again.file.size).toBe(content.length);
    expect(same((await other.get(name)).content, content)).toBe("same");
  });
});

describe("download", () => {
  test("gives each of two readers one complete version while the file is overwritten and deleted", async () => {
    // More than the three chunks that a client reads ahead.
    const [first, second] = [sample(17 * mebibyte, 11), sample(16 * mebibyte + 1, 12)];
    await client.put(name, first);
    const early = await startDownload(client, name);
    await client.put(name, second);
    const late = await startDownload(client, name);
    await client.delete(name);
    const [a, b] = await Promise.all([early.rest(), late.rest()]);
    expect(same(a, first)).toBe("same");
    expect(same(b, second)).toBe("same");
    await expect(client.get(name)).rejects.toMatchObject({ code: "not_found" });
  });
});

// Last, because the node stays down.
test("an upload succeeds when a DataNode is killed halfway", async () => {
  const content = sample(13 * mebibyte, 1);
  const killed = Promise.withResolvers();
  await client.put(name, heldBack(content, 6 * mebibyte, killed.promise), {
    onProgress: ({ bytes }) => {
      if (bytes >= 4 * mebibyte) killed.resolve(cluster.kill(1));
    },
  });
  expect(same((await client.get(name)).content, content)).toBe("same");
  expect(cluster.nodes[0]?.running).toBe(false);
});

/** Starts a download and waits for its first bytes. */
async function startDownload(reader: QuorumFs, file: string): Promise<{ rest(): Promise<Buffer> }> {
  const { body } = await reader.read(file);
  const fragments = body[Symbol.asyncIterator]();
  const first = await fragments.next();
  if (first.done === true) throw new Error("the file is empty");
  return {
    rest: async () => Buffer.concat([first.value, await readAll({ [Symbol.asyncIterator]: () => fragments })]),
  };
}
