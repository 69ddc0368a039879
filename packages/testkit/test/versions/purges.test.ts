import { expect, test } from "@jest/globals";
import { blockOf } from "@quorumfs/core";
import { Node, Registers } from "./bed.js";

async function fileWithVersions(count: number) {
  const registers = new Registers();
  const node = new Node(registers);
  const ids = [];
  while (ids.length < count) ids.push(await node.put(`version ${ids.length + 1}`));
  node.rounds.length = 0;
  const pending = () => blockOf(registers.get({ bucket: { id: 1 }, path: "file" })).pending;
  const votes = () => node.rounds.filter((round) => round.startsWith("update")).length;
  return { node, ids, pending, votes };
}

test("purges in a row take two votes each, and the head is cleared once", async () => {
  const { node, ids, pending, votes } = await fileWithVersions(5);
  for (const id of ids.slice(0, 4)) await node.purge(id);
  expect(votes()).toBe(8);
  await node.clock.advance(1000);
  expect({ votes: votes(), pending: pending(), timers: node.clock.timers }).toEqual({ votes: 9, timers: 0 });
  expect(await node.versions()).toEqual(["version 5"]);
});

test("the purge of the last version leaves nothing to do", async () => {
  const { node, ids, pending } = await fileWithVersions(3);
  for (const id of ids) await node.purge(id);
  expect({ pending: pending(), timers: node.clock.timers }).toEqual({ timers: 0 });
});

test("a node that stops leaves no timer", async () => {
  const { node, ids } = await fileWithVersions(2);
  await node.purge(ids[0]);
  node.close();
  expect(node.clock.timers).toBe(0);
});
