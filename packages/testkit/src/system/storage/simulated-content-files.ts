import { Buffer } from "node:buffer";
import {
  assert,
  type ContentDraft,
  type ContentFiles,
  type ContentLinks,
  type ContentShelves,
  QuorumError,
} from "@quorumfs/core";
import type { SimulatedProcess } from "../world/simulated-process.js";
import type { Volume } from "./volume.js";

// A removed file may reappear after a crash within this time, because file systems delay their writes.
const removalSettlesMs = 5_000;
// The duration of one disk access.
const accessMs = { min: 0.01, max: 0.2 };

/**
 * The ContentFiles port of a process over a volume. Published files are durable. After a crash, a draft that was being
 * published is either complete or absent, other drafts are gone, and recent removals may be undone.
 */
export class SimulatedContentFiles implements ContentFiles {
  /** Each published file has a subdirectory of its own. */
  readonly shelves: ContentShelves = {
    names: async () => {
      await this.#simulateAccessDelay();
      const { files, generatedSubdirectories } = this.#volume;
      const names = [...files.keys()].map((place) => place.slice(0, place.indexOf("/")));
      return [...new Set([...generatedSubdirectories.keys(), ...names])].sort();
    },
    list: async (subdirectory) => {
      const { files, generatedSubdirectories } = this.#volume;
      const places =
        generatedSubdirectories.get(subdirectory)?.() ??
        [...files.keys()].filter((one) => one.startsWith(`${subdirectory}/`));
      for (const _ of places) this.#volume.onAccess?.("files");
      return places;
    },
  };
  readonly links: ContentLinks = {
    create: (name, head) => this.#draft(name, (tail) => this.#link(head, tail)),
    isShared: async (place) => {
      await this.#simulateAccessDelay();
      const file = this.#volume.files.get(place);
      return file !== undefined && this.#volume.sharersOf(file).length > 0;
    },
  };
  readonly #volume: Volume;
  readonly #process: SimulatedProcess;
  readonly #publishing = new Map<string, Buffer>();
  #draftBytes = 0;
  #failed = false;

  constructor(options: { readonly volume: Volume; readonly process: SimulatedProcess }) {
    this.#volume = options.volume;
    this.#process = options.process;
    options.process.onDeath(() => this.#crash());
  }

  create(name: string): ContentDraft {
    return this.#draft(name, (written) => written);
  }

  #link({ place, bytes }: { readonly place: string; readonly bytes: number }, tail: Buffer): Buffer {
    const { files, heads } = this.#volume;
    const source = files.get(place);
    if (!source) throw new QuorumError({ code: "precondition_failed", message: "the file cannot be linked" });
    const content = Buffer.concat([source.subarray(0, bytes), tail]);
    heads.set(content, heads.getOrInsert(source, { bytes }));
    return content;
  }

  /** @param contentOf makes the file from what was written */
  #draft(name: string, contentOf: (written: Buffer) => Buffer): ContentDraft {
    const volume = this.#volume;
    const parts: Buffer[] = [];
    let length = 0;
    let ended = false;
    const end = (): void => {
      assert(!ended, "a draft that was published or dropped is used again");
      ended = true;
      this.#draftBytes -= length;
    };
    return {
      write: async (content) => {
        assert(!ended, "a draft that was published or dropped is used again");
        await this.#simulateAccessDelay();
        const bytes = Buffer.from(content);
        if (volume.refusesFiles || bytes.byteLength > this.space().freeBytes) {
          throw new QuorumError({ code: "resource_exhausted", message: "the disk is full (ENOSPC)" });
        }
        parts.push(bytes);
        length += bytes.byteLength;
        this.#draftBytes += bytes.byteLength;
      },
      publish: async () => {
        end();
        volume.published += 1;
        const place = `${String(volume.published).padStart(6, "0")}/${name}`;
        const content = contentOf(Buffer.concat(parts));
        this.#publishing.set(place, content);
        await this.#sleep(volume.nextSyncMs());
        this.#publishing.delete(place);
        if (volume.failsNext || this.#failed) {
          volume.failsNext = false;
          this.#failed = true;
          throw new QuorumError({ code: "internal", message: "the disk refused a write (EIO)" });
        }
        volume.files.set(place, content);
        return place;
      },
      discard: async () => {
        if (!ended) end();
      },
    };
  }

  async read(place: string, offset: number, target: Uint8Array): Promise<number | undefined> {
    await this.#simulateAccessDelay();
    const bytes = this.#volume.files.get(place)?.subarray(offset, offset + target.byteLength);
    if (bytes) target.set(bytes);
    return bytes?.byteLength;
  }

  async size(place: string): Promise<number | undefined> {
    await this.#simulateAccessDelay();
    return this.#volume.files.get(place)?.byteLength;
  }

  async remove(places: readonly string[]): Promise<void> {
    await this.#simulateAccessDelay();
    const { files, removed } = this.#volume;
    const atMs = this.#process.world.nowMs;
    for (const place of places) {
      const bytes = files.get(place);
      if (!bytes) continue;
      files.delete(place);
      removed.push({ place, bytes, atMs });
      this.#volume.onDestroyed?.({ place, bytes, how: "removed" });
    }
  }

  async quarantine(place: string): Promise<void> {
    await this.#simulateAccessDelay();
    const bytes = this.#volume.files.get(place);
    this.#volume.files.delete(place);
    if (bytes) this.#volume.onDestroyed?.({ place, bytes, how: "damaged" });
  }

  async *list(): AsyncGenerator<string, void, undefined> {
    await this.#simulateAccessDelay();
    for (const subdirectory of this.#volume.generatedSubdirectories.keys())
      yield* await this.shelves.list(subdirectory);
    yield* [...this.#volume.files.keys()];
  }

  space(): { readonly freeBytes: number; readonly totalBytes: number } {
    const { freeBytes, totalBytes } = this.#volume.space();
    return { freeBytes: Math.max(0, freeBytes - this.#draftBytes), totalBytes };
  }

  async close(): Promise<void> {
    return;
  }

  #simulateAccessDelay(): Promise<void> {
    return this.#sleep(this.#volume.random.between(accessMs.min, accessMs.max));
  }

  #sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.#process.world.after(delayMs, resolve, this.#process));
  }

  #crash(): void {
    const { random, files, removed } = this.#volume;
    for (const [place, content] of this.#publishing) if (random.chance(0.5)) files.set(place, content);
    const sinceMs = this.#process.world.nowMs - removalSettlesMs;
    for (const { place, bytes, atMs } of removed.splice(0)) {
      if (atMs > sinceMs && random.chance(0.5)) files.set(place, bytes);
    }
  }
}
