/**
 * Tests uploads and downloads while nodes die or stall and files are overwritten. The soak tests repeat rules that
 * transfer/upload.test.ts and transfer/download.test.ts check against scripted servers.
 */
import { afterEach, beforeEach, describe, expect, test } from "@jest/globals";
import type { QuorumFs } from "@quorumfs/client";
import type { Fault } from "@quorumfs/local-cluster";
import { type Cluster, inPieces, mebibyte, readAll, same, sample, startCluster } from "@quorumfs/test-support";
import { isSoak, soakTest } from "@quorumfs/test-support/suite";

let cluster: Cluster;
let client: QuorumFs;

beforeEach(async () => {
  cluster = await startCluster({ nodes: 4, replicas: 3, superNode: { partitions: isSoak ? 64 : 16 } });
  client = await cluster.client();
});

afterEach(() => cluster.close());

const name = "files/large";

/** Content that pauses at `at` until `allowed` resolves. */
async function* heldBack(content: Uint8Array, at: number, allowed: Promise<unknown>): AsyncGenerator<Uint8Array> {
  yield* inPieces(content.subarray(0, at), 256 * 1024);
  await allowed;
  yield* inPieces(content.subarray(at), 256 * 1024);
}

describe("upload", () => {
  test.each(isSoak ? [1, 4] : [1])("succeeds when DataNode %d is killed halfway", async (victim) => {
    const content = sample(24 * mebibyte, victim);
    const killed = deferred();
    const put = client.put(name, heldBack(content, 10 * mebibyte, killed.promise), {
      onProgress: ({ bytes }) => {
        if (bytes >= 4 * mebibyte) killed.resolve(cluster.kill(victim));
      },
    });
    await put;
    expect(same((await client.get(name)).content, content)).toBe("same");
    expect(cluster.nodes[victim - 1]?.running).toBe(false);
  });

  soakTest("continues without a replica that stalls mid-chunk with its connections open", async () => {
    // With a fourth node, the stalled one might get none of the remaining chunks.
    await using small = await startCluster({ nodes: 3, superNode: { partitions: 64 } });
    const other = await small.client();
    const content = sample(24 * mebibyte, 5);
    const stalled = deferred();
    let fault: Fault | undefined;
    await other.put(name, heldBack(content, 10 * mebibyte, stalled.promise), {
      onProgress: ({ bytes }) => {
        if (bytes < 4 * mebibyte) return;
        fault ??= small.dropMessages({ from: "client", to: 2, fraction: 1 });
        stalled.resolve(undefined);
      },
    });
    expect(fault?.hits).toBeGreaterThan(0);
    expect(same((await other.get(name)).content, content)).toBe("same");
    small.heal();
  });

  soakTest("fails and keeps the old version when two of three replicas are down", async () => {
    await using small = await startCluster({ nodes: 3, superNode: { partitions: 64 } });
    const other = await small.client();
    const old = sample(5 * mebibyte, 6);
    await other.put(name, old);
    const gone = deferred();
    const put = other.put(name, heldBack(sample(24 * mebibyte, 7), 10 * mebibyte, gone.promise), {
      timeoutMs: 3_000,
      onProgress: ({ bytes }) => {
        if (bytes >= 4 * mebibyte) gone.resolve(Promise.all([small.kill(2), small.kill(3)]));
      },
    });
    await expect(put).rejects.toMatchObject({ code: expect.stringMatching(/unavailable$/) });
    await small.restart(2);
    await small.ready();
    expect(same((await other.get(name)).content, old)).toBe("same");
  });

  test("keeps the old version when abandoned halfway, and its chunks stay unreferenced", async () => {
    const old = sample(mebibyte, 8);
    await client.put(name, old);
    const abort = new AbortController();
    const held = deferred();
    const put = client.put(name, heldBack(sample(24 * mebibyte, 9), 10 * mebibyte, held.promise), {
      signal: abort.signal,
      onProgress: ({ bytes }) => {
        if (bytes >= 4 * mebibyte) abort.abort();
      },
    });
    await expect(put).rejects.toMatchObject({ code: "cancelled" });
    held.resolve(undefined);
    expect(same((await client.get(name)).content, old)).toBe("same");
    await cluster.waitUntil("the nodes report an unreferenced upload", async () =>
      (await client.nodes()).some(({ load }) => (load?.uploadingBytes ?? 0) > 0),
    );
  });

  test("can be resumed if interrupted before its commit, however many writes happened since", async () => {
    const content = sample(24 * mebibyte, 11);
    const requestId = "0f112233445566778899aabbccddeeff";
    const abort = new AbortController();
    const held = deferred();
    const other = await cluster.client();
    let hasCommitted = false;
    const put = client.put(name, heldBack(content, 20 * mebibyte, held.promise), {
      requestId,
      signal: abort.signal,
      onCommit: () => (hasCommitted = true),
      onProgress: ({ bytes }) => {
        if (bytes >= 12 * mebibyte) abort.abort();
      },
    });
    await expect(put).rejects.toMatchObject({ code: "cancelled" });
    held.resolve(undefined);
    expect(hasCommitted).toBe(false);
    for (let version = 0; version < 12; version += 1) await other.put(name, `${version}`);
    const again = await client.put(name, content, { requestId, resume: true, mayHaveRun: false });
    expect(again.file.size).toBe(content.length);
    expect(same((await other.get(name)).content, content)).toBe("same");
  });

  soakTest("does not resend durable chunks when resumed", async () => {
    const content = sample(24 * mebibyte, 10);
    const abort = new AbortController();
    const held = deferred();
    const put = client.put(name, heldBack(content, 20 * mebibyte, held.promise), {
      requestId: "00112233445566778899aabbccddeeff",
      signal: abort.signal,
      onProgress: ({ bytes }) => {
        if (bytes >= 12 * mebibyte) abort.abort();
      },
    });
    await expect(put).rejects.toMatchObject({ code: "cancelled" });
    held.resolve(undefined);
    let resumedBytes = 0;
    const again = await client.put(name, content, {
      requestId: "00112233445566778899aabbccddeeff",
      resume: true,
      onProgress: (progress) => (resumedBytes = progress.resumedBytes),
    });
    expect(again.file.size).toBe(content.length);
    expect(resumedBytes).toBeGreaterThanOrEqual(12 * mebibyte);
    expect(same((await client.get(name)).content, content)).toBe("same");
  });
});

