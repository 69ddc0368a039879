import { afterAll, expect, it, jest } from "@jest/globals";
import { CliBench } from "@quorumfs/test-support/cli";
import { MemoryCluster } from "../fakes/memory-cluster.js";

const conflict = { name: "files/log", id: "0012345678901e10" };
const conflicts = {
  async *list() {
    yield { ...conflict, version: 2, size: 13, modifiedAt: new Date(0) };
  },
  async *read() {
    yield* [Buffer.from("first,"), Buffer.from("second,")];
  },
  drop: jest.fn(),
};
const recovery = { conflicts, plan: async () => ({}), start: jest.fn() };
const checkup = { processes: async () => [{ node: 2, process: { awaited: "DataNode 3 at c:1" } }] };
const bench = new CliBench(
  Object.defineProperties(new MemoryCluster(), { recovery: { value: recovery }, checkup: { value: checkup } }),
);

afterAll(() => bench.close());

it("does not give up a node that waits, even if the leader would", async () => {
  expect((await bench.run(["recover", "start", "2", "3", "--yes"])).err).toMatch(
    /DataNode 2 on b runs, .* node trust 2/,
  );
  expect(recovery.start).not.toHaveBeenCalled();
});

it("lists and prints a conflict, and drops it only after a confirmation", async () => {
  const { name, id } = conflict;
  expect((await bench.run(["recover", "conflicts"])).out).toContain(`${name}  ${id}  (version 2`);
  expect(await bench.run(["recover", "cat", name, id])).toMatchObject({ code: 0, out: "first,second," });
  expect((await bench.run(["recover", "drop", name, id])).err).toContain("--yes");
  await bench.run(["recover", "drop", name, id, "--yes"]);
  expect(conflicts.drop.mock.calls).toEqual([[conflict, expect.anything()]]);
});
