/** Random runs in which somebody aborts half of the uploads, at about the time of their vote. */
import { Prng } from "../../src/simulation/prng.js";
import { drawSystemPlan, type SystemPlan } from "../../src/system/plan/system-plan.js";
import { runSystem } from "../../src/system/run-system.js";
import { playSeeds } from "./play-seeds.js";
import { Uploader } from "./receipts/uploader.js";

function runWithAborts(plan: SystemPlan) {
  const random = new Prng(plan.seed);
  const seen = new Set<string>();
  return runSystem(plan, {
    prepare: (cluster) => {
      const { network, world } = cluster;
      const { observe } = network;
      let aborter: Promise<Uploader> | undefined;
      const abort = async (header, node: number) => {
        await world.sleep(random.fraction() ** 3 * 100);
        await (await (aborter ??= Uploader.connect(cluster))).abort(header, [node]);
      };
      network.observe = (path, message) => {
        observe(path, message);
        const header = message.part?.value;
        if (!header?.wantsReceipt || seen.has(String(header.upload))) return;
        seen.add(String(header.upload));
        // The aborter cannot connect while the SuperNode is down.
        if (random.chance(0.5)) for (const at of cluster.dataNodes.keys()) abort(header, at + 1).catch(() => undefined);
      };
    },
  });
}

playSeeds({ from: 94_000_001, inSoak: 40 }, (seed) => ({ ...drawSystemPlan(seed), largeShare: 0.7 }), runWithAborts);