describe("download", () => {
  test("gives each of two readers one complete version while the file is overwritten and deleted", async () => {
    const [first, second] = [sample(24 * mebibyte, 11), sample(23 * mebibyte, 12)];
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

  soakTest("never mixes versions while the file is repeatedly overwritten", async () => {
    const versions = [1, 2, 3].map((fill) => Buffer.alloc(6 * mebibyte + fill, fill));
    await client.put(name, versions[0] ?? "");
    let writing = true;
    let reads = 0;
    const readers = [client, await cluster.client()].map(async (reader) => {
      while (writing || reads < 4) {
        const { content } = await reader.get(name);
        const fill = content[0] ?? 0;
        expect(same(content, versions[fill - 1] ?? Buffer.alloc(0))).toBe("same");
        reads += 1;
      }
    });
    for (let round = 0; round < 12; round += 1) await client.put(name, versions[round % 3] ?? "");
    writing = false;
    await Promise.all(readers);
    expect(reads).toBeGreaterThanOrEqual(4);
  });

  soakTest.each([2, 3])("is unaffected when DataNode %d is killed mid-file", async (victim) => {
    const content = sample(24 * mebibyte, 20 + victim);
    await client.put(name, content);
    const reading = await startDownload(client, name);
    await cluster.kill(victim);
    expect(same(await reading.rest(), content)).toBe("same");
  });

  soakTest("continues from the third replica when two stall mid-file", async () => {
    const content = sample(24 * mebibyte, 30);
    await client.put(name, content);
    const reading = await startDownload(client, name);
    // Several chunks are read at a time, from the least busy replicas, so one of these two is asked for a remaining
    // chunk.
    const faults = [2, 3].map((from) => cluster.dropMessages({ from, to: "client", fraction: 1 }));
    expect(same(await reading.rest(), content)).toBe("same");
    expect(faults.reduce((hits, fault) => hits + fault.hits, 0)).toBeGreaterThan(0);
  });

  soakTest("resumes where a paused reader left off, and does not block others meanwhile", async () => {
    const content = sample(24 * mebibyte, 31);
    await client.put(name, content);
    const idle = await Promise.all(Array.from({ length: 20 }, () => startDownload(client, name)));
    const other = await cluster.client();
    expect(same((await other.get(name)).content, content)).toBe("same");
    const rest = await idle[0]?.rest();
    expect(same(rest ?? Buffer.alloc(0), content)).toBe("same");
    await Promise.all(idle.slice(1).map((one) => one.cancel()));
  });
});

/** Starts a download and waits for its first bytes. */
async function startDownload(
  reader: QuorumFs,
  file: string,
): Promise<{ rest(): Promise<Buffer>; cancel(): Promise<unknown> }> {
  const { body } = await reader.read(file);
  const pieces = body[Symbol.asyncIterator]();
  const first = await pieces.next();
  if (first.done === true) throw new Error("the file is empty");
  return {
    rest: async () => Buffer.concat([first.value, await readAll({ [Symbol.asyncIterator]: () => pieces })]),
    cancel: async () => pieces.return?.(),
  };
}

function deferred(): { readonly promise: Promise<unknown>; resolve(value: unknown): void } {
  let resolve: (value: unknown) => void = () => undefined;
  const promise = new Promise<unknown>((onResolve) => (resolve = onResolve));
  return { promise, resolve };
}
