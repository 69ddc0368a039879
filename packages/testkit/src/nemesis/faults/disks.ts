/** Disk faults: full disks, lost data and corruption. */
import { insertDisk, pullDisk } from "../adapters/node-files.js";
import { fillVolume, freeVolume } from "../adapters/volumes.js";
import type { DisksMachine } from "../bed/test-bed.js";
import type { FaultKind } from "./fault.js";
import { pickHealthy } from "./processes.js";

/**
 * A node notices a failed background write at its next commit, and then exits. That may be after the disk was freed.
 */
const lateExitMs = 3000;

export const diskFull: FaultKind = {
  name: "disk-full",
  category: "transient",
  weight: 3,
  plan: (tools, targets) => {
    const { random, bed, timeScale } = tools;
    const node = pickHealthy(tools, targets);
    if (node === undefined || !bed.node(node).hasVolume) return undefined;
    const { directory } = bed.node(node).member;
    // A nearly full node rejects new content. A completely full one rejects every write and may exit.
    const fillsCompletely = random.chance(0.6);
    return {
      name: "disk-full",
      what: `disk of DataNode ${node} ${fillsCompletely ? "full to the last byte" : "nearly full"}`,
      impairs: [node],
      mayExit: [node],
      lateExitMs: fillsCompletely ? lateExitMs : 0,
      holdMs: timeScale * random.between(1_000, 5_000),
      inject: () => fillVolume(directory, fillsCompletely ? 0 : 4 * 2 ** 20),
      heal: async () => {
        await freeVolume(directory);
        await bed.start(node);
      },
    };
  },
};

/** Limit per fault. The damage on one node is repaired before another node is hit. */
const bitsMax = 120;

export const bitFlip: FaultKind = {
  name: "bit-flip",
  category: "lasting",
  weight: 4,
  plan: (tools, targets) => {
    const { random, bed, disks, health, timeScale } = tools;
    const node = pickHealthy(tools, targets);
    if (node === undefined) return undefined;
    const { directory } = bed.node(node).member;
    const stopsNode = random.chance(0.6);
    let flipCount = 0;
    return {
      name: "bit-flip",
      what: `bits flipped on the ${stopsNode ? "stopped" : "running"} DataNode ${node}`,
      impairs: [node],
      // A node refuses to start with a store that is beyond repair, and is then treated as having lost its disk.
      mayExit: [node],
      holdMs: timeScale * random.between(100, 1_000),
      count: () => flipCount,
      inject: async () => {
        const bits = 1 + random.below(bitsMax);
        if (!stopsNode) {
          flipCount += await disks.flipInChunks(directory, bits, random);
          return;
        }
        await bed.stop(node);
        flipCount += await disks.flipInChunks(directory, bits, random);
        flipCount += await disks.flipInStore(directory, random);
      },
      heal: async () => {
        if (await startOrWipe(tools, node)) await health.scrubAndRepair(bed.node(node).address);
      },
    };
  },
};

export const loseDisk: FaultKind = {
  name: "lose-disk",
  category: "lasting",
  weight: 2,
  plan: (tools, targets) => {
    const { random, bed, clock, health, timeScale } = tools;
    const node = pickHealthy(tools, targets);
    if (node === undefined) return undefined;
    const { address } = bed.node(node);
    const rolledBack = random.chance(0.5);
    return {
      name: "lose-disk",
      what: rolledBack ? `DataNode ${node} rolled back to an old copy of its disk` : `disk of DataNode ${node} emptied`,
      impairs: [node],
      mayExit: [node],
      holdMs: timeScale * random.between(200, 2_000),
      inject: async () => {
        if (rolledBack) {
          await bed.stop(node);
          const copy = await bed.copyOut(node);
          await bed.start(node);
          // Long enough for the node to accept writes that the copy lacks.
          await new Promise<void>((resolve) => void clock.after(timeScale * 4_000, resolve));
          await bed.kill(node);
          await bed.copyIn(node, copy);
        } else {
          await bed.kill(node);
          await bed.wipe(node);
        }
      },
      heal: async () => {
        const oldIds = await health.idsAt(address);
        await bed.start(node);
        await health.untilReplaced(address, oldIds);
      },
    };
  },
};

/** A machine with `--disks` joins, loses one disk while running, gets a new one as the manual describes, and leaves. */
export const swapDisk: FaultKind = {
  name: "swap-disk",
  category: "lasting",
  weight: 1,
  plan: (tools, targets) => {
    const { random, bed, admin, health, timeScale } = tools;
    // The disk counts toward the limit on impaired nodes, so reserve a healthy node and keep other faults away from it.
    const reservedNode = pickHealthy(tools, targets);
    if (reservedNode === undefined) return undefined;
    let machine: DisksMachine | undefined;
    return {
      name: "swap-disk",
      what: "a machine with two disks joins, one of them dies and is swapped, and the machine leaves",
      impairs: [reservedNode],
      mayExit: [],
      holdMs: timeScale * random.between(200, 5_000),
      inject: async () => {
        machine = await bed.addDisksMachine();
        await bed.startMember(machine.member);
        for (const { address } of machine.disks) await health.idWhenUp(address);
        // An empty list of changes rebalances, which gives the new disks their shares.
        await health.changeLayout([]);
        await pullDisk(machine.disks[0].path);
      },
      heal: async () => {
        if (!machine) return;
        const [{ path, address }] = machine.disks;
        const oldIds = await health.idsAt(address);
        await health.until("the DataNode on the pulled disk is down", async () =>
          (await health.nodes()).every(({ id, state }) => !oldIds.includes(id) || state === "down"),
        );
        await insertDisk(path, bed.access.tls && (await admin.security.createJoinToken()).token);
        await health.untilReplaced(address, oldIds);
        const ids = await Promise.all(machine.disks.map((disk) => health.idWhenUp(disk.address)));
        await health.changeLayout(ids.map((node) => ({ node, role: "leaving" })));
        await bed.dropDisksMachine(machine);
      },
    };
  },
};

/** @returns false if the store was rejected as corrupt and the node was restarted with an empty disk */
async function startOrWipe({ bed, health }: Parameters<FaultKind["plan"]>[0], node: number): Promise<boolean> {
  try {
    await bed.start(node);
    return true;
  } catch {
    const { address } = bed.node(node);
    const oldIds = await health.idsAt(address);
    await bed.kill(node);
    await bed.wipe(node);
    await bed.start(node);
    await health.untilReplaced(address, oldIds);
    return false;
  }
}
