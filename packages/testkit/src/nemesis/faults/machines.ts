/** Faults of a whole machine: its power, its disk, a boot without its volume, and a clone of it. */
import { noop, QuorumError } from "@quorumfs/core";
import type { ProcessMember } from "@quorumfs/local-cluster";
import { isEmptyDirectory } from "../adapters/node-files.js";
import { controlVolume, renewImage } from "../adapters/volumes.js";
import { toleratedMs } from "../audit/false-claims.js";
import type { FaultKind, FaultTools } from "./fault.js";
import { namesOf, pickHealthy } from "./processes.js";

/** Long enough for a false claim to count, after the first requests have timed out. Short runs do not shorten it. */
const outageMs = toleratedMs + 15_000;
/** Twice the time after which a silent node counts as down. */
const originalPausedMs = 5_000;
/** By then, a server that does not wait for its volume has written something. */
const bootMs = 3_000;

/** The file system stops without writing what it has cached, so only what was synced survives. */
export const powerLoss: FaultKind = {
  name: "power-loss",
  category: "transient",
  weight: 4,
  plan: ({ bed, random, timeScale }, targets) => {
    const victims = random.shuffled(targets.healthy).slice(0, targets.impairedMax);
    if (victims.length === 0) return undefined;
    const forEachVictim = async (step: (node: number) => Promise<void>) => void (await Promise.all(victims.map(step)));
    return {
      ...{ name: "power-loss", what: `power loss of ${namesOf(victims)}`, impairs: victims, mayExit: victims },
      holdMs: timeScale * random.between(100, 4_000),
      count: () => victims.length,
      inject: () =>
        forEachVictim(async (node) => {
          const { directory } = bed.node(node).member;
          await controlVolume(directory, "cut power");
          await bed.kill(node);
          await bed.detachVolume(node);
          await renewImage(directory);
        }),
      heal: () =>
        forEachVictim(async (node) => {
          await bed.attachVolume(node);
          await bed.start(node);
        }),
    };
  },
};

/** Every write to the disk waits, while the processes go on answering. */
export const freeze: FaultKind = {
  name: "freeze",
  category: "transient",
  weight: 1,
  plan: (tools, targets) => {
    const node = pickHealthy(tools, targets);
    if (node === undefined) return undefined;
    const { directory } = tools.bed.node(node).member;
    return {
      ...{ name: "freeze", what: `disk of DataNode ${node} frozen`, impairs: [node], mayExit: [], holdMs: outageMs },
      inject: () => controlVolume(directory, "freeze"),
      heal: () => controlVolume(directory, "thaw"),
    };
  },
};

/** A machine boots on its empty mount point. It must leave that empty, and start by itself when its volume comes. */
export const noVolume: FaultKind = {
  name: "no-volume",
  category: "lasting",
  weight: 1,
  isExclusive: true,
  plan: (tools, targets) => {
    const { bed, random, timeScale } = tools;
    const node = pickHealthy(tools, targets);
    if (node === undefined) return undefined;
    const { directory } = bed.node(node).member;
    let starting: Promise<void> | undefined;
    return {
      ...{ name: "no-volume", what: `DataNode ${node} boots without its volume`, impairs: [node], mayExit: [node] },
      holdMs: bootMs + timeScale * random.between(2_000, 8_000),
      inject: async () => {
        await bed.stop(node);
        await bed.detachVolume(node);
        starting = bed.start(node);
        starting.catch(noop);
      },
      heal: async () => {
        const isUsed = !(await isEmptyDirectory(directory));
        await bed.attachVolume(node);
        await (starting ?? bed.start(node));
        if (isUsed) throw new QuorumError({ code: "internal", message: `DataNode ${node} used its bare mount point` });
      },
    };
  },
};

/** A copy of a running machine boots at another address, and then the original stalls. */
export const clone: FaultKind = {
  name: "clone",
  category: "lasting",
  weight: 2,
  isExclusive: true,
  plan: (tools, targets) => {
    const { bed, health } = tools;
    // RECOVERY.md warns of cloning that machine.
    const healthy = targets.healthy.filter((one) => !bed.hasOnlySuperNode(one));
    const node = pickHealthy(tools, { ...targets, healthy });
    if (node === undefined) return undefined;
    const members = async () => (await health.nodes()).map(({ id, address }) => `${id} at ${address}`).join(", ");
    let copy: ProcessMember | undefined;
    let before = "";
    return {
      name: "clone",
      what: `a clone of DataNode ${node} boots, and the original is paused`,
      impairs: [node],
      mayExit: [],
      holdMs: originalPausedMs,
      inject: async () => {
        await health.until("the SuperNode lists its members", async () => (before = await members()) !== "");
        const started = (copy = await bed.startClone(node));
        await health.until("the clone has asked to join", () => bed.hasAskedToJoin(started));
        bed.signal(node, "SIGSTOP");
      },
      heal: async () => {
        bed.signal(node, "SIGCONT");
        try {
          await health.until("the original is up", async () => (await members()) !== before || isUp(tools, node));
          const after = await members();
          if (after === before) return;
          throw new QuorumError({ code: "internal", message: `the members were ${before}, and are now ${after}` });
        } finally {
          if (copy) await bed.dropClone(copy);
        }
      },
    };
  },
};

function isUp({ bed, health }: FaultTools, node: number): Promise<boolean> {
  return health.allUp([bed.node(node).address]);
}
