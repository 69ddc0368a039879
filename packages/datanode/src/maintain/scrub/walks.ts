/** What a scrub reads: records, promises and chunks. */
import { Buffer } from "node:buffer";
import type { Clock, Disk } from "@quorumfs/core";
import { asBuffer } from "@quorumfs/platform";
import { classifyPromise, classifyRow } from "../../damage/classify.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import { rangeAfterKey, rawKey, wholeRange } from "../../store/records/record-key.js";
import { openRecord } from "../../store/records/record.js";
import { beginStep, readStep } from "../../store/scan-steps.js";

// About a millisecond of work. A record with large content ends its step early.
const stepRowsMax = 128;
const stepRowBytesMax = 256 * 1024;
// While reads wait for the disk, a step is shorter, since the content of each row may have to be fetched too.
const coldStepRowsMax = 16;

// A full-size chunk ends its step; small chunks share one.
const stepChunkBytesMax = 1024 * 1024;
const stepChunksMax = 32;

// The sample size for estimating the total: accurate enough for a rate and a progress bar.
const sampledRows = 64;

/** What was checked in one step of a walk. */
export interface WalkStep {
  readonly records: number;
  readonly chunks: number;
  readonly bytes: number;
  /** Where the next step begins; undefined at the end. */
  readonly after: Uint8Array | undefined;
}

/** Scans all stored items of one kind in key order. */
export interface ScrubWalk {
  /** A cheap estimate of the bytes to check. */
  bytes(): number;
  /** Fetches what `bytes` reads. */
  prefetchSample?(): Promise<void>;
  /**
   * Checks the next few items, few enough not to affect clients. Reports any damage and continues.
   *
   * @param after the last key that was checked; empty at the beginning
   */
  step(after: Uint8Array, signal: AbortSignal): Promise<WalkStep>;
}

export interface RowWalkOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly onDamage: (key: Buffer) => void;
}

/** Verifies the headers and contents of all records on disk, bypassing the cache. */
export function recordWalk(options: RowWalkOptions): ScrubWalk {
  const contents = options.disk.table("contents");
  return rowWalk(options, "records", (key, row) => {
    const found = classifyRow(rawKey(key), row, { contents });
    const inTable =
      found.kind === "intact" && found.record.contentInTable && "bytes" in found.content
        ? found.content.bytes.length
        : 0;
    return { isIntact: found.kind === "intact", bytes: key.length + row.length + inTable };
  });
}

/** Verifies the few promises that are higher than their records and therefore have rows of their own. */
export function promiseWalk(options: RowWalkOptions): ScrubWalk {
  return rowWalk(options, "promises", (key, row) => ({
    isIntact: classifyPromise(rawKey(key), row).kind === "intact",
    bytes: key.length + row.length,
  }));
}

function rowWalk(
  { disk, clock, onDamage }: RowWalkOptions,
  name: "records" | "promises",
  check: (key: Buffer, row: Buffer) => { readonly isIntact: boolean; readonly bytes: number },
): ScrubWalk {
  const table = disk.table(name);
  return {
    /** Estimated from the number of rows and a sample at both ends of the table. */
    bytes() {
      const count = table.count();
      if (count === 0) return 0;
      let sampleCount = 0;
      let bytes = 0;
      for (const reverse of [false, true]) {
        const sampleEnd = sampleCount + sampledRows;
        for (const { key, value } of table.range({ ...wholeRange, reverse })) {
          bytes += key.length + value.length + (name === "records" ? contentBytesOf(asBuffer(key), value) : 0);
          sampleCount += 1;
          if (sampleCount === sampleEnd) break;
        }
      }
      return Math.round((bytes / Math.max(1, sampleCount)) * count);
    },

    async prefetchSample() {
      for (const reverse of [false, true]) {
        const range = { ...wholeRange, reverse };
        // Only a read can show that the table is cold.
        let rows = 0;
        for (const _ of table.range(range)) if (table.prefetcher || (rows += 1) === sampledRows) break;
        await table.prefetcher?.range(range, sampledRows);
      }
    },

    async step(after) {
      const suspects: Buffer[] = [];
      let rows = 0;
      let bytes = 0;
      let lastKey: Buffer | undefined;
      const range = after.length === 0 ? wholeRange : rangeAfterKey(wholeRange, asBuffer(after));
      const rowsMax = table.prefetcher ? coldStepRowsMax : stepRowsMax;
      if (table.prefetcher) {
        await table.prefetcher.range(range, rowsMax);
        const keys = name === "records" ? readStep(table, range, { clock, rowsMax }, keyOfContent).items : [];
        await disk.table("contents").prefetcher?.keys(keys);
      }
      const isOver = beginStep({ clock, rowsMax });
      for (const { key, value } of table.range(range)) {
        const result = check(asBuffer(key), asBuffer(value));
        rows += 1;
        bytes += result.bytes;
        if (!result.isIntact) suspects.push(Buffer.from(key));
        if (isOver() || bytes >= stepRowBytesMax) {
          lastKey = Buffer.from(key);
          break;
        }
      }
      // Check suspects again, because a record may have been rewritten between the reads of its two tables.
      if (suspects.length > 0) await new Promise<void>((resolve) => clock.endOfTurn(resolve));
      for (const key of suspects) {
        const row = table.get(key);
        if (row && !check(key, asBuffer(row)).isIntact) onDamage(key);
      }
      return { records: name === "records" ? rows : 0, chunks: 0, bytes, after: lastKey };
    },
  };
}

/** The size of inline content that has a row of its own, without reading that. */
function contentBytesOf(key: Buffer, row: Uint8Array): number {
  const record = openRecord(rawKey(key), asBuffer(row));
  return record?.contentInTable && !record.hasManifest ? record.size : 0;
}

function keyOfContent(key: Buffer, row: Buffer): Buffer | undefined {
  return openRecord(rawKey(key), row)?.contentInTable ? Buffer.from(key) : undefined;
}

/** Verifies each chunk's row and its whole file. The store itself reports any damage. */
export function chunkWalk(chunkStore: Pick<ChunkStore, "entries" | "verify" | "usage">): ScrubWalk {
  return {
    bytes: () => chunkStore.usage().bytes,

    /** Verifies at least one chunk, of up to 4 MiB, reading it a fragment at a time. */
    async step(after, signal) {
      let chunks = 0;
      let bytes = 0;
      for await (const { key, content, position } of chunkStore.entries(after.length === 0 ? undefined : after)) {
        await chunkStore.verify(key);
        chunks += 1;
        bytes += content?.size ?? 0;
        if (bytes >= stepChunkBytesMax || chunks === stepChunksMax || signal.aborted) {
          return { records: 0, chunks, bytes, after: position };
        }
      }
      return { records: 0, chunks, bytes, after: undefined };
    },
  };
}
