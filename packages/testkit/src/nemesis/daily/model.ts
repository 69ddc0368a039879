/** What the cluster must hold after the operations so far. They run one at a time, so each has one right answer. */
import { inlineBytesMax } from "@quorumfs/core";

/** What one write has stored. A snapshot and a restored file refer to the same object. */
export interface Content {
  readonly bytes: Buffer;
  readonly etag: string | undefined;
  readonly isEncrypted: boolean;
}

export interface Version {
  /** `null` unless it was written with versioning on. */
  readonly id: string;
  /** Undefined for a delete marker. */
  readonly content: Content | undefined;
  /** A newer version has been purged from above it. */
  readonly isCurrentAgain?: boolean;
}

export interface Upload {
  readonly id: string;
  readonly key: string;
  readonly isEncrypted: boolean;
  /** Part 1 comes first. */
  readonly parts: Content[];
  /** Also those that were sent again, which keep their space until the upload ends. */
  readonly sentParts: Content[];
}

export class Bucket {
  readonly name: string;
  versioning: "Enabled" | "Suspended" | undefined;
  encryptsByDefault = false;
  isReplicated = false;
  /** The versions of each key, newest first. No list is empty. */
  readonly histories = new Map<string, readonly Version[]>();
  readonly snapshots = new Map<string, ReadonlyMap<string, Content>>();
  readonly uploads = new Set<Upload>();
  /** All that has been in a version since the last switch of sites. */
  #sinceSwitch: Content[] = [];
  /** By the files of a snapshot that has travelled: what the copy may have had when it arrived. */
  readonly #atArrival = new WeakMap<object, readonly Content[]>();

  constructor(name: string) {
    this.name = name;
  }

  /** As the other site holds it: without uploads, and a version or snapshot may have arrived with content of its own. */
  copy(): Bucket {
    const { name, versioning, encryptsByDefault, isReplicated } = this;
    const copy = Object.assign(new Bucket(name), { versioning, encryptsByDefault, isReplicated });
    for (const [key, history] of this.histories)
      copy.histories.set(
        key,
        history.map(({ id, content }) => ({ id, content: content && { ...content } })),
      );
    for (const [snapshot, files] of this.snapshots) {
      const arrived = new Map([...files].map(([key, content]) => [key, { ...content }]));
      copy.snapshots.set(snapshot, arrived);
      copy.#atArrival.set(arrived, this.#atArrival.get(files) ?? this.#sinceSwitch.map((one) => ({ ...one })));
    }
    copy.#sinceSwitch = [...copy.inVersions()];
    return copy;
  }

  current(key: string): Content | undefined {
    return this.history(key)[0]?.content;
  }

  history(key: string): readonly Version[] {
    return this.histories.get(key) ?? [];
  }

  /** In the order of a listing. */
  versions(): readonly (Version & { readonly key: string; readonly isLatest: boolean })[] {
    const keys = [...this.histories.keys()].sort();
    return keys.flatMap((key) => this.history(key).map((version, age) => ({ ...version, key, isLatest: age === 0 })));
  }

  /** The current files, in the order of a listing. */
  files(): ReadonlyMap<string, Content> {
    return new Map(
      this.versions().flatMap(({ key, content, isLatest }) => (isLatest && content ? [[key, content]] : [])),
    );
  }

  /** Records a write, or without content a delete. @param versionId the id that the cluster has chosen */
  write(key: string, content: Content | undefined, versionId: string | undefined): void {
    const id = this.versioning === "Enabled" ? String(versionId) : "null";
    if (this.versioning !== "Enabled") this.purge(key, id);
    if (content && this.isReplicated) this.#sinceSwitch.push(content);
    if (content || this.versioning) this.histories.set(key, [{ id, content }, ...this.history(key)]);
  }

  purge(key: string, versionId: string): void {
    const left = this.history(key).filter(({ id }) => id !== versionId);
    if (left[0] && left[0] !== this.history(key)[0]) left[0] = { ...left[0], isCurrentAgain: true };
    if (left.length > 0) this.histories.set(key, left);
    else this.histories.delete(key);
  }

  inVersions(): readonly Content[] {
    return this.versions().flatMap(({ content }) => content ?? []);
  }

  /** Of its versions and snapshots, with repetitions. */
  contents(): readonly Content[] {
    return [...this.inVersions(), ...[...this.snapshots.values()].flatMap((files) => [...files.values()])];
  }

  openParts(): readonly Content[] {
    return [...this.uploads].flatMap(({ parts }) => parts);
  }

  sentParts(): readonly Content[] {
    return [...this.uploads].flatMap(({ sentParts }) => sentParts);
  }

  /** A snapshot from another site also keeps the files that overtook it, and which those are is a matter of timing. */
  mayAlsoHold(): readonly Content[] {
    return [...this.snapshots.values()].flatMap((files) => this.#atArrival.get(files) ?? []);
  }

  heldBytes(): number {
    return storedBytes(this.contents()) + bytesOf(this.sentParts());
  }
}

export function bytesOf(contents: Iterable<Content>): number {
  return [...contents].reduce((sum, { bytes }) => sum + bytes.length, 0);
}

/** Chunks count once, however often they were restored. Inline content may be part of each record. */
export function storedBytes(contents: readonly Content[]): number {
  return bytesOf(new Set(contents.filter(hasChunks))) + bytesOf(contents.filter((one) => !hasChunks(one)));
}

export function hasChunks({ bytes }: Content): boolean {
  return bytes.length > inlineBytesMax;
}
