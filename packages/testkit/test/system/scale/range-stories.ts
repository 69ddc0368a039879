import { SimulatedCluster } from "../../../src/system/cluster/simulated-cluster.js";
import { World } from "../../../src/system/world/world.js";

export const partBytes = 2048;

/** Plays a story in which one client uploads `box/file` in parts, and another reads ranges of it. */
export function withRangeReader(story) {
  const world = new World({ seed: 1 });
  const cluster = new SimulatedCluster({
    world,
    nodes: 3,
    superNode: { partitions: 16, initialNodes: 3 },
    dataNode: {},
  });
  const play = async () => {
    await cluster.start();
    const [{ client: writer }, { client: reader }] = [await cluster.connect(), await cluster.connect()];
    await writer.buckets.create("box");
    /** Each byte of a part is `seed` plus the part's index. */
    const upload = async (seed, count = 70) => {
      const uploadId = String(seed).padStart(32, "a");
      const parts = [];
      for (let index = 0; index < count; index += 1) {
        const content = new Uint8Array(partBytes).fill(seed + index);
        parts.push(await writer.uploads.part("box/file", { uploadId, number: index + 1, content }));
      }
      return (await writer.uploads.complete("box/file", { uploadId, parts })).file;
    };
    const byteAt = async (offset, { name = "box/file", ...options } = {}) =>
      (await reader.get(name, { offset, length: 1, ...options })).content[0];
    return story({ world, cluster, writer, reader, upload, byteAt });
  };
  return world.run(play());
}
