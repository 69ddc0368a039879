/** What a mount knows about the versions of a file that it has stored itself, so that one save leaves one version. */
import type { FileInfo } from "@quorumfs/client";
import type { Inode, InodeContext } from "./inode.js";
import { splitPath } from "./paths.js";
import { type Heritage, tagsFrom } from "./predecessors.js";
import type { Call } from "./remote.js";

/** How a file was created through this mount. Its first version gets the heritage, and passes that on. */
export interface Creation extends Heritage {
  readonly pid: number;
  readonly isExclusive: boolean;
}

// Programs set a file's time, mode and name right after they have closed it. For this long, that is part of the save.
const saveMs = 60_000;

export class OwnVersions {
  readonly #context: InodeContext;
  readonly #inode: Inode;
  /** Set until the file has more history than its first save. */
  creation: Creation | undefined;
  /** The empty version that claimed the name of a new file, until the first save replaces it. */
  #claim: FileInfo | undefined;
  /** The version that this inode has stored last. */
  #saved: { readonly versionId: string | undefined; readonly atMs: number } | undefined;
  /** The last version of a new file that has no tags, and that only this mount has changed. */
  #untaggedVersion: number | undefined;

  constructor(context: InodeContext, inode: Inode) {
    this.#context = context;
    this.#inode = inode;
  }

  /** Records that this mount has just stored the inode's first version. */
  created(file: FileInfo, creation: Creation): void {
    this.#inode.file = file;
    this.creation = creation;
    if (this.#inode.kind === "file") this.#claim = file;
    this.noteChange(undefined, file);
    this.noteSaved(file);
  }

  /** Each path counts its own versions. */
  renamed(copy: FileInfo): void {
    this.creation = undefined;
    this.#claim = undefined;
    this.#untaggedVersion = undefined;
    this.noteSaved(copy);
  }

  /**
   * Whether `file` was written only to be renamed: it is the only version of a file that this mount has just created,
   * either as `mkstemp` does and by the thread that renames it, or under a name such as `report.tmp` for `report`.
   */
  isTemporary(file: FileInfo, { pid, to }: { readonly pid: number; readonly to: string }): boolean {
    if (!this.creation || !this.isJustSaved(file)) return false;
    const isOwn = this.creation.isExclusive && pid !== 0 && pid === this.creation.pid;
    return (
      isOwn ||
      splitPath(this.#inode.path)
        .name.replace(/^\./, "")
        .startsWith(`${splitPath(to).name}.`)
    );
  }

  /** Whether `file` is known to have no tags, not even hidden ones. */
  isUntagged(file: FileInfo): boolean {
    return file.version === this.#untaggedVersion;
  }

  noteChange(base: FileInfo | undefined, file: FileInfo): void {
    const wasUntagged = base ? this.isUntagged(base) : this.creation !== undefined && !this.creation.tagsOf;
    this.#untaggedVersion = wasUntagged && Object.keys(tagsFrom(file)).length === 0 ? file.version : undefined;
  }

  isJustSaved({ versionId }: FileInfo): boolean {
    const saved = this.#saved;
    return saved !== undefined && saved.versionId === versionId && this.#context.clock.nowMs() < saved.atMs + saveMs;
  }

  noteSaved({ versionId }: FileInfo): void {
    this.#saved = { versionId, atMs: this.#context.clock.nowMs() };
  }

  /** Call while nobody is writing. A file that has stayed empty was meant to be, and keeps that version. */
  expireClaim(): void {
    if (this.#claim && !this.isJustSaved(this.#claim)) this.#claim = undefined;
  }

  /** Purges the empty version of a new file, if that is what `stored` has replaced. */
  async dropClaim({ base, stored }: { base: FileInfo | undefined; stored: FileInfo }, call: Call): Promise<void> {
    const claim = this.#claim;
    this.#claim = undefined;
    if (!base) return;
    const isClaim = claim !== undefined && claim.versionId === base.versionId;
    const isPurged = isClaim && (await this.#context.remote.purge(base, { ifVersion: stored.version }, call));
    if (!isPurged) this.creation = undefined;
  }
}
