/**
 * The mounted part of a bucket. Paths are relative to its prefix. While the cluster is unavailable, calls are retried
 * until their signal aborts.
 */
import type { FileHandle, FileInfo, QuorumFs, TransferProgress } from "@quorumfs/client";
import {
  attributesAfter,
  backOffMs,
  type ByteSource,
  type Clock,
  hasEnvelope,
  ignore,
  pathBytesMax,
  pause,
  plaintextSizeOf,
  MoveBudget,
  QuorumError,
  type Random,
} from "@quorumfs/core";
import { type Errno, refusalOf, SystemError } from "./errno.js";
import { type Attributes, edited, type Edits, editsOf, kindOfFile, nanoseconds } from "./metadata.js";
import { type Heritage, tagsFrom } from "./predecessors.js";

/** One system call. */
export interface Call {
  readonly signal: AbortSignal;
  /** Reports that a long transfer is making progress. */
  readonly onProgress: (progress?: TransferProgress) => void;
}

export interface RemoteOptions {
  readonly cluster: QuorumFs;
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  /** Shows the versions that were current at this time. */
  readonly asOf?: FileInfo["modifiedAt"] | undefined;
  /** The bucket is a snapshot, so it never changes. */
  readonly isSnapshot?: boolean;
  /** The timeout of one attempt. */
  readonly timeoutMs: number;
  readonly clock: Clock;
  readonly random: Random;
}

/** A file or, without `file`, a common prefix. */
export interface Listed {
  readonly path: string;
  readonly file?: FileInfo;
}

/** Produces the content to store. It is called again for each attempt. */
export type Content = () => Uint8Array | ByteSource;

interface NewVersion extends Heritage {
  readonly base?: FileInfo | undefined;
  readonly content: Content;
  /** If it is known, another thread can hash the content. */
  readonly size?: number;
  readonly attributes: Attributes | (() => Attributes);
}

/** A put that is only asked about. */
export interface PlannedVersion extends Heritage {
  readonly attributes: Attributes;
}

const backOff = { firstMs: 50, longestMs: 1000 } as const;
// An append is retried only after failures that had no effect. One that times out with an unknown outcome is not, since
// it could append twice, so an attempt has to outlast an outage.
const appendTimeoutMs = 60 * 60_000;
// Give up after this many unknown outcomes that were not timeouts: the cluster is answering, and still cannot tell.
const quickUnknownsMax = 3;
const walkPageEntries = 1000;

export class Remote {
  readonly #options: RemoteOptions;
  readonly #cluster: QuorumFs;
  /** False once the key has been refused a purge. */
  #mayPurge = true;
  /** For a version that a rename or an edit has encrypted: the etag of the plain one. */
  readonly #plainEtags = new WeakMap<FileInfo, string>();

  constructor(options: RemoteOptions) {
    this.#options = options;
    this.#cluster = options.cluster;
  }

  /** `bucket/path`. The root of a bucket keeps its metadata in the file `/`, as with s3fs. */
  nameOf(path: string): string {
    return `${this.#options.bucket}/${this.#options.prefix + path || "/"}`;
  }

  hasContentOf(file: FileInfo | undefined, earlier: FileInfo | undefined): boolean {
    if (!file || !earlier) return file === earlier;
    return file.etag === earlier.etag || this.#plainEtags.get(file) === earlier.etag;
  }

  fitsPathLimit(path: string): boolean {
    return Buffer.byteLength(this.#options.prefix + path) <= pathBytesMax;
  }

  async stat(path: string, call: Call): Promise<FileInfo | undefined> {
    const { asOf } = this.#options;
    const stating = this.#retry(call, (attemptOptions) =>
      this.#cluster.stat(this.nameOf(path), { ...attemptOptions, asOf }),
    );
    return (await stating.catch(ignore("not_found")))?.file;
  }

  open(path: string, call: Call): Promise<FileHandle | undefined> {
    return this.#retry(call, () => this.openOnce(path, call));
  }

  /** Like {@link open}, but without retries. */
  openOnce(path: string, { signal }: Call): Promise<FileHandle | undefined> {
    const { asOf, timeoutMs } = this.#options;
    return this.#cluster.open(this.nameOf(path), { signal, timeoutMs, asOf }).catch(ignore("not_found"));
  }

