import { expect, test } from "@jest/globals";
import { snapshotBucketName } from "@quorumfs/core";
import { partBytes, withRangeReader } from "./range-stories.js";

function manifestBytesIn(message): number {
  if (typeof message !== "object" || message === null || ArrayBuffer.isView(message)) return 0;
  return Object.values(message).reduce<number>(
    (sum, field) => sum + manifestBytesIn(field),
    message.manifest?.length ?? 0,
  );
}

test("only the first ranged read of a file, an older version or a snapshot's file fetches its manifest", () =>
  withRangeReader(async ({ world, cluster, writer, upload, byteAt }) => {
    await writer.buckets.setSettings("box", { versioning: "enabled" });
    const { versionId } = await upload(1);
    await writer.snapshots.create("box", { name: "before" });
    await upload(2);
    await world.sleep(5000);
    const name = `${snapshotBucketName({ bucket: "box", snapshot: "before" })}/file`;
    for (const [seed, options] of [
      [2, {}],
      [1, { versionId }],
      [1, { name }],
    ] as const) {
      let sentBytes = 0;
      cluster.network.observe = (_, message) => (sentBytes += manifestBytesIn(message));
      await byteAt(0, options);
      expect(sentBytes).toBeGreaterThan(2000);
      sentBytes = 0;
      for (let index = 0; index < 70; index += 3) {
        for (const offset of [0, partBytes - 1])
          expect(await byteAt(index * partBytes + offset, options)).toBe(seed + index);
      }
      expect(sentBytes).toBe(0);
    }
  }));

test("a ranged read sees at once that a version was replaced or purged, or the file deleted", () =>
  withRangeReader(async ({ writer, upload, byteAt }) => {
    for (const seed of [1, 2]) {
      await upload(seed);
      expect(await byteAt(0, { versionId: "null" })).toBe(seed);
    }
    await writer.buckets.setSettings("box", { versioning: "enabled" });
    const { versionId } = await upload(3);
    expect([await byteAt(0), await byteAt(0, { versionId })]).toEqual([3, 3]);
    await writer.delete("box/file", { versionId });
    expect(await byteAt(0)).toBe(2);
    await expect(byteAt(0, { versionId })).rejects.toMatchObject({ code: "not_found" });
    await writer.delete("box/file");
    await expect(byteAt(0)).rejects.toMatchObject({ code: "not_found" });
  }));
