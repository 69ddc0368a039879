import { createHash, randomBytes } from "node:crypto";
import { Worker } from "node:worker_threads";
import { beforeAll, expect, jest, test } from "@jest/globals";
import { waitUntil } from "@quorumfs/test-support";
import { describeIf } from "@quorumfs/test-support/needs";
import { isMemoryScarce, streamingHash, usableCores } from "../src/index.js";

const content = randomBytes(5 * 2 ** 20);
const digestOf = (algorithm, bytes) => createHash(algorithm).update(bytes).digest();

test.each([100, undefined])("content with a size of %s is hashed at once", (size) => {
  using hash = streamingHash("md5", size);
  void hash.update(content.subarray(0, 100));
  expect(hash.digest()).toEqual(digestOf("md5", content.subarray(0, 100)));
});

// Otherwise no threads are started.
describeIf(usableCores() > 1 && !isMemoryScarce, "two cores and enough memory")("on other threads", () => {
  beforeAll(() => waitUntil("a thread is ready", () => "then" in streamingHash("md5", content.length).digest()));

  test("hashes that take turns stay apart, although their callers reuse one buffer and some give up", async () => {
    const uploads = [4099, 65_535, 65_536, 65_537, 300_001, 3_000_000].map((fragmentBytes, index) => {
      const algorithm = index % 2 === 0 ? "md5" : "sha256";
      return {
        algorithm,
        fragmentBytes,
        bytes: content.subarray(index),
        hash: streamingHash(algorithm, content.length),
      };
    });
    const buffer = Buffer.alloc(3_000_000);
    for (let turn = 0; turn * 4099 < content.length; turn += 1) {
      using abandoned = streamingHash("md5", content.length);
      await abandoned.update(buffer.subarray(0, 10));
      for (const { hash, bytes, fragmentBytes } of uploads) {
        await hash.update(
          buffer.subarray(0, bytes.subarray(turn * fragmentBytes, (turn + 1) * fragmentBytes).copy(buffer)),
        );
      }
    }
    for (const { hash, algorithm, bytes } of uploads) {
      await expect(hash.digest()).resolves.toEqual(digestOf(algorithm, bytes));
    }
  });

  test("content of unknown size goes to a thread too", async () => {
    using hash = streamingHash("sha256", Infinity);
    await hash.update(content);
    await expect(hash.digest()).resolves.toEqual(digestOf("sha256", content));
  });

  test("shared memory is read in place, and may be reused once the promise has resolved", async () => {
    using hash = streamingHash("md5", content.length);
    const buffer = Buffer.from(new SharedArrayBuffer(2 ** 20));
    for (let at = 0; at < content.length; at += buffer.length) {
      content.copy(buffer, 0, at);
      await expect(hash.update(buffer)).resolves.toBeUndefined();
    }
    await expect(hash.digest()).resolves.toEqual(digestOf("md5", content));
  });

  test("small fragments share a message", async () => {
    using posting = jest.spyOn(Worker.prototype, "postMessage");
    using hash = streamingHash("md5", content.length);
    for (let at = 0; at < content.length; at += 16_384) await hash.update(content.subarray(at, at + 16_384));
    await expect(hash.digest()).resolves.toEqual(digestOf("md5", content));
    expect(posting).toHaveBeenCalledTimes(content.length / 2 ** 18);
  });

  test("gathered fragments are hashed before the shared memory that follows them", async () => {
    using hash = streamingHash("md5", content.length);
    await hash.update(content.subarray(0, 100));
    await hash.update(Buffer.from(new SharedArrayBuffer(100)).fill(content.subarray(100, 200)));
    await expect(hash.digest()).resolves.toEqual(digestOf("md5", content.subarray(0, 200)));
  });

  test("once stalled sources hold all batches, tiny fragments have to wait long before they add up to much", async () => {
    using stalled = new DisposableStack();
    for (let count = 0; count < 300; count += 1)
      await stalled.use(streamingHash("md5", content.length)).update(content.subarray(0, 1));
    using hash = streamingHash("md5", content.length);
    const waits = Array.from({ length: 1000 }, (_, at) => hash.update(content.subarray(at, at + 1)));
    expect(waits.at(-1)).toBeDefined();
    await expect(hash.digest()).resolves.toEqual(digestOf("md5", content.subarray(0, 1000)));
  });

  test("a fragment that is copied does not wait for the chunks that are read in place", async () => {
    using hash = streamingHash("md5", 2 ** 30);
    const reading = hash.update(Buffer.from(new SharedArrayBuffer(12 * 2 ** 20)));
    expect(hash.update(content.subarray(0, 65_536))).toBeUndefined();
    await reading;
  });

  test("content that never arrives has the hash of nothing", async () => {
    await expect(streamingHash("sha256", content.length).digest()).resolves.toEqual(digestOf("sha256", ""));
  });
});