  read(handle: Pick<FileHandle, "read">, range: { offset: number; length: number }, call: Call): Promise<Uint8Array> {
    return this.#retry(call, async ({ signal }) => {
      try {
        return await handle.read({ ...range, signal });
      } catch (thrown) {
        // The version was replaced and its chunks are gone, so waiting would not help.
        const { code, cause } = QuorumError.from(thrown);
        const isGone = code === "unavailable" && cause instanceof QuorumError && cause.code === "corrupt";
        throw isGone ? new SystemError("ESTALE") : thrown;
      }
    });
  }

  /** Lists up to `count` entries after `after` whose paths begin with `start`. Fewer mean that there are no more. */
  list(
    start: string,
    page: { readonly after?: string; readonly count: number; readonly delimiter?: string },
    call: Call,
  ): Promise<Listed[]> {
    const { prefix } = this.#options;
    const range = {
      prefix: prefix + start,
      after: page.after ? prefix + page.after : "",
      delimiter: page.delimiter ?? "/",
    };
    return this.#retry(call, async (attemptOptions) => {
      const listed: Listed[] = [];
      for await (const { path, ...rest } of this.#entries({ ...range, ...attemptOptions }, page.count)) {
        if (listed.push({ path: path.slice(prefix.length), ...rest }) === page.count) break;
      }
      return listed;
    });
  }

  /** All files and markers whose paths begin with `start`, in order. */
  async *walk(start: string, call: Call): AsyncGenerator<Required<Listed>> {
    for (let after: string | undefined = ""; after !== undefined;) {
      const page = await this.list(start, { after, count: walkPageEntries, delimiter: "" }, call);
      call.onProgress();
      for (const { path, file } of page) if (file) yield { path, file };
      after = page[walkPageEntries - 1]?.path;
    }
  }

  async *#entries(
    range: AttemptOptions & Record<"prefix" | "after" | "delimiter", string>,
    pageSize: number,
  ): AsyncIterable<Listed> {
    const { bucket, asOf } = this.#options;
    if (!asOf) {
      for await (const entry of this.#cluster.list(bucket, { ...range, pageSize })) {
        yield entry.kind === "file" ? { path: entry.path, file: entry } : { path: entry.path };
      }
      return;
    }
    // Each path's versions come newest first. The first one from `asOf` or earlier decides, and the rest are skipped.
    let resolvedPath = range.after;
    for await (const entry of this.#cluster.versions(bucket, range)) {
      const { path } = entry;
      if (path === resolvedPath) continue;
      if (entry.kind === "prefix") {
        // Show the prefix only if it contained a file at that time.
        for await (const _ of this.#entries({ ...range, prefix: path, after: "", delimiter: "" }, 1)) {
          yield { path };
          break;
        }
      } else if (entry.modifiedAt <= asOf) {
        resolvedPath = path;
        if (!entry.isDeleteMarker) yield { path, file: entry };
      }
    }
  }

  /** Replaces `base`, or creates the file if there is none. @throws QuorumError `precondition_failed` */
  async put(
    path: string,
    { base, content, size, attributes, encryption, tagsOf }: NewVersion,
    call: Call,
  ): Promise<FileInfo> {
    const condition = base ? { ifVersion: base.version } : { ifAbsent: true };
    const options = { ...condition, ...(size !== undefined && { size }), attributes, encryption, keepOnFailure: false };
    const put = (keepTagsOf: string | undefined) =>
      this.#mutate(call, (attemptOptions) => {
        const bytes = content();
        const progress = bytes instanceof Uint8Array ? {} : { onProgress: call.onProgress };
        return this.#cluster.put(this.nameOf(path), bytes, { ...options, keepTagsOf, ...progress, ...attemptOptions });
      });
    return (await (base ? put(base.name) : withTagsOf(tagsOf, put))).file;
  }

  /** Why the key's rights, the named keys, the quota or the disks would refuse such a version now. */
  async refusalOfPut(path: string, planned: PlannedVersion, call: Call): Promise<Errno | undefined> {
    const name = this.nameOf(path);
    const { attributes, encryption, tagsOf } = planned;
    const options = {
      attributes: attributesAfter("replace", attributes),
      keepTagsOf: tagsOf?.name ?? name,
      encryption,
    };
    try {
      await this.#retry(call, (attemptOptions) => this.#cluster.checkPut(name, { ...options, ...attemptOptions }));
      return undefined;
    } catch (thrown) {
      if (call.signal.aborted) throw new SystemError("EINTR");
      return refusalOf(thrown);
    }
  }

  /** Appends to `base`. @throws QuorumError `precondition_failed` */
  async extend(path: string, { base, content }: { base: FileInfo; content: Content }, call: Call): Promise<FileInfo> {
    const options = { ifVersion: base.version, onProgress: call.onProgress, timeoutMs: appendTimeoutMs };
    const appending = this.#retry(call, ({ signal }) =>
      this.#cluster.append(this.nameOf(path), content(), { ...options, signal }),
    );
    return (await appending).file;
  }

  /** Appends to the latest version, unconditionally. */
  async append(path: string, bytes: Uint8Array, call: Call): Promise<FileInfo> {
    const appending = this.#retry(call, ({ signal }) =>
      this.#cluster.append(this.nameOf(path), bytes, { signal, timeoutMs: appendTimeoutMs }),
    );
    return (await appending).file;
  }

  /**
   * Edits the attributes of the current version, and keeps those that others have set.
   *
   * @param known the last known version, which saves a read if it is still current
   * @returns undefined if there is no such file
   */
  async edit(path: string, edits: Edits, known: FileInfo | undefined, call: Call): Promise<FileInfo | undefined> {
    for (let file = known ?? (await this.stat(path, call)); file; file = await this.stat(path, call)) {
      // The mode includes the file type. If a link has become a file meanwhile, or the reverse, do not change it back.
      const isMarker = file.path.endsWith("/");
      if (!isMarker && edits.mode !== undefined && kindOfFile({ mode: edits.mode }) !== kindOfFile(file.attributes))
        break;
      // After a conflict or an unknown outcome, the loop reads the file again and applies the edits to that version.
      const [attributes, ifVersion] = [edited(withMtime(file), edits), file.version];
      const result = await this.#retry(call, (attemptOptions) =>
        this.#cluster.setAttributes(this.nameOf(path), attributes, { ...attemptOptions, ifVersion }),
      )
        .catch(ignore("precondition_failed"))
        .catch(ignore("not_found"))
        .catch(ignore("unknown_outcome"));
      if (result) return this.#madeFrom(file, result.file);
    }
    return undefined;
  }

  /** Edits the current version of a versioned file in place. @returns undefined if that has not worked */
  async amend(file: FileInfo, edits: Edits, call: Call): Promise<FileInfo | undefined> {
    const { name, versionId, version: ifVersion, lock } = file;
    if (!isNumbered(versionId) || lock) return undefined;
    const attributes = edited(withMtime(file), edits);
    const amending = this.#retry(call, (attemptOptions) =>
      this.#cluster.setAttributes(name, attributes, { ...attemptOptions, versionId, ifVersion }),
    );
    return (await amending.catch(() => undefined))?.file;
  }

  /**
   * Removes a version that was only a step of a save from a versioned bucket. Never fails, since that only saves room.
   *
   * @returns whether the version is known to be gone
   */
  async purge({ name, versionId, lock }: FileInfo, condition: { ifVersion: number }, call: Call): Promise<boolean> {
    if (!isNumbered(versionId) || lock || !this.#mayPurge) return false;
    try {
      await this.#mutate(call, (attemptOptions) =>
        this.#cluster.delete(name, { ...attemptOptions, ...condition, versionId }),
      );
      return true;
    } catch (thrown) {
      const { code, details } = QuorumError.from(thrown);
      if (code === "permission_denied" && !details.locked) this.#mayPurge = false;
      return false;
    }
  }

  newMoveBudget(): MoveBudget {
    return new MoveBudget((options) => this.#cluster.status(options));
  }

  async copy(
    source: FileInfo,
    to: string,
    { ifAbsent, edits = {}, encryption, tagsOf }: Heritage & { ifAbsent: boolean; edits?: Edits },
    call: Call,
  ): Promise<FileInfo> {
    const attributes = edited(withMtime(source), { ...edits, ...tagsFrom(tagsOf) });
    const options = { ifAbsent, attributes, encryption, onProgress: call.onProgress };
    const copying = withTagsOf(tagsOf, (keepTagsOf = source.name) =>
      this.#mutate(call, (attemptOptions) =>
        this.#cluster.copy(source.name, this.nameOf(to), { ...options, keepTagsOf, ...attemptOptions }),
      ),
    );
    return this.#madeFrom(source, (await copying).file);
  }

  async delete(path: string, condition: { ifVersion?: number }, call: Call): Promise<void> {
    await this.#mutate(call, (attemptOptions) =>
      this.#cluster.delete(this.nameOf(path), { ...condition, ...attemptOptions }),
    );
  }

  #madeFrom(source: FileInfo, file: FileInfo): FileInfo {
    const wasEncrypted = !hasEnvelope(source) && hasEnvelope(file) && plaintextSizeOf(file) === source.size;
    if (wasEncrypted) this.#plainEtags.set(file, source.etag);
    return file;
  }

  /** Repeats a mutation whose outcome is unknown under the same request id, so that it takes effect once. */
  async #mutate<Result>(
    call: Call,
    attempt: (attemptOptions: AttemptOptions & Repeat) => Promise<Result>,
  ): Promise<Result> {
    const { clock, timeoutMs } = this.#options;
    let unknown: QuorumError | undefined;
    let repeat: Repeat = {};
    for (let quickUnknowns = 0; ;) {
      const startedMs = clock.nowMs();
      try {
        return await this.#retry(call, (attemptOptions) => attempt({ ...attemptOptions, ...repeat }));
      } catch (thrown) {
        if (!(thrown instanceof QuorumError)) throw thrown;
        // If an earlier attempt may have taken effect, report that instead of the cancellation.
        if (thrown.code === "cancelled") throw unknown ?? thrown;
        const { requestId } = thrown.details;
        if (thrown.code !== "unknown_outcome" || requestId === undefined || call.signal.aborted) throw thrown;
        if (clock.nowMs() - startedMs < timeoutMs / 2 && ++quickUnknowns === quickUnknownsMax) throw thrown;
        unknown = thrown;
        repeat = { requestId, mayHaveRun: true };
      }
    }
  }

  async #retry<Result>(
    { signal }: Call,
    attempt: (attemptOptions: AttemptOptions) => Promise<Result>,
  ): Promise<Result> {
    const { clock, random, timeoutMs } = this.#options;
    for (let failures = 1; ; failures += 1) {
      try {
        return await attempt({ signal, timeoutMs });
      } catch (thrown) {
        if (!isTemporary(thrown)) throw thrown;
      }
      await pause(clock, backOffMs(failures, backOff, random), signal);
    }
  }
}

