/**
 * Several clients write, refuse and abort large content of the same few files, over slow links. No process fails, so
 * nothing may wait for its lease: soon afterwards, the disks must have exactly the chunks of the versions.
 */
import { Buffer } from "node:buffer";
import { Prng } from "../../../src/simulation/prng.js";
import { all, large, play } from "../recovery/disaster.js";
import { idOf, sendParts, untilCopies } from "./bed.js";

const partBytes = large("").length;
/** Long enough for a search for marks, and for a comparison of the holders. */
const settleMs = 150_000;

function ignoreRefusal(error): void {
  if (["internal", "corrupt", undefined].includes(error.code)) throw error;
}

function operationsOf({ fs, other, world, random, name, id }) {
  const put = (client, options = {}) => client.put(name, large(id), { requestId: id, mayHaveRun: false, ...options });
  const abort = () => other.uploads.abort(name, { uploadId: id });
  const complete = async (contents) => {
    const parts = await sendParts(fs, name, id, contents);
    const options = { uploadId: id, ...(random.chance(0.3) && { ifAbsent: true }) };
    const attempt = (client) =>
      client.uploads.complete(name, { ...options, parts: parts.slice(random.below(parts.length)) });
    await both(attempt(fs), random.chance(0.3) && attempt(other));
  };
  const operations = [
    () => put(fs),
    () => put(fs),
    () => put(fs, { ifAbsent: true }),
    () => both(put(fs, { ifAbsent: true }), put(other, { ifAbsent: true })),
    () => both(put(fs), world.sleep(random.fraction() * 20).then(abort)),
    () => complete([large("1"), large("2"), large("3")]),
    () => complete([Buffer.from("small")]),
    () => fs.put(name, "small"),
    () => fs.delete(name),
    async () => {
      const versions = (await all(fs.versions("box"))).filter((version) => version.name === name);
      if (versions.length > 0) await fs.delete(name, { versionId: random.pick(versions).versionId });
    },
  ];
  return { operations, abort };
}

/** Fails only once both have ended. */
async function both(...attempts): Promise<void> {
  await Promise.allSettled(attempts);
  await Promise.all(attempts);
}

export function playRandomHistory(seed: number): Promise<void> {
  const random = new Prng(seed);
  const nodes = random.pick([1, 3, 3, 4, 5]);
  const replicas = Math.min(nodes, 3);
  // With the short delay, a chunk that was retired by mistake is gone before a notice can revive it.
  const dataNode = { scrubPeriodMs: 0, ...(random.chance(0.5) && { retireAfterMs: 100 }) };
  return play({ seed, nodes, replicas, dataNode }, async (disaster) => {
    const { cluster, world } = disaster;
    await disaster.fs.buckets.create("box", random.chance(0.4) ? { versioning: "enabled" } : {});
    const clients = await Promise.all([1, 2, 3].map(async () => (await cluster.connect()).client));
    for (let links = random.below(4); links > 0; links -= 1) {
      const [from, to] = [random.pick(cluster.dataNodes), random.pick(cluster.dataNodes)];
      cluster.network.links.delay(from.machine, to.machine, random.pick([5, 50, 300]));
    }
    const [files, thinkMs] = [1 + random.below(3), random.pick([0, 50, 500])];
    let ids = 0;
    const work = async (fs): Promise<void> => {
      for (let left = 8; left > 0; left -= 1) {
        const [name, id] = [`box/${random.below(files)}`, idOf((ids += 1))];
        const { operations, abort } = operationsOf({ fs, other: random.pick(clients), world, random, name, id });
        await random
          .pick(operations)()
          .catch((error) => (ignoreRefusal(error), abort()));
        await world.sleep(random.fraction() * thinkMs);
      }
    };
    await Promise.all(clients.map(work));
    await world.sleep(3000);
    const versions = (await all(disaster.fs.versions("box"))).filter(({ size }) => size >= partBytes);
    await untilCopies(disaster, replicas * versions.reduce((sum, { size }) => sum + size / partBytes, 0), settleMs);
    for (const { name, versionId } of versions) await disaster.fs.get(name, { versionId });
  });
}
