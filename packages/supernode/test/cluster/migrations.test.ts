import { expect, test } from "@jest/globals";
import { systemRandom } from "@quorumfs/platform";
import { Bucket } from "@quorumfs/proto";
import { SealedTable } from "@quorumfs/storage";
import { MemoryDisk } from "@quorumfs/test-support/fakes";
import { ControlStore } from "../../src/cluster/control-store.js";

const open = (disk) => ControlStore.open({ disk, random: systemRandom(), replicas: 0 });
const copy = (schedule, mark) =>
  Bucket.fromPartial({
    id: 2,
    site: { role: "copy", schedule },
    snapshots: { list: [{ epoch: 1 }, { epoch: 2, ...mark }] },
  });
const [whole, stripped] = [copy({ every: "6h", keep: 28 }, { own: true }), copy(undefined, { kept: true })];

/** Writes as the leader of an earlier release does. Buckets 1 and 3 were deleted. */
async function writtenBefore({ disk = new MemoryDisk(), format = 2, bucket = whole }) {
  const meta = new SealedTable(disk.table("meta"));
  const second = { ...whole, snapshots: { ...whole.snapshots, list: whole.snapshots.list.filter(({ own }) => own) } };
  const identity = { format, clusterId: "c", replicas: 3, starts: 1, changes: 7, bucketsMade: 3 };
  await disk.commit([
    meta.write(Buffer.from("identity"), Buffer.from(JSON.stringify(identity))),
    meta.write(Buffer.from("site-fields/2"), Bucket.encode(second).finish()),
    new SealedTable(disk.table("buckets")).write(Uint8Array.of(0, 0, 0, 2), Bucket.encode(bucket).finish()),
  ]);
  return disk;
}

test.each([0, 1, 2, 3, 4])(
  "a start that is killed after %i commits leaves the rest to the next one",
  async (commits) => {
    const disk = await writtenBefore({ bucket: stripped });
    let left = commits;
    const commit = async (writes) => ((left -= 1) < 0 ? Promise.reject(new Error("killed")) : disk.commit(writes));
    await expect(open({ table: (name) => disk.table(name), commit })).rejects.toThrow("killed");

    const store = await open(disk);
    expect(store.identity).toMatchObject({ format: 9, starts: 2, changes: 8 });
    expect(store.identity.hasEnvelopes).toBeUndefined();
    expect(store.deletedBuckets).toEqual([1, 3].map((id) => ({ first: id, last: id })));
    expect(store.read().buckets).toEqual([whole]);
  },
);

test("a second row does not bring back a schedule that was removed", async () => {
  const unscheduled = copy(undefined, { own: true });
  expect((await open(await writtenBefore({ bucket: unscheduled }))).read().buckets).toEqual([unscheduled]);
});

test("a store may have encrypted objects if its format has said so, also after 0.7.0 has led again", async () => {
  expect((await open(await writtenBefore({ format: 8 }))).identity.hasEnvelopes).toBe(true);
  const disk = await writtenBefore({ format: 7 });
  await open(disk);
  expect((await open(disk)).identity.hasEnvelopes).toBeUndefined();
  expect((await open(await writtenBefore({ disk, format: 9 }))).identity.hasEnvelopes).toBe(true);
});

test.each([
  ["copy", 1, false],
  ["copy", 0, undefined],
  ["source", 1, undefined],
])("a %s of generation %i that has not noted where it began gets %s", async (role, generation, beganHere) => {
  const bucket = Bucket.fromPartial({ id: 2, site: { role, generation } });
  expect((await open(await writtenBefore({ bucket }))).read().buckets[0].site.beganHere).toBe(beganHere);
});