interface AttemptOptions {
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
}

interface Repeat {
  readonly requestId?: string;
  readonly mayHaveRun?: boolean;
}

/** If the file that has the tags is gone by now, the write goes on with those that the key has seen. */
async function withTagsOf<Result>(
  source: FileInfo | undefined,
  write: (keepTagsOf: string | undefined) => Promise<Result>,
): Promise<Result> {
  return (source && (await write(source.name).catch(ignore("not_found")))) ?? write(undefined);
}

/** Whether the version was written while versioning was on. */
function isNumbered(versionId: string | undefined): versionId is string {
  return versionId !== undefined && versionId !== "null";
}

function isTemporary(thrown: unknown): boolean {
  if (!(thrown instanceof QuorumError) || thrown.details.storageFull) return false;
  // Retry if the node is overloaded (it sends `retryAfterMs`), but not if it is full.
  if (thrown.code === "resource_exhausted") return thrown.details.retryAfterMs !== undefined;
  return thrown.code === "unavailable" || thrown.code === "quorum_unavailable";
}

/**
 * The file's attributes, with an explicit `mtime`. A file without one shows the time of its version, so a rename or a
 * change of attributes would otherwise change its time.
 */
function withMtime({ attributes, modifiedAt }: FileInfo): Attributes {
  return edited(attributes, { ...editsOf("file", { mtimeNs: nanoseconds(modifiedAt.getTime()) }), ...attributes });
}
