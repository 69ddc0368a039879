/**
 * Reads the versions of files (PROTOCOL.md, "Versions"). A file's head is the register of its current version, in the
 * bucket itself. Each older version is an entry in the bucket's hidden twin.
 *
 * A head's "pending change" is the removal or amendment of one entry, decided but perhaps not yet carried out. The
 * version id 0 stands for no version.
 */
import {
  blockOf,
  type CancelSignal,
  commonPrefixOf,
  entryPath,
  entryPrefix,
  hasBlock,
  hasVersions,
  ignore,
  inlineBytesMax,
  type ListedFile,
  type ListQuery,
  mergeVersions,
  preservedId,
  QuorumError,
  type Value,
  type VersionBlock,
  versionIdOf,
  versionIdText,
  type VersionName,
  type VersionPage,
  visibleEntry,
  counterOfVersionId,
} from "@quorumfs/core";
import { type BucketView, twinOf } from "../../cluster/cluster-view.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { FileRequest, MutateResult, ReadResult } from "../../vote/coordinator/operations.js";
import { errorOfOutcome } from "../../vote/coordinator/outcome-errors.js";
import { type AliasHint, AliasHints } from "./alias-hints.js";
import { asPromise } from "./current-file.js";
import type { Lister, ListPage, ListRequest } from "../listing/lister.js";

export interface VersionQuery extends ListQuery {
  /** The listing starts with the versions of the path `after` that are older than this version. */
  readonly afterVersion: Exclude<VersionName, "current"> | undefined;
}

export interface ReadOptions {
  readonly withContent: boolean;
  readonly signal: CancelSignal;
}

/** `isEntry`: it is an older version, read from the twin. */
export type FoundVersion = ReadResult & { readonly isEntry: boolean };

const noPage: ListPage = { files: [], commonPrefixes: [], nextAfter: "" };
const entriesPerPage = 1000;

export class VersionHistory {
  readonly #coordinator: Pick<Coordinator, "read">;
  readonly #lister: Pick<Lister, "list">;
  readonly #aliases = new AliasHints();

  constructor(options: { readonly coordinator: Pick<Coordinator, "read">; readonly lister: Pick<Lister, "list"> }) {
    this.#coordinator = options.coordinator;
    this.#lister = options.lister;
  }

  /** A linearizable read that also finds tombstones. @returns undefined if the register has no value */
  async read(file: FileRequest, { withContent, signal }: ReadOptions): Promise<ReadResult | undefined> {
    const { bucket, path, deadlineMs, tracer } = file;
    const readFields = { withContent, withTombstone: true, consistency: "linearizable" } as const;
    const request = { bucket, path, deadlineMs, tracer, ...readFields };
    return asPromise<ReadResult>((done) => this.#coordinator.read(request, done), signal).catch(ignore("not_found"));
  }

  /** Reads the stored entry of one version, ignoring any pending change in the head. */
  async entry(file: FileRequest, id: number, readOptions: ReadOptions): Promise<ReadResult | undefined> {
    const found = await this.read(entryOf(file, id), readOptions);
    return found?.value.kind === "live" ? found : undefined;
  }

  /** An older version, as part of the history that `head` describes. */
  async older(
    file: FileRequest,
    { head, id }: OlderVersion,
    readOptions: ReadOptions,
  ): Promise<ReadResult | undefined> {
    if (id === 0 || id >= head.id || !file.bucket.versioning) return undefined;
    const found = await this.entry(file, id, readOptions);
    const value = found && visibleEntry(head, found.value);
    return value && { ...found, value };
  }

  /** The older version that a name stands for in the history that `head` describes. */
  async olderNamed(
    file: FileRequest,
    { head, name }: NamedVersion,
    readOptions: ReadOptions,
  ): Promise<ReadResult | undefined> {
    const ownId = versionIdOf(name, head);
    if (ownId !== "older") return this.older(file, { head, id: ownId }, readOptions);
    if (!file.bucket.versioning) return undefined;
    const alias = String(name);
    const read = async (id = 0) => {
      const found = await this.older(file, { head, id }, readOptions);
      return found && blockOf(found.value).alias === alias ? found : undefined;
    };
    const search = (hint?: AliasHint) => this.#searchAlias(file, { head, alias, hint }, readOptions.signal);
    const hint = this.#aliases.get(file, alias);
    const guess = hint ? await search(hint) : typeof name === "string" ? counterOfVersionId(name) : undefined;
    return (await read(guess)) ?? read(await search());
  }

  /** Lists the versions that `hint` does not cover, up to the page with the alias, and keeps hints for them all. */
  async #searchAlias(
    file: FileRequest,
    {
      head,
      alias,
      hint,
    }: { readonly head: VersionBlock; readonly alias: string; readonly hint?: AliasHint | undefined },
    signal: CancelSignal,
  ): Promise<number | undefined> {
    if (hint && hint.headId >= head.id) return hint.id;
    const ids = new Map<string, number>();
    const options = { deadlineMs: () => file.deadlineMs, signal, oldestId: hint?.headId };
    for await (const page of this.#olderPages(file, head, options)) {
      for (const { id, alias: listed } of page.map(blockOf)) {
        if (listed === undefined || ids.has(listed)) continue;
        ids.set(listed, id);
        this.#aliases.set(file, listed, { id, headId: head.id });
      }
      if (ids.has(alias)) return ids.get(alias);
    }
    if (hint) this.#aliases.set(file, alias, { id: hint.id, headId: head.id });
    return hint?.id;
  }

