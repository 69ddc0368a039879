import { Semaphore } from "@quorumfs/core";
import type { FileSystem } from "./file-system.js";
import { isMissing } from "./system-error.js";

/** About 60 chunks: enough to diagnose how a disk damages files, and negligible on any volume. */
export const quarantineBytesMax = 256 * 1024 * 1024;

// Numbered, so that their order survives a restart: `000000000017-000003-<hash>`.
const entryPattern = /^(\d{12})-/;

interface Entry {
  readonly name: string;
  readonly bytes: number;
}

/** Keeps damaged files for inspection until newer ones need the space. */
export class Quarantine {
  readonly #directory: string;
  readonly #fileSystem: FileSystem;
  readonly #bytesMax: number;
  /** The quarantined files, oldest first. */
  #entries: Entry[] | undefined;
  #nextNumber = 1;
  /** Serializes moves. */
  readonly #turns = new Semaphore({ unitsMax: 1 });

  constructor(options: { readonly directory: string; readonly fileSystem: FileSystem; readonly bytesMax: number }) {
    this.#directory = options.directory;
    this.#fileSystem = options.fileSystem;
    this.#bytesMax = options.bytesMax;
  }

  /** Moves a file into quarantine. Does nothing if the file does not exist. */
  take(path: string, label: string): Promise<void> {
    return this.#turns.run(() => this.#take(path, label));
  }

  async #take(path: string, label: string): Promise<void> {
    this.#entries ??= await this.#load();
    const name = `${String(this.#nextNumber).padStart(12, "0")}-${label}`;
    try {
      const bytes = await this.#fileSystem.size(path);
      await this.#fileSystem.rename(path, `${this.#directory}/${name}`);
      this.#nextNumber += 1;
      this.#entries.push({ name, bytes });
    } catch (error) {
      if (isMissing(error)) return;
      throw error;
    }
    await this.#trim(this.#entries);
  }

  /** Always keeps the newest file, however large. */
  async #trim(entries: Entry[]): Promise<void> {
    let bytes = entries.reduce((sum, entry) => sum + entry.bytes, 0);
    while (bytes > this.#bytesMax && entries.length > 1) {
      const oldest = entries.shift();
      bytes -= oldest?.bytes ?? 0;
      await this.#fileSystem.unlink(`${this.#directory}/${oldest?.name}`).catch(() => undefined);
    }
  }

  async #load(): Promise<Entry[]> {
    const names = [...(await this.#fileSystem.list(this.#directory))].filter((name) => entryPattern.test(name)).sort();
    const entries: Entry[] = [];
    for (const name of names) {
      entries.push({ name, bytes: await this.#fileSystem.size(`${this.#directory}/${name}`) });
      this.#nextNumber = Number(entryPattern.exec(name)?.[1] ?? 0) + 1;
    }
    return entries;
  }
}
