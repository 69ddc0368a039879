import { Buffer } from "node:buffer";
import { type Log, QuorumError, schemeName } from "@quorumfs/core";
import type { ChunkKey } from "./chunk-key.js";

/** Limit on remembered damaged chunks. Damage beyond it is simply detected again. */
const damagedMax = 65_536;

/** Chunks known to be damaged. They do not count as stored until they are repaired. */
export class ChunkDamage {
  readonly #log: Log;
  readonly #damagedKeys = new Set<string>();
  #listener: (chunk: ChunkKey) => void = () => undefined;

  constructor(log: Log) {
    this.#log = log;
  }

  /** At most one listener. The same chunk may be reported more than once. */
  onDamage(listener: (chunk: ChunkKey) => void): void {
    this.#listener = listener;
  }

  has(keyBytes: Buffer): boolean {
    return this.#damagedKeys.size > 0 && this.#damagedKeys.has(mapKeyOf(keyBytes));
  }

  /** Records and reports a damaged chunk. @returns the error for the reader */
  report(key: ChunkKey, keyBytes: Buffer): QuorumError {
    if (!this.has(keyBytes)) {
      if (this.#damagedKeys.size < damagedMax) this.#damagedKeys.add(mapKeyOf(keyBytes));
      this.#log.error("chunk.damaged", { ...logFieldsOf(key) });
    }
    this.#listener(key);
    return new QuorumError({
      code: "corrupt",
      message: "the chunk is damaged on this DataNode; read it from another replica",
    });
  }

  /** Call when the chunk was repaired, or turned out to be intact. */
  forget(keyBytes: Buffer): void {
    this.#damagedKeys.delete(mapKeyOf(keyBytes));
  }
}

/** The fields that identify a chunk in logs. */
export function logFieldsOf({ owner, upload, index, shard }: ChunkKey) {
  const fields = { bucket: owner.bucket, path: owner.path, upload: Buffer.from(upload).toString("hex"), index };
  return shard ? { ...fields, shard: `${shard.number} of ${schemeName(shard)}` } : fields;
}

function mapKeyOf(keyBytes: Buffer): string {
  return keyBytes.toString("latin1");
}
