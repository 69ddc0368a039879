import { expect, test } from "@jest/globals";
import { silentLog } from "@quorumfs/core";
import { Mirror } from "../src/disks/mirror.js";

const node = (id: number, disk: string, { state = "up", sync = "in_sync", lost = 0 } = {}) => ({
  id,
  disk,
  state,
  role: "active",
  load: { sync: { state: sync }, damage: { lost } },
});
const setback = (id: number, kind = "node.restored") => ({ id: 7, at: new Date(1000), kind, node: id });
const harmless = { partitionsWithoutSurvivor: 0, buckets: [{ name: "data", partitions: 0 }] };
const whole = { ready: true, nodes: [node(1, "a"), node(2, "b")] };
const catchingUp = { ready: true, nodes: [node(1, "a", { sync: "catching_up" }), node(2, "b")] };
const swapped = {
  ready: false,
  nodes: [node(1, "a", { sync: "comparing" }), node(2, "b", { state: "down" }), node(3, "b")],
};
const refilled = { ready: true, risk: harmless, nodes: [node(1, "a"), node(3, "b")] };

/** What the server does on seeing these states in turn. It restarts between them, and keeps only its note. */
async function stepsFor(...states): Promise<string[]> {
  const steps: string[] = [];
  let text: string | undefined;
  const note = { read: async () => text, write: async (next: string) => void (text = next) };
  const retireStore = async (disk, nodes) => steps.push(`retire ${nodes} on ${disk}`) > 0;
  for (const { events = [], writeQuorum = 2, risk, ...status } of states) {
    await new Mirror({ note, retireStore, signal: new AbortController().signal, log: silentLog }).tend({
      status: async () => ({ replicas: 2, ...status }),
      events: async ({ kinds }) => ({ events: events.filter(({ kind }) => kinds.includes(kind)) }),
      buckets: { list: async () => [{ writeQuorum }] },
      recovery: {
        status: async () => risk,
        plan: async () => harmless,
        start: async () => steps.push("start"),
        finish: async () => steps.push("finish"),
      },
    });
  }
  return steps;
}

test("a swapped disk is refilled from one that is whole", async () => {
  expect(await stepsFor(whole, swapped, refilled)).toEqual(["start", "finish"]);
  expect(await stepsFor({ ...swapped, events: [setback(2)] }, refilled)).toEqual(["start", "finish"]);
});

test.each(["node.restored", "store.rebuilt", "node.chunks-lost"])(
  "after %s, no recovery starts or finishes by itself until that disk has caught up",
  async (kind) => {
    const events = [setback(1, kind)];
    expect(await stepsFor({ ...whole, events }, catchingUp, swapped, refilled, refilled)).toEqual([]);
    expect(await stepsFor({ ...swapped, events })).toEqual([]);
    expect(await stepsFor({ ...catchingUp, events }, { ...whole, events }, { ...swapped, events })).toEqual(["start"]);
  },
);

test("lost records are not given up without an operator", async () => {
  expect(await stepsFor({ ...refilled, nodes: [node(1, "a", { lost: 1 }), node(3, "b")] })).toEqual([]);
});

test("a disk gets lost records back from the other only if that one is whole", async () => {
  const damaged = { ready: true, nodes: [node(1, "a", { lost: 1 }), node(2, "b")] };
  expect(await stepsFor({ ...damaged, events: [setback(1, "store.rebuilt")] })).toEqual(["finish"]);
  expect(await stepsFor({ ...damaged, events: [setback(2)] })).toEqual([]);
  expect(await stepsFor({ ...damaged, nodes: [node(1, "a", { lost: 1 }), node(2, "b", { lost: 1 })] })).toEqual([]);
  expect(await stepsFor({ ...damaged, writeQuorum: 1 })).toEqual([]);
  expect(await stepsFor({ ...damaged, ready: false })).toEqual([]);
});

test("a disk that comes back is reused only if the server itself has replaced it, and the other one is whole", async () => {
  const down = { state: "down" };
  const back = { ready: false, nodes: [node(1, "a"), node(3, "b", down)] };
  expect(await stepsFor(swapped, refilled, back)).toEqual(["start", "finish", "retire 2 on b"]);
  expect(await stepsFor(whole, back)).toEqual([]);
  expect(await stepsFor(swapped, { ...back, events: [setback(1)] })).toEqual(["start"]);
  expect(await stepsFor(swapped, { ...back, nodes: [node(1, "a", down), node(3, "b", down)] })).toEqual(["start"]);
  // The server's own recovery has not taken effect.
  expect(await stepsFor(swapped, whole, back)).toEqual(["start"]);
});
