import { Buffer } from "node:buffer";
import type { Disk, Table } from "@quorumfs/core";
import { asBuffer } from "../../store/records/as-buffer.js";
import type { DamagedFile } from "../../store/records/file-table.js";
import { openPromise } from "../../store/records/promise-row.js";
import { rangeAfterKey, keySeed, wholeRange } from "../../store/records/record-key.js";
import { fileOfKey } from "./damaged-file-key.js";
import type { ScrubWalk, WalkStep } from "./scrub-walk.js";

const stepRowsMax = 512;

// A typical path plus the ballot.
const typicalRowBytes = 64;

export interface PromiseWalkOptions {
  readonly disk: Disk;
  readonly onDamage: (file: DamagedFile) => void;
}

/** Verifies the few promises that are higher than their records and therefore have rows of their own. */
export class PromiseWalk implements ScrubWalk {
  readonly #options: PromiseWalkOptions;
  readonly #promises: Table;

  constructor(options: PromiseWalkOptions) {
    this.#options = options;
    this.#promises = options.disk.table("promises");
  }

  bytes(): number {
    return this.#promises.count() * typicalRowBytes;
  }

  async step(after: Uint8Array): Promise<WalkStep> {
    let rows = 0;
    let bytes = 0;
    let lastKey: Buffer | undefined;
    const range = after.length === 0 ? wholeRange : rangeAfterKey(wholeRange, asBuffer(after));
    for (const { key, value } of this.#promises.range(range)) {
      rows += 1;
      bytes += key.length + value.length;
      const file = isIntact(asBuffer(key), asBuffer(value)) ? undefined : fileOfKey(asBuffer(key));
      if (file) this.#options.onDamage(file);
      if (rows === stepRowsMax) {
        lastKey = Buffer.from(key);
        break;
      }
    }
    return { records: 0, chunks: 0, bytes, after: lastKey };
  }
}

function isIntact(key: Buffer, row: Buffer): boolean {
  return openPromise({ bytes: key, seed: keySeed(key) }, row) !== undefined;
}
