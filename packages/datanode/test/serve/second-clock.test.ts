import { expect, test } from "@jest/globals";
import { secondClockMs } from "../../src/serve/versions/second-clock.js";

/** Asks as the first node, whose clock reads 1000. @param nodes each node's address, and its time if it answers */
function ask(nodes) {
  const answer = (wallMs) =>
    wallMs ? Promise.resolve({ process: { wallMs } }) : Promise.reject(new Error("no answer"));
  const options = {
    store: { view: { nodes: new Map(nodes.map(([address], id) => [id, { id, address, state: "up" }])) } },
    peers: { find: (id) => ({ bulk: { unary: () => answer(nodes[id][1]) } }) },
    isLocal: (id) => id === 0,
    clock: { wallMs: () => 1000 },
  };
  return secondClockMs(options, new AbortController().signal);
}

test("the end of a retention is confirmed by another machine's clock, not by a process on this machine", async () => {
  expect(await ask([["a:1"], ["a:2", 1000], ["b:1"], ["c:1", 7]])).toBe(7);
});

test("a retention period cannot end while no other machine answers", async () => {
  await expect(ask([["a:1"], ["b:1"]])).rejects.toMatchObject({ code: "unavailable" });
});

test("a single-machine cluster uses that machine's clock", async () => {
  expect(await ask([["a:1"], ["a:2"]])).toBe(1000);
});
