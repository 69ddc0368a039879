import { expect, jest, test } from "@jest/globals";
import { SealedTable } from "@quorumfs/storage";
import { ControlBed } from "../../src/system/control/control-bed.js";
import { World } from "../../src/system/world/world.js";

test("a SuperNode that has accepted a later release's format exits instead of leading, and does not start again", () => {
  const world = new World({ seed: 1, readable: false });
  const play = async () => {
    const bed = new ControlBed(world);
    const [leader, ...followers] = await bed.startThree();
    // The leader plays the later release.
    const { value: write } = Object.getOwnPropertyDescriptor(SealedTable.prototype, "write");
    const writes = jest.spyOn(SealedTable.prototype, "write").mockImplementation(function (key, value) {
      const text = value && Buffer.from(value).toString();
      const isIdentity = Buffer.from(key).toString() === "identity" && text?.includes("bucketsMade");
      return write.call(
        this,
        key,
        isIdentity ? Buffer.from(JSON.stringify({ ...JSON.parse(text), format: 1000 })) : value,
      );
    });
    await bed.createBucket();
    writes.mockRestore();
    bed.kill(leader, "killed");

    const heir = await bed.until("one has exited twice", () => followers.find(({ ended }) => ended.length >= 2));
    for (const { message } of heir.ended) expect(message).toContain("has format 1000; this program reads formats");
    expect(followers.filter(({ running }) => running?.isLeader)).toEqual([]);
  };
  return world.run(play());
});
