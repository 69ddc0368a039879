import { expect, test } from "@jest/globals";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import { accept, ask, openReplica, read, tombstoneOf, valueOf } from "./fixture.js";

test("a record is cached once it has been read or overwritten, but not after its first write", async () => {
  const disk = new MemoryDisk();
  const { replica } = openReplica(disk);
  for (const path of ["written", "read", "overwritten"]) await ask(replica, path, accept(1));
  await ask(replica, "read", read);
  await ask(replica, "overwritten", accept(2, { ...valueOf(2), ring: [...valueOf(1).ring, ...valueOf(2).ring] }));
  // From here on, only memory can answer.
  disk.table("records").rows = [];
  expect(await ask(replica, "written", read)).toMatchObject({ accepted: { counter: 0 } });
  expect(await ask(replica, "read", read)).toMatchObject({ accepted: { counter: 1 } });
  expect(await ask(replica, "overwritten", read)).toMatchObject({ accepted: { counter: 2 } });
});

test("a deleted file is evicted from the cache", async () => {
  const disk = new MemoryDisk();
  const { replica } = openReplica(disk);
  await ask(replica, "deleted", accept(1));
  await ask(replica, "deleted", accept(2, { ...tombstoneOf(2), ring: [...valueOf(1).ring, ...valueOf(2).ring] }));
  disk.table("records").rows = [];
  expect(await ask(replica, "deleted", read)).toMatchObject({ accepted: { counter: 0 } });
});
