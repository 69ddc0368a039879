import { expect, test } from "@jest/globals";
import { QuorumError } from "@quorumfs/core";
import { VirtualClock } from "@quorumfs/test-support/fakes";
import { auditEntries } from "../../src/admin/audit-entries.js";

const lineOf = (key: string) => JSON.stringify({ at: 1, key, op: "put", outcome: "ok" });

/** A DataNode that sends these messages, one every three seconds. After `"hang"`, it waits to be cancelled. */
function nodeOf(clock: VirtualClock, messages: readonly (readonly string[] | "hang")[]) {
  const channel = {
    unary: async () => ({ logs: [] }),
    async *serverStream(_method, _request, { signal }) {
      for (const entries of messages) {
        await new Promise((resolve, reject) => {
          signal.addEventListener("abort", () => reject(new QuorumError({ code: "cancelled", message: "" })));
          if (entries !== "hang") clock.after(3000, resolve);
        });
        yield { entries };
      }
    },
  };
  return { channel };
}

async function read(clock: VirtualClock, channels, { query = {}, listKeys = async () => [] } = {}) {
  const sources = { nodes: () => new Map(channels.map((node, index) => [index + 1, node])), listKeys, clock };
  const keys: string[] = [];
  const reading = (async () => {
    for await (const { key } of auditEntries(sources, query)) keys.push(key);
  })().catch((error) => error);
  await clock.advance(60_000);
  return { keys, error: await reading };
}

test("a node that falls silent during its search is named, and one that searches for long is waited for", async () => {
  const clock = new VirtualClock();
  const nodes = [nodeOf(clock, [[], [], [], [lineOf("ci")]]), nodeOf(clock, ["hang"])];
  expect(await read(clock, nodes)).toMatchObject({
    keys: ["ci"],
    error: { code: "unavailable", details: { nodes: [{ node: 2, reason: "it has not answered for 5 s" }] } },
  });
});

test("a filter by name says that it may be incomplete if no SuperNode lists the keys", async () => {
  const clock = new VirtualClock();
  const listKeys = () => Promise.reject(new QuorumError({ code: "unavailable", message: "no SuperNode answers" }));
  const { keys, error } = await read(clock, [nodeOf(clock, [[lineOf("ci")]])], { query: { key: "ci" }, listKeys });
  expect([keys, error.message]).toEqual([["ci"], expect.stringContaining("entries may be missing")]);
});
