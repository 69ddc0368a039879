/**
 * Writes while nodes go down in turn, loses more of them than the quorums tolerate (possibly during a layout change),
 * and recovers. Then checks the served data and the loss report against which nodes acknowledged each write.
 */
import assert from "node:assert/strict";
import { Prng } from "../../../src/simulation/prng.js";
import { all, large, play } from "./disaster.js";

const shapes = [
  { nodes: 3, replicas: 3, quorums: [[2, 2]] },
  {
    nodes: 6,
    replicas: 3,
    quorums: [
      [2, 2],
      [3, 1],
    ],
  },
  {
    nodes: 5,
    replicas: 3,
    quorums: [
      [2, 2],
      [1, 3],
    ],
  },
  {
    nodes: 6,
    replicas: 5,
    quorums: [
      [3, 3],
      [2, 4],
      [4, 2],
    ],
  },
];

export function playRandomDisaster(seed: number): Promise<void> {
  const random = new Prng(seed);
  const { nodes, replicas, quorums } = shapes[seed % shapes.length];
  return play({ seed, nodes, replicas }, async (disaster) => {
    const { fs, world } = disaster;
    const names = [];
    for (const [index, [readQuorum, writeQuorum]] of [...quorums, quorums[0]].entries()) {
      const versioning = index === quorums.length ? { versioning: "enabled" } : {};
      await fs.buckets.create(`box${index}`, { readQuorum, writeQuorum, ...versioning });
      for (let file = 0; file < 5; file += 1) names.push(`box${index}/${file}`);
    }

    /** The writes to each file, in order. A write that failed may still have taken effect. */
    const writes = new Map(names.map((name) => [name, []]));
    const writeSome = () =>
      Promise.all(
        names
          .filter(() => random.below(3) > 0)
          .map(async (name) => {
            const label = `${name} ${writes.get(name).length}`;
            const text = random.below(3) === 0 ? large(label).toString() : label;
            const result = await fs.put(name, text, { timeoutMs: 2000 }).catch(() => undefined);
            writes.get(name).push({ text, version: result?.file.version, voters: result?.acknowledged ?? [] });
          }),
      );
    const ids = Array.from({ length: nodes }, (_, index) => index + 1);
    const holders = (await fs.layout.partitions())[0].nodes;
    const lost = holders.slice(nodes === 3 ? 1 : random.below(2));
    const absent = random.pick(ids.filter((id) => !lost.includes(id)));
    await writeSome();
    const isMoving = nodes > replicas && random.below(2) === 0;
    if (isMoving) await fs.layout.drain(random.pick(lost));
    await world.sleep(random.below(400));
    await disaster.kill(absent);
    await writeSome();
    await writeSome();
    await disaster.kill(...lost);
    await disaster.restart(absent);
    const plan = await fs.recovery.plan(lost).catch((error) => assert.match(error.message, /still has a quorum/));
    if (!plan) return;
    await fs.recovery.start(plan);

    const check = async () => {
      const report = await disaster.report();
      const served = new Map();
      for (const [name, history] of writes) {
        const text = await disaster.read(name);
        const index = history.findIndex((write) => write.text === text);
        const isUnreadable = index === -1 && (await fs.stat(name).then(Boolean, () => false));
        assert.equal(
          report[name] === "unreadable",
          isUnreadable,
          `${name} reads as ${text.slice(0, 20)}, and is ${report[name]}`,
        );
        served.set(name, text);
        if (isUnreadable) continue;
        assert(index >= 0 || text === "not_found", `${name} reads as ${text.slice(0, 20)}`);
        const surviving = history.findLastIndex(({ voters }) => voters.some((id) => !lost.includes(id)));
        // During a move, a node that has handed a partition over no longer has its votes.
        assert(isMoving || index >= surviving, `${name} is older than what a survivor has acknowledged`);
        if (index >= history.findLastIndex(({ version }) => version !== undefined)) continue;
        const bucket = plan.buckets.find((one) => name.startsWith(one.name));
        assert(
          index === -1 ? bucket.partitions > 0 : name in report,
          `${name} has lost a write, but the report does not list it`,
        );
      }
      return served;
    };
    const served = await check();
    await disaster.untilLayoutSettled();
    assert.deepEqual(await check(), served);
    for (const [name, history] of writes) {
      const { file } = await fs.put(name, "after");
      assert(
        history.every(({ version = 0 }) => version < file.version),
        `a version of ${name} was given out twice`,
      );
    }
    assert((await all(fs.recovery.report())).every(({ versionId }) => versionId !== undefined));
    await fs.recovery.finish();
  });
}
