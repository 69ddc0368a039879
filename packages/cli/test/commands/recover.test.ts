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
const bench = new CliBench(Object.defineProperty(new MemoryCluster(), "recovery", { value: { conflicts } }));

afterAll(() => bench.close());

it("lists and prints a conflict, and drops it only after a confirmation", async () => {
  const { name, id } = conflict;
  expect((await bench.run(["recover", "conflicts"])).out).toContain(`${name}  ${id}  (version 2`);
  expect(await bench.run(["recover", "cat", name, id])).toMatchObject({ code: 0, out: "first,second," });
  expect((await bench.run(["recover", "drop", name, id])).err).toContain("--yes");
  await bench.run(["recover", "drop", name, id, "--yes"]);
  expect(conflicts.drop.mock.calls).toEqual([[conflict, expect.anything()]]);
});
