import type { QuorumFs } from "@quorumfs/client";
import { ignore, parseFileName, Semaphore } from "@quorumfs/core";
import { unlessMissing } from "./unless-missing.js";

export interface Destination {
  readonly cluster: QuorumFs;
  readonly call: { readonly timeoutMs: number; readonly signal: AbortSignal };
}

/** State that lies in an internal bucket beside the copies, and so goes back only together with them. */
export class StoredJson<State> {
  readonly #destination: Destination;
  readonly #name: string;
  readonly #writes = new Semaphore({ unitsMax: 1 });
  #version: number | undefined;

  constructor(destination: Destination, name: string) {
    this.#destination = destination;
    this.#name = name;
  }

  async read(): Promise<State | undefined> {
    const found = await unlessMissing(this.#destination.cluster.get(this.#name, this.#destination.call));
    this.#version = found?.file.version;
    return found && (JSON.parse(Buffer.from(found.content).toString()) as State);
  }

  /** @throws QuorumError `precondition_failed` if another process has written since this one has read */
  write(state: State): Promise<void> {
    const { cluster, call } = this.#destination;
    const text = JSON.stringify(state);
    return this.#writes.run(async () => {
      if (this.#version === undefined) await ensureBucket(this.#destination, parseFileName(this.#name).bucket);
      const expected = this.#version === undefined ? { ifAbsent: true } : { ifVersion: this.#version };
      this.#version = (await cluster.put(this.#name, text, { ...call, ...expected })).file.version;
    });
  }
}

export async function ensureBucket({ cluster, call }: Destination, name: string): Promise<void> {
  if (await unlessMissing(cluster.buckets.info(name, call))) return;
  // Another process may have just created it.
  await cluster.buckets.create(name, call).catch(ignore("precondition_failed"));
}
