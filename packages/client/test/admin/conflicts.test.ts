import { getEventListeners } from "node:events";
import { expect, it } from "@jest/globals";
import { noop } from "@quorumfs/core";
import { ClusterConflicts } from "../../src/admin/conflicts.js";

it("dropping a conflict on fifty DataNodes adds one listener to the caller's signal", async () => {
  const { signal } = new AbortController();
  const counts: number[] = [];
  const unary = async (_method, _request, call) => {
    call.signal.addEventListener("abort", () => noop());
    counts.push(getEventListeners(signal, "abort").length);
  };
  await new ClusterConflicts(async () => Array(50).fill({ unary })).drop({ name: "files/a", id: "1" }, { signal });
  expect(counts).toEqual(Array(50).fill(1));
});
