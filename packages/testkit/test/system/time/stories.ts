/** What happens when clocks are wrong. Each story fails by an assertion. */
import assert from "node:assert/strict";
import { Bed, dayMs, yearsMs } from "./bed.js";

const large = Buffer.alloc(132_000, "large");

async function wrongFromTheStart(bed: Bed, byMs: number): Promise<void> {
  bed.jump("a", byMs);
  bed.cluster.superNode.machine.jump(byMs);
  await bed.start();
  await bed.write();
  await bed.fs.put("locked/large", large);
  const [{ at }] = (await bed.fs.events({ kinds: ["bucket"] })).events;
  assert(Math.abs(at - bed.reference.wallMs()) < 60_000, "the SuperNode has the wrong time");
  await bed.expect("nothing is due");
  assert.match(await bed.events(), /^(clock.wrong,?)+$/);
  await bed.pass(31 * dayMs);
  await bed.expect("all is due");
}

async function leap(bed: Bed, byMs: number): Promise<void> {
  await bed.start();
  await bed.write();
  bed.jump("a", byMs);
  await bed.world.sleep(12_000);
}

/** One machine is silent, so reading the clocks takes seconds. */
async function bootBehind(bed: Bed, { hasRun }: { readonly hasRun: boolean }): Promise<void> {
  const [a, , c] = bed.cluster.dataNodes;
  const { links } = bed.cluster.network;
  await bed.start();
  if (hasRun) bed.kill("a");
  await bed.pass(40 * dayMs);
  bed.kill("c");
  const node = hasRun ? a : bed.cluster.addDataNode();
  node.machine.jump(bed.reference.wallMs() - 40 * dayMs - node.machine.wallMs());
  links.block(node.machine, c.machine);
  await bed.startOn(node, hasRun ? "a" : "d");
  await bed.writeThrough(node);
}

/** Each plot has a letter for each DataNode, which names its machine. */
const plots = {
  "a machine that is years behind changes nothing": ["abc", (bed) => wrongFromTheStart(bed, -yearsMs)],
  "a machine with three of five DataNodes that is years ahead changes nothing": [
    "aaabc",
    (bed) => wrongFromTheStart(bed, yearsMs),
  ],
  "a large file that is tagged after days keeps its time": [
    "abc",
    async (bed) => {
      await bed.start();
      const { file } = await bed.fs.put("files/tagged", large);
      await bed.pass(2 * dayMs);
      await assert.doesNotReject(bed.fs.setAttributes(file.name, { a: "b" }, { inPlace: true, timeoutMs: 2000 }));
      assert.deepEqual((await bed.fs.get(file.name)).file.modifiedAt, file.modifiedAt);
    },
  ],
  "a leap changes nothing from its first moment, without a SuperNode": [
    "abc",
    async (bed) => {
      await bed.start();
      bed.cluster.superNode.kill("killed");
      bed.jump("a", yearsMs);
      await bed.write();
      await bed.settle();
      assert.equal(await bed.purge(), "permission_denied");
      await bed.pass(31 * dayMs);
      assert.equal(await bed.purge(), "purged");
    },
  ],
  "a leap of the SuperNode and most DataNodes, on one machine, expires nothing": [
    "aaabc",
    async (bed) => {
      await leap(bed, yearsMs);
      bed.cluster.superNode.machine.jump(yearsMs);
      await bed.expect("nothing is due");
      await bed.pass(31 * dayMs);
      await bed.expect("all is due");
    },
  ],
  "two machines that differ keep the time, and pause expiry until they agree": [
    "ab",
    async (bed) => {
      await leap(bed, -yearsMs);
      bed.jump("b", yearsMs);
      await bed.world.sleep(60_000);
      await bed.write();
      await bed.fs.time.accept();
      await assert.rejects(bed.fs.lifecycle.run("files"), { code: "unavailable" });
      bed.jump("a", yearsMs);
      bed.jump("b", -yearsMs);
      await bed.settle();
      await bed.expect("nothing is due");
      assert.equal(await bed.events(), "expiry.paused,expiry.paused,expiry.resumed,expiry.resumed");
    },
  ],
  "a machine that boots days ahead takes the time of the only other one that runs": [
    "abc",
    async (bed) => {
      await bed.start();
      bed.kill("ac");
      bed.jump("a", 3 * dayMs);
      await bed.boot("a");
      await bed.write();
    },
  ],
  "a machine that boots behind writes only after it has read another clock": [
    "abc",
    (bed) => bootBehind(bed, { hasRun: true }),
  ],
  "a new machine that is behind does not backdate its first writes": [
    "abc",
    (bed) => bootBehind(bed, { hasRun: false }),
  ],
  "after a cold start, two machines that differ go by the plausible clock": [
    "ab",
    async (bed) => {
      await bed.start();
      bed.kill("ab");
      await bed.pass(dayMs);
      bed.jump("a", yearsMs);
      await bed.boot("ab");
      await bed.write();
    },
  ],
  "a lone machine's leap pauses expiry until it is accepted": [
    "a",
    async (bed) => {
      await leap(bed, yearsMs);
      await bed.expect("paused");
      await bed.addNode("a");
      await bed.settle();
      await bed.expect("paused");
      await bed.fs.time.accept();
      await bed.expect("all is due");
    },
  ],
  "a restart does not hide a lone machine's leap": [
    "a",
    async (bed) => {
      await leap(bed, 3 * dayMs);
      bed.kill("a");
      await bed.boot("a");
      await assert.rejects(bed.fs.time.now(), { code: "unavailable" });
    },
  ],
  "a lone machine that leaps back does not backdate files": [
    "a",
    async (bed) => {
      await leap(bed, -yearsMs);
      await bed.write();
    },
  ],
  "one boot of a lone machine in the future destroys nothing, and heals by itself": [
    "a",
    async (bed) => {
      await bed.start();
      const { fs } = bed;
      const [{ volume }] = bed.nodesOn("a");
      await fs.buckets.setFeed("files", dayMs);
      await bed.write();
      const uploadId = "ab".repeat(16);
      const part = await fs.uploads.part("locked/open", { content: large, uploadId, number: 1 });
      const feedRows = volume.rows("changes").size;
      bed.kill("a");
      bed.jump("a", yearsMs);
      await bed.boot("a");
      await bed.world.sleep(70_000);
      await bed.expect("paused");
      assert.equal(volume.rows("changes").size, feedRows, "the feed was trimmed");
      assert.equal(volume.files.size, 1, "the upload's chunk is gone");
      assert.equal(volume.rows("chunk-quarantine").size, 0, "the upload has lapsed");
      const records = volume.rows("records").size;
      await fs.put("files/brief", large);
      await fs.delete("files/brief");
      await bed.world.sleep(200);
      bed.kill("a");
      bed.jump("a", -yearsMs);
      await bed.boot("a");
      await bed.settle();
      await bed.expect("nothing is due");
      assert.equal(volume.rows("records").size, records, "a tombstone from the future is still there");
      await fs.uploads.complete("locked/open", { uploadId, parts: [part] });
      assert.equal(volume.files.size, 1, "a chunk that was retired in the future is still there");
    },
  ],
};

function play([machines, plot]): Promise<void> {
  const bed = new Bed(machines);
  return bed.world.run(plot(bed));
}

export const stories = Object.fromEntries(Object.entries(plots).map(([name, plot]) => [name, () => play(plot)]));
