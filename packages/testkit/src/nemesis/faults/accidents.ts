/** Operators' accidents: restored snapshots, missing directories and wrong clocks. */
import { join } from "node:path";
import { assert, noop } from "@quorumfs/core";
import { type Party, partyName, removeDirectory } from "@quorumfs/local-cluster";
import { fakeTimeEnvironment } from "../adapters/fake-time.js";
import type { FaultKind, FaultTools } from "./fault.js";
import { pickHealthy } from "./processes.js";

/** Long enough for the load to make writes that a snapshot lacks, and for several lifecycle passes. */
const busyMs = 6_000;

/** All SuperNodes, and perhaps a DataNode, go back to a snapshot. Everything then boots in a random order. */
export const restore: FaultKind = {
  name: "restore",
  category: "lasting",
  weight: 2,
  isExclusive: true,
  plan: (tools, targets) => {
    const { random, bed, admin, health } = tools;
    const archive = archiveOf(tools);
    const node = random.chance(0.6) ? pickHealthy(tools, targets) : undefined;
    const restored: readonly Party[] = node === undefined ? bed.superNodes : [...bed.superNodes, node];
    const all = random.shuffled<Party>([...bed.superNodes, ...bed.dataNodes]);
    let oldIds: readonly number[] = [];
    return {
      name: "restore",
      what: `${restored.map(partyName).join(", ")} restored from a snapshot; boot order ${all.join(", ")}`,
      impairs: bed.dataNodes,
      mayExit: restored,
      holdMs: 0,
      inject: async () => {
        if (node !== undefined) oldIds = await health.idsAt(bed.node(node).address);
        const copies = await archive.withPassingRule(admin, async () => {
          await Promise.all(restored.map((party) => bed.kill(party)));
          const copied = await Promise.all(restored.map(async (party) => ({ party, copy: await bed.copyOut(party) })));
          await Promise.all(restored.map((party) => bed.start(party)));
          return copied;
        });
        await archive.addLockedBucket(admin);
        await archive.work(admin);
        await health.pause(busyMs);
        await Promise.all(all.map((party) => bed.kill(party)));
        for (const { party, copy } of copies) await bed.copyIn(party, copy);
      },
      heal: async () => {
        for (const party of all) {
          // A process may not be ready before the others are, and the bed restarts one that exits.
          bed.start(party).catch(noop);
          await health.pause(random.between(0, 2_000));
        }
        await health.until(
          "the SuperNode knows that its store is old",
          async () => (await admin.status()).outdated === true,
        );
        await health.pause(busyMs);
        await health.until("the SuperNode is reseeded", async () => {
          await admin.superNodes.reseed();
          return health.allUp(bed.dataNodes.map((party) => bed.node(party).address));
        });
        if (node !== undefined) await health.untilReplaced(bed.node(node).address, oldIds);
        await archive.addLockedBucket(admin);
      },
    };
  },
};

export const loseDirectory: FaultKind = {
  name: "lose-directory",
  category: "lasting",
  weight: 2,
  plan: (tools, targets) => {
    const { random, bed, health, timeScale } = tools;
    const node = pickHealthy(tools, targets);
    if (node === undefined) return undefined;
    const { address, member } = bed.node(node);
    const directory = random.chance(0.5) ? "records" : "chunks";
    let oldIds: readonly number[] = [];
    return {
      name: "lose-directory",
      what: `${directory}/ of DataNode ${node} removed`,
      impairs: [node],
      mayExit: [node],
      holdMs: timeScale * random.between(200, 2_000),
      inject: async () => {
        oldIds = await health.idsAt(address);
        await bed.kill(node);
        await removeDirectory(join(member.directory, directory));
      },
      heal: async () => {
        await bed.start(node);
        if (directory === "records") await health.untilReplaced(address, oldIds);
      },
    };
  },
};

/** A DataNode, and perhaps a SuperNode on its machine, boot with a clock that is weeks or years off. */
export const wrongClock: FaultKind = {
  name: "clock",
  category: "lasting",
  weight: 2,
  isExclusive: true,
  plan: (tools, targets) => {
    const { random, bed, admin, health } = tools;
    const node = pickHealthy(tools, targets);
    if (node === undefined) return undefined;
    const parties: readonly Party[] = [node, ...random.shuffled(bed.superNodes).slice(0, random.below(2))];
    const offset = `${random.chance(0.5) ? "-" : "+"}${random.chance(0.5) ? 40 : 730}d`;
    const killAll = () => Promise.all(parties.map((party) => bed.kill(party)));
    return {
      name: "clock",
      what: `clock of ${parties.map(partyName).join(" and ")} off by ${offset}`,
      impairs: [node],
      // With TLS, no certificate is valid by such a clock.
      mayExit: parties,
      holdMs: busyMs,
      inject: async () => {
        const environment = await fakeTimeEnvironment(offset);
        await killAll();
        for (const party of parties) bed.startMember(bed.node(party).member, environment).catch(noop);
        await health.pause(busyMs);
        await archiveOf(tools).work(admin);
      },
      heal: async () => {
        await archiveOf(tools).work(admin);
        await killAll();
        await Promise.all(parties.map((party) => bed.start(party)));
      },
    };
  },
};

function archiveOf({ archive }: FaultTools) {
  assert(archive !== undefined, "a run with accidents has an archive");
  return archive;
}
