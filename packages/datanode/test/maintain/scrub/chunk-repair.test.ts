import { expect, test } from "@jest/globals";
import { bucketId, QuorumError } from "@quorumfs/core";
import type { ChunkKey } from "../../../src/store/chunks/chunk-key.js";
import type { ChunkContent, ChunkWrite } from "../../../src/store/chunks/chunk.js";
import type { FetchOptions } from "../../../src/serve/large-files/fetch/chunk-fetch.js";
import { ChunkRepair } from "../../../src/maintain/scrub/chunk-repair.js";

const key: ChunkKey = { owner: { bucket: bucketId(1), path: "a" }, upload: new Uint8Array(16), index: 0 };
const content: ChunkContent = { size: 10, checksum: 1 };
const never = new AbortController().signal;

type State = "intact" | "damaged" | "gone";

/** A chunk in state `before`, which changes to `after` when it is replaced. */
function subject(before: State, after: State = "intact") {
  const replaced: ChunkContent[] = [];
  let isReplaced = false;
  const intake: ChunkWrite = {
    write: async () => undefined,
    commit: async () => {
      isReplaced = true;
    },
    discard: async () => undefined,
  };
  const repair = new ChunkRepair({
    store: {
      verify: async () => (isReplaced ? after : before),
      replace: async (_key, found) => {
        replaced.push(found);
        return intake;
      },
    },
    fetch: {
      restore: async (_key, { into, signal }: FetchOptions) => {
        const target = await into(content, signal);
        if (target !== "held") await target.commit();
      },
    },
  });
  return { repair, replaced };
}

test("a damaged chunk is replaced, and counts as repaired once the copy has been read back", async () => {
  const { repair, replaced } = subject("damaged");
  expect(await repair.repair(key, never)).toBe("repaired");
  expect(replaced).toEqual([content]);
});

test("the repair fails if the new copy is damaged too when it is read back", async () => {
  expect(await subject("damaged", "damaged").repair.repair(key, never)).toBe("failed");
});

test("a chunk deleted during the fetch counts as gone", async () => {
  expect(await subject("damaged", "gone").repair.repair(key, never)).toBe("gone");
});

test("a deleted chunk is not fetched", async () => {
  const { repair, replaced } = subject("gone");
  expect(await repair.repair(key, never)).toBe("gone");
  expect(replaced).toEqual([]);
});

test("a chunk that was rewritten meanwhile is not fetched", async () => {
  const { repair, replaced } = subject("intact");
  expect(await repair.repair(key, never)).toBe("repaired");
  expect(replaced).toEqual([]);
});

test("the repair throws if no replica has the chunk", async () => {
  const failure = new QuorumError({ code: "not_found", message: "no other replica has it" });
  const store = { verify: async () => "damaged" as const, replace: () => Promise.reject(failure) };
  const repair = new ChunkRepair({ store, fetch: { restore: () => Promise.reject(failure) } });
  await expect(repair.repair(key, never)).rejects.toBe(failure);
});
