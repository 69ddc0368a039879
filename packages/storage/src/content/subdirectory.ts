import { assert, noop } from "@quorumfs/core";
import type { DiskTrust } from "./disk-trust.js";
import type { OpenDirectory } from "./file-system.js";

export interface SubdirectoryOptions {
  readonly number: number;
  readonly path: string;
  /** The files that it has already. */
  readonly names: readonly string[];
  readonly trust: DiskTrust;
  /** Creates the directory durably, unless it exists, and opens it. */
  readonly open: () => Promise<OpenDirectory>;
}

/** A directory that files are being written to. One fsync serves all files that were created before it began. */
export class Subdirectory {
  readonly number: number;
  readonly path: string;
  /** Every name that it has had. */
  readonly names: Set<string>;
  /** The paths of the files that are neither published nor discarded yet. */
  readonly drafts = new Set<string>();
  readonly #options: SubdirectoryOptions;
  /** Stays open: the kernel reports a failed write-back only to handles that were open when it failed. */
  #handle: OpenDirectory | undefined;
  #opening: Promise<void> | undefined;
  #syncing: Promise<void> | undefined;
  #entries = 0;
  #durableEntries = 0;

  constructor(options: SubdirectoryOptions) {
    this.#options = options;
    this.number = options.number;
    this.path = options.path;
    this.names = new Set(options.names);
  }

  /** Resolves when the directory is durable. After a failure, the next call tries again. */
  open(): Promise<void> {
    return (this.#opening ??= this.#options.open().then(
      (handle) => void (this.#handle = handle),
      (error: unknown) => {
        this.#opening = undefined;
        throw error;
      },
    ));
  }

  /** Call it once a file has been created. @returns the number of its entry, for {@link syncUpTo} */
  countEntry(): number {
    return (this.#entries += 1);
  }

  /** @throws QuorumError `internal` */
  async syncUpTo(entry: number): Promise<void> {
    while (this.#durableEntries < entry) await (this.#syncing ??= this.#sync());
  }

  /** Call it only when no drafts remain. */
  async close(): Promise<void> {
    const handle = this.#handle;
    this.#handle = undefined;
    await handle?.close().catch(noop);
  }

  /** A failure is permanent, so it stays in `#syncing`. */
  async #sync(): Promise<void> {
    const [handle, entries] = [this.#handle, this.#entries];
    assert(handle !== undefined, "a subdirectory with a new entry is open");
    await this.#options.trust.sync(() => handle.sync());
    this.#durableEntries = entries;
    this.#syncing = undefined;
  }
}
