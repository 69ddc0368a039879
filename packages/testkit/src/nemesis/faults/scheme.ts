/** Changes of the erasure coding scheme of large files. */
import { parseScheme, widthOf } from "@quorumfs/core";
import type { FaultKind } from "./fault.js";
import { fewestNodes } from "./membership.js";

/** Each scheme survives the loss of one DataNode, and lasting faults never destroy more than one at a time. */
const schemes = ["2x", "2+1", "2+2", "4+2"];

/**
 * Changes the scheme twice, so that the second conversion starts before the first has finished. The fault counts as
 * `transient` and waits for neither conversion, so that they overlap with lost disks and layout changes.
 */
export const scheme: FaultKind = {
  name: "scheme",
  category: "transient",
  weight: 2,
  plan: (tools) => {
    const { admin, bucket, random, health, timeScale, initialNodes } = tools;
    // A scheme needs one DataNode per shard, even after all drains.
    const nodes = Math.min(initialNodes, fewestNodes(tools));
    const [first, second] = random.shuffled(schemes.filter((name) => widthOf(parseScheme(name)) <= nodes));
    // "default" returns the bucket to N copies.
    const interimScheme = random.chance(0.4) ? "default" : first;
    if (interimScheme === undefined || second === undefined) return undefined;
    const setScheme = (to: string) =>
      health.until(`the scheme is ${to}`, async () => {
        await admin.buckets.setStore(bucket, { scheme: to, afterMs: 0 });
        return true;
      });
    return {
      name: "scheme",
      what: `large files are converted to ${interimScheme}, and then to ${second}`,
      impairs: [],
      mayExit: [],
      holdMs: timeScale * random.between(100, 5_000),
      inject: () => setScheme(interimScheme),
      heal: () => setScheme(second),
    };
  },
};