  /** @returns 0 if the name can stand for no version */
  async #idOf(file: FileRequest, version: NamedVersion, signal: CancelSignal): Promise<number> {
    const id = versionIdOf(version.name, version.head);
    if (id !== "older") return id;
    return blockOf((await this.olderNamed(file, version, { withContent: false, signal }))?.value).id;
  }

  /**
   * The id of the version that a put, delete or restore has created. The bucket's setting cannot tell whether that is a
   * null version, since it may have changed after an earlier attempt.
   *
   * @returns undefined if the version is gone, or if a delete from before versioning has created none
   * @throws QuorumError `unknown_outcome`, so that the client asks again
   */
  async idOfCreated(
    file: FileRequest,
    { value, version: id }: Pick<MutateResult, "value" | "version">,
    signal: CancelSignal,
  ): Promise<string | undefined> {
    const head = blockOf(value);
    if (id === head.id) return versionIdText(head);
    try {
      const entry = await this.older(file, { head, id }, { withContent: false, signal });
      return entry && versionIdText(blockOf(entry.value));
    } catch (thrown) {
      const reason = `its version cannot be read: ${QuorumError.from(thrown).message}`;
      throw errorOfOutcome({ kind: "unknown", reason }, `${file.bucket.name}/${file.path}`);
    }
  }

  /** A version or a delete marker, current or older. */
  async version(file: FileRequest, name: VersionName, readOptions: ReadOptions): Promise<FoundVersion | undefined> {
    const found = await this.read(file, readOptions);
    checkVersioningIsKnown(file.bucket, file.path, found?.value);
    const head = blockOf(found?.value);
    const id = versionIdOf(name, head);
    const isEntry = id === 0 || id !== head.id;
    const version = isEntry ? await this.olderNamed(file, { head, name }, readOptions) : found;
    return version && { ...version, isEntry };
  }

  /** The older versions of a file, newest first and without content. */
  async *allOlder(
    file: Omit<FileRequest, "deadlineMs">,
    head: VersionBlock,
    options: WalkOptions,
  ): AsyncGenerator<Value> {
    for await (const page of this.#olderPages(file, head, options)) yield* page;
  }

  async *#olderPages(
    { bucket, path }: Omit<FileRequest, "deadlineMs">,
    head: VersionBlock,
    { deadlineMs, signal, oldestId }: WalkOptions & { readonly oldestId?: number | undefined },
  ): AsyncGenerator<readonly Value[]> {
    if (head.id === 0 || head.isPlain) return;
    // Start with a small page, since callers often need only the first version.
    let query = { prefix: entryPrefix(path), delimiter: "", after: entryPath(path, head.id), limit: 8 };
    const end = oldestId === undefined ? {} : { until: entryPath(path, oldestId) };
    while (query.after !== "") {
      const page = await this.#page({ bucket: twinOf(bucket), query, ...end, deadlineMs: deadlineMs() }, signal);
      yield page.files.flatMap(({ value }) => visibleEntry(head, value) ?? []);
      query = { ...query, after: page.nextAfter, limit: entriesPerPage };
    }
  }

  /** What is preserved of a file for snapshots, whether its head lists it or not. Newest first, and without content. */
  async preserved(file: FileRequest, signal: CancelSignal): Promise<readonly Value[]> {
    const entries: Value[] = [];
    for await (const value of this.#intactEntries(file, signal)) {
      // They sort before all versions.
      if (!blockOf(value).original) break;
      entries.push(value);
    }
    return entries;
  }

  /** What a lost head knew of the ids of its older versions. */
  async survivingNames(
    file: FileRequest,
    signal: CancelSignal,
  ): Promise<Pick<VersionBlock, "aliasesBelow" | "nullId">> {
    let aliasesBelow: number | undefined;
    for await (const value of this.#intactEntries(file, signal)) {
      const block = blockOf(value);
      if (block.original) continue;
      aliasesBelow ??= block.aliasesBelow ?? 1;
      if (block.isNull) return { aliasesBelow, nullId: block.id };
    }
    return { aliasesBelow };
  }

  async *#intactEntries({ bucket, path, deadlineMs }: FileRequest, signal: CancelSignal): AsyncGenerator<Value> {
    let query = { prefix: entryPrefix(path), delimiter: "", after: "", limit: entriesPerPage };
    do {
      const page = await this.#page({ bucket: twinOf(bucket), query, deadlineMs, skipsLost: true }, signal);
      for (const { value } of page.files) yield value;
      query = { ...query, after: page.nextAfter };
    } while (query.after !== "");
  }

  /** All else that has chunks of the file, with its manifest: older versions, and what is preserved for snapshots. */
  async *largeEntries(
    file: Omit<FileRequest, "deadlineMs">,
    head: Value | undefined,
    options: WalkOptions,
  ): AsyncGenerator<Value> {
    if (!hasBlock(head)) return;
    const { deadlineMs, signal } = options;
    const block = blockOf(head);
    const read = (id: number) => this.entry({ ...file, deadlineMs: deadlineMs() }, id, { withContent: true, signal });
    for (const span of block.preserved ?? []) {
      const entry = span.hasChunks && (await read(preservedId(span)));
      if (entry) yield entry.value;
    }
    for await (const version of this.allOlder(file, block, options)) {
      const entry = version.size > inlineBytesMax && (await read(blockOf(version).id));
      if (entry) yield visibleEntry(block, entry.value) ?? entry.value;
    }
  }

  /** @returns a page of versions, and the listed files whose heads have a pending change */
  async list(
    {
      bucket,
      query,
      deadlineMs,
      skipsLost = false,
      onGap,
    }: Pick<ListRequest, "bucket" | "deadlineMs" | "skipsLost" | "onGap"> & { readonly query: VersionQuery },
    signal: CancelSignal,
  ): Promise<VersionPage & { readonly unfinished: readonly string[] }> {
    const { after: path, afterVersion, limit } = query;
    const isWithinFile = afterVersion !== undefined && path.startsWith(query.prefix) && !commonPrefixOf(path, query);
    // The tombstone that leads to a preserved file must not list its folder.
    const shows =
      bucket.snapshots && ((value: Value) => blockOf(value).id !== 0 || blockOf(value).pending !== undefined);
    const [resumedFile, laterFiles] = await Promise.all([
      isWithinFile ? this.read({ bucket, path, deadlineMs }, { withContent: false, signal }) : undefined,
      this.#page({ bucket, query, deadlineMs, withMarkers: true, skipsLost, onGap, shows }, signal),
    ]);
    const head = resumedFile?.value;
    const resumedHeads: ListedFile[] = head ? [{ path, value: head }] : [];
    // If `afterVersion` stands for no version (0), the highest id is used, so that all versions of the file follow.
    const id = isWithinFile
      ? (await this.#idOf({ bucket, path, deadlineMs }, { head: blockOf(head), name: afterVersion }, signal)) ||
        Number.MAX_SAFE_INTEGER
      : 0;
    const heads = { ...laterFiles, files: [...resumedHeads, ...laterFiles.files] };
    const [first, last] = [heads.files[0], heads.files.at(-1)];
    let entries = noPage;
    // Only the entries of these heads count, and the twin may hold many deleted ones before and after them.
    if (bucket.versioning && first && last) {
      const after = entryPath(first.path, head ? id : Number.MAX_SAFE_INTEGER);
      // No entry has the id 0, so its path comes after all of a file's entries.
      const until = entryPath(last.path, 0);
      entries = await this.#page(
        { bucket: twinOf(bucket), query: { ...query, after }, until, deadlineMs, skipsLost, onGap },
        signal,
      );
    }
    for (const file of heads.files) checkVersioningIsKnown(bucket, file.path, file.value);
    const unfinished = heads.files.filter(({ value }) => blockOf(value).pending).map((file) => file.path);
    return { ...mergeVersions({ heads, entries }, { after: { path, id }, limit }), unfinished };
  }

  #page(request: ListRequest, signal: CancelSignal): Promise<ListPage> {
    return asPromise<ListPage>((done) => this.#lister.list(request, done), signal);
  }
}

/**
 * @throws QuorumError `unavailable` if this node does not know yet that the bucket is versioned, and would report no
 * older versions
 */
export function checkVersioningIsKnown(bucket: BucketView, path: string, head: Value | undefined): void {
  if (bucket.versioning || !hasVersions(head)) return;
  throw errorOfOutcome({ kind: "outdated", counter: 0, mayHaveRun: false }, `${bucket.name}/${path}`);
}

interface WalkOptions {
  /** Gives the deadline of each page. */
  readonly deadlineMs: () => number;
  readonly signal: CancelSignal;
}

interface NamedVersion {
  readonly head: VersionBlock;
  readonly name: VersionName;
}

interface OlderVersion {
  readonly head: VersionBlock;
  readonly id: number;
}

export function entryOf({ bucket, path, deadlineMs, tracer }: FileRequest, id: number): FileRequest {
  return { bucket: twinOf(bucket), path: entryPath(path, id), deadlineMs, tracer };
}
