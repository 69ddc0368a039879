/**
 * Checks at the first vote for a new chunk that the disks have had W copies of it, or all its shards, spread so that
 * they survive as many lost nodes. What a fault has destroyed since then counts, since no coordinator can know of that.
 */
import { Buffer } from "node:buffer";
import { decodeManifest } from "@quorumfs/rpc";
import type { Coverage } from "../../simulation/coverage.js";
import type { SimulatedCluster } from "../cluster/simulated-cluster.js";
import type { SystemPlan } from "../plan/system-plan.js";
import { acceptsIn } from "./ballot-watch.js";
import type { LayoutWatch } from "./layout-watch.js";

interface Run {
  readonly cluster: SimulatedCluster;
  readonly coverage: Coverage;
}

export class RedundancyWatch {
  readonly #run: Run;
  readonly #plan: SystemPlan;
  readonly #layouts: LayoutWatch;
  readonly #checked = new Set<string>();

  constructor(run: Run, plan: SystemPlan, layouts: LayoutWatch) {
    this.#run = run;
    this.#plan = plan;
    this.#layouts = layouts;
  }

  /** Takes every message on the network. @throws Error if a chunk is voted on too early */
  observe(route: string, message: unknown): void {
    for (const { bucket, path, value } of acceptsIn(route, message)) {
      if (value.content.kind !== "manifest") continue;
      for (const { upload } of decodeManifest(value.content.bytes).extents) {
        const name = Buffer.from(upload).toString("latin1");
        if (this.#checked.has(name)) continue;
        this.#checked.add(name);
        this.#check(path, name, this.#writeQuorumOf(bucket));
      }
    }
  }

  /** W changes with N, so a run that changes N is only checked for complete sets of shards. */
  #writeQuorumOf(bucket: number): number {
    const name = this.#layouts.cluster?.buckets.find(({ id }) => id === bucket)?.name;
    if (this.#plan.faults.some(({ kind }) => kind === "resize")) return 1;
    return this.#plan.buckets.find((planned) => planned.name === name)?.write ?? 1;
  }

  /** An upload of the workload has one chunk. */
  #check(path: string, upload: string, write: number): void {
    const { cluster, coverage } = this.#run;
    // After the upload id, a key has the index (4 bytes), and for a shard its k, m and number.
    const pieces = cluster.dataNodes.flatMap(({ volume }, node) =>
      [...volume.everStored].flatMap((key) => {
        const at = key.indexOf(upload);
        const [data, parity = 0, number] = Buffer.from(key.slice(at + 20), "latin1");
        return at < 0 ? [] : [{ node, data, parity, number }];
      }),
    );
    if (pieces.filter(({ data }) => data === undefined).length >= write) return coverage.count("votes on copies");
    const isComplete = pieces.some(({ data, parity }) => {
      const shards = pieces.filter((piece) => piece.data === data && piece.parity === parity);
      const count = (field: "node" | "number") => new Set(shards.map((shard) => shard[field])).size;
      return data !== undefined && count("number") === data + parity && Math.min(parity + 1, count("node")) >= write;
    });
    if (isComplete) return coverage.count("votes on shards");
    throw new Error(`${path} is voted on with W = ${write}, and has only ${JSON.stringify(pieces)}`);
  }
}
