/** Stories for rules of PROTOCOL.md that belong to no larger topic. Each fails with an assertion. */
import assert from "node:assert/strict";
import { play } from "../recovery/disaster.js";
import { withRangeReader } from "../scale/range-stories.js";

const single = { nodes: 1, replicas: 1 };

/** Puts a hold on the oldest version once a lifecycle pass has listed it. */
function afterLateHold(lifecycleRule: object, expected: string): Promise<void> {
  return play({ ...single, superNode: { lifecycleDayMs: 1000 } }, async (bed) => {
    const { fs, world } = bed;
    await fs.buckets.create("box");
    await fs.buckets.setSettings("box", { versioning: "enabled", objectLock: {} });
    const { versionId } = (await fs.put("box/a", "oldest")).file;
    // The oldest version is then in the second batch.
    for (let count = 0; count < 70; count += 1) await fs.put("box/a", "newer");
    if ("expireDeletedDays" in lifecycleRule) await fs.delete("box/a");
    await world.sleep(5000);
    await fs.buckets.setSettings("box", { lifecycle: [{ id: "all", ...lifecycleRule }] });
    let hold;
    await fs.lifecycle.run("box", { onAction: () => (hold ??= fs.lock("box/a", { versionId, legalHold: true })) });
    assert.equal(await bed.read("box/a"), expected);
  });
}

export const stories = {
  "a ranged read sees another client's overwrite at once": () =>
    withRangeReader(async ({ writer, upload, byteAt }) => {
      const seen = [];
      for (const write of [() => upload(1), () => upload(2), () => writer.put("box/file", Uint8Array.of(3, 3))])
        seen.push(await write().then(() => byteAt(0)));
      assert.equal(seen.join(), "1,2,3");
    }),

  "a bucket whose gateways take /a for a gets no file /a": () =>
    play(single, async (bed) => {
      await bed.fs.buckets.create("box");
      await bed.fs.buckets.setSettings("box", { leadingSlash: "drop" });
      await bed.fs.put("box//a", "hidden").catch(({ code }) => assert.equal(code, "invalid_argument"));
      assert.equal(await bed.read("box//a"), "not_found");
    }),

  "a file that expires with all its versions never shows an older one": () =>
    afterLateHold({ expireDays: 1, expireAllVersions: true }, "newer"),

  "nor does a deleted file whose versions expire": () => afterLateHold({ expireDeletedDays: 1 }, "not_found"),
};
