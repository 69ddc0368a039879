import { expect, test } from "@jest/globals";
import { noop } from "@quorumfs/core";
import { readContents } from "../src/backup/content.js";

test("a pack stays intact for a sink that has failed, and may still read it", async () => {
  const run = {
    backend: { read: async () => Buffer.alloc(8192, 7) },
    parallel: 2,
    call: { signal: new AbortController().signal },
    progress: { files: 0, bytes: 0 },
  };
  const entries = [0, 4096].map((offset) => ({ size: 4096, content: [{ pack: "00", offset, length: 4096 }] }));
  let kept: Uint8Array | undefined;
  const fail = (fragment: Uint8Array) => ((kept = fragment), Promise.reject(new Error("aborted")));
  await readContents(run, entries, {
    act: (entry, content) => content.unhashed.writeTo(entry === entries[0] ? fail : noop).catch(noop),
  });
  expect(kept).toEqual(Buffer.alloc(4096, 7));
});
