/** No request may see the memory of another: each file has one byte value of its own, so any mixture shows. */
import { setTimeout as pause } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "@jest/globals";
import { downloading } from "@quorumfs/platform";
import { startCluster } from "@quorumfs/test-support";

const fragmentBytes = 2 ** 20;
const fragments = 9;
const marks = [1, 2, 3];
let cluster;
let client;

const isAll = (mark, bytes) => Buffer.alloc(bytes.length, mark).equals(bytes);

/** Lends one buffer again and again, and spoils it in between. */
function lending(mark, onFragment = (_index) => undefined) {
  const buffer = Buffer.alloc(fragmentBytes);
  return {
    async writeTo(sink) {
      for (let index = 0; index < fragments; index += 1) {
        await sink(buffer.fill(mark));
        buffer.fill(0xff);
        onFragment(index);
      }
    },
  };
}

const put = (mark, content = lending(mark), options = {}) =>
  client.put(`files/${mark}`, content, { size: fragments * fragmentBytes, ...options });

async function read(mark, sink, options = {}) {
  await downloading(await client.read(`files/${mark}`, options), (content) => content.writeTo(sink));
}

/** Keeps the pools busy, and checks its own bytes. */
async function traffic() {
  for (const mark of marks.slice(1)) await read(mark, (fragment) => expect(isAll(mark, fragment)).toBe(true));
}

beforeAll(async () => {
  cluster = await startCluster({ nodes: 3, replicas: 3, superNode: { partitions: 8 } });
  client = await cluster.client();
  await Promise.all(marks.map((mark) => put(mark)));
});

afterAll(() => cluster.close());

test("a slow reader's fragment stays its own while others are served", async () => {
  let turn = 0;
  await read(1, async (fragment) => {
    if ((turn += 1) <= 2) await Promise.all([traffic(), pause(300)]);
    expect(isAll(1, fragment)).toBe(true);
  });
  expect(turn).toBeGreaterThan(2);
});

test("a fragment stays unchanged after an abort, while its sink has it and after the sink has failed", async () => {
  const abort = new AbortController();
  let held;
  const sink = async (fragment) => {
    held = fragment;
    abort.abort();
    await traffic();
    throw new Error("the socket still has it");
  };
  await expect(read(1, sink, { signal: abort.signal })).rejects.toThrow("the socket still has it");
  await traffic();
  expect(isAll(1, held)).toBe(true);
});

test("bytes from body and get belong to the program for good", async () => {
  const kept = [(await client.get("files/1")).content];
  for await (const fragment of (await client.read("files/1")).body) kept.push(fragment);
  await traffic();
  expect(kept.reduce((sum, fragment) => sum + fragment.length, 0)).toBe(2 * fragments * fragmentBytes);
  expect(kept.every((fragment) => isAll(1, fragment))).toBe(true);
});

test("an upload that is aborted and repeated, while a DataNode dies, stores its own bytes only", async () => {
  const abort = new AbortController();
  const requestId = "ab".repeat(16);
  const aborted = lending(4, (index) => void (index === 5 && abort.abort()));
  await expect(put(4, aborted, { requestId, signal: abort.signal })).rejects.toMatchObject({ code: "cancelled" });
  const killing: Promise<void>[] = [];
  const disturbed = lending(4, (index) => void (index === 4 && killing.push(cluster.kill(3))));
  await Promise.all([put(4, disturbed, { requestId, resume: true }), put(5), traffic()]);
  await Promise.all(killing);
  for (const mark of [4, 5]) expect(isAll(mark, (await client.get(`files/${mark}`)).content)).toBe(true);
});
