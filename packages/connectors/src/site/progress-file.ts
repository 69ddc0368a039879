import type { QuorumFs } from "@quorumfs/client";
import { Semaphore } from "@quorumfs/core";
import type { TargetOptions } from "../import/target-bucket.js";
import { unlessMissing } from "../unless-missing.js";
import { ensureBucket } from "./site-bucket.js";

const bucket = ".site-progress";

/** A replicator's state, as JSON. It lies on the DataNodes that have the copy, and so goes back only together with that. */
export class ProgressFile<State> {
  readonly #cluster: QuorumFs;
  readonly #name: string;
  readonly #call: TargetOptions["call"];
  readonly #writes = new Semaphore({ unitsMax: 1 });
  #version: number | undefined;

  constructor(cluster: QuorumFs, path: string, call: TargetOptions["call"]) {
    this.#cluster = cluster;
    this.#name = `${bucket}/${path}`;
    this.#call = call;
  }

  async read(): Promise<State | undefined> {
    const found = await unlessMissing(this.#cluster.get(this.#name, this.#call));
    this.#version = found?.file.version;
    return found && (JSON.parse(Buffer.from(found.content).toString()) as State);
  }

  /** @throws QuorumError `precondition_failed` if another replicator has written since this one has read */
  write(state: State): Promise<void> {
    const text = JSON.stringify(state);
    return this.#writes.run(async () => {
      await ensureBucket(this.#cluster, bucket, this.#call);
      const expected = this.#version === undefined ? { ifAbsent: true } : { ifVersion: this.#version };
      this.#version = (await this.#cluster.put(this.#name, text, { ...this.#call, ...expected })).file.version;
    });
  }
}
