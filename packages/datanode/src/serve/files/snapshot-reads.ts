/** Reads and lists files as a snapshot shows them (PROTOCOL.md, "Snapshots"). */
import {
  blockOf,
  type CancelSignal,
  comparePaths,
  corrupt,
  gapOfFile,
  isDeleteMarker,
  ListAssembly,
  parseVersionId,
  presentTagsOf,
  QuorumError,
  Semaphore,
  shownBy,
  type Value,
  versionIdText,
} from "@quorumfs/core";
import type { FileInfo, Snapshot } from "@quorumfs/proto";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { BucketView } from "../../cluster/cluster-view.js";
import { type Epochs, missingSnapshotError } from "../../cluster/epochs.js";
import { asPromise } from "../../content/files/current-file.js";
import type { ReadOptions, VersionHistory } from "../../content/files/history.js";
import type { Lister, ListPage, ListRequest } from "../../content/listing/lister.js";
import type { FileRequest, ReadResult } from "../../vote/coordinator/operations.js";
import { errorOfOutcome, unlessLost } from "../../vote/coordinator/outcome-errors.js";
import { fileInfo } from "./responses.js";

interface SnapshotReadsOptions {
  readonly store: Pick<ClusterStore, "view">;
  readonly epochs: Epochs;
  readonly history: VersionHistory;
  readonly lister: Pick<Lister, "list">;
  /** Fetches a newer view. */
  readonly refresh: () => Promise<void>;
}

// As many as a listing reads of undecided files.
const readsAtOnce = 32;

export class SnapshotReads {
  readonly #options: SnapshotReadsOptions;

  constructor(options: SnapshotReadsOptions) {
    this.#options = options;
  }

  /** @throws QuorumError `precondition_failed` if there is no such snapshot; `unavailable` if nobody can tell */
  async find(bucket: BucketView, name: string): Promise<Snapshot> {
    const known = () => this.#snapshotsOf(bucket).find((snapshot) => snapshot.name === name && snapshot.ready);
    if (!known()) await this.#options.refresh();
    const snapshot = known();
    if (snapshot) return snapshot;
    throw missingSnapshotError(bucket, name);
  }

  /** Like {@link find}, but an earlier attempt may have run before the snapshot was deleted. */
  toRestore({ bucket, path, mayHaveRun }: FileRequest & { mayHaveRun: boolean }, name: string): Promise<Snapshot> {
    return this.find(bucket, name).catch((thrown: unknown) => {
      const reason = QuorumError.from(thrown).message;
      throw mayHaveRun ? errorOfOutcome({ kind: "unknown", reason }, `${bucket.name}/${path}`) : thrown;
    });
  }

  /** @returns undefined if the snapshot has no such file */
  async read(file: FileRequest, name: string, readOptions: ReadOptions): Promise<ReadResult | undefined> {
    const snapshot = await this.find(file.bucket, name);
    const head = await this.#options.history.read(file, readOptions);
    this.#requireKept(file.bucket, snapshot);
    const shown = shownBy(snapshot.epoch, head?.value);
    if (typeof shown !== "number") return shown && head;
    const entry = await this.#preserved(file, { snapshot, id: shown }, readOptions);
    if (entry) return entry;
    throw lostEntryError(file, snapshot);
  }

  async list(
    request: Pick<ListRequest, "bucket" | "query" | "deadlineMs" | "onGap">,
    name: string,
    signal: CancelSignal,
  ): Promise<ListPage> {
    const { bucket, query, deadlineMs, onGap } = request;
    const snapshot = await this.find(bucket, name);
    const shows = (head: Value) => shownBy(snapshot.epoch, head) !== undefined;
    const heads = await asPromise<ListPage>(
      (done) => this.#options.lister.list({ ...request, withMarkers: true, shows, checksEpoch: true }, done),
      signal,
    );
    this.#requireKept(bucket, snapshot);
    const slots = new Semaphore({ unitsMax: readsAtOnce });
    const reads = heads.files.map(async ({ path, value }) => {
      const id = shownBy(snapshot.epoch, value);
      if (typeof id !== "number") return { path, value };
      const file = { bucket, path, deadlineMs };
      const read = slots.run(() => this.#preserved(file, { snapshot, id }, { withContent: false, signal }));
      const entry = await (onGap ? unlessLost(read) : read);
      if (entry) return { path, value: entry.value };
      // Once the loss is accepted, a caller that takes no gaps gets the listing without the file.
      if (onGap) onGap(gapOfFile(path));
      else if (this.#options.store.view.isAtRisk(bucket, path)) throw lostEntryError(file, snapshot);
      return undefined;
    });
    // Preserved files may have more attributes than their heads, and so fill the page sooner.
    const page = new ListAssembly(query);
    for (const file of await Promise.all(reads)) if (file) page.add(file);
    if (!page.done) return { ...heads, files: page.files };
    const { files, nextAfter } = page;
    return { files, nextAfter, commonPrefixes: heads.commonPrefixes.filter((one) => comparePaths(one, nextAfter) < 0) };
  }

  /** @returns undefined if the entry has been given up, or has not survived a recovery */
  async #preserved(
    file: FileRequest,
    { snapshot, id }: { readonly snapshot: Snapshot; readonly id: number },
    readOptions: ReadOptions,
  ): Promise<ReadResult | undefined> {
    const { history } = this.#options;
    const entry = await history.entry(file, id, readOptions);
    if (entry) return entry;
    await history.read(file, { ...readOptions, withContent: false });
    this.#requireKept(file.bucket, snapshot);
    return undefined;
  }

  /** Call it after a read of heads. They forget a deleted snapshot, but only in an epoch that the read has taught us. */
  #requireKept(bucket: BucketView, { epoch, name }: Snapshot): void {
    if (!this.#snapshotsOf(bucket).some((kept) => kept.epoch === epoch)) throw missingSnapshotError(bucket, name);
  }

  #snapshotsOf(bucket: BucketView): readonly Snapshot[] {
    return this.#options.epochs.current(bucket).snapshots?.list ?? [];
  }
}

function lostEntryError({ bucket, path }: FileRequest, { name }: Snapshot): QuorumError {
  return corrupt(`the record of ${bucket.name}/${path} in snapshot ${name} is lost`);
}

/** See {@link presentTagsOf}. */
export function presentTagsOfShown(
  shown: Value,
  {
    file,
    history,
    signal,
  }: { readonly file: FileRequest; readonly history: VersionHistory; readonly signal: CancelSignal },
): Promise<string> {
  const options = { withContent: false, signal };
  return presentTagsOf(snapshotFileInfo(file.path, shown), file.bucket, async (id) => {
    const found = await (id ? history.version(file, parseVersionId(id), options) : history.read(file, options));
    return found?.value.kind === "live" && !isDeleteMarker(found.value) ? found.value : undefined;
  });
}

/** The same before and after the file is preserved. Locks change in place, so a snapshot shows none. */
export function snapshotFileInfo(path: string, value: Value): FileInfo {
  const block = blockOf(value);
  const { version = value.version.counter, versionId = versionIdText(block) } = block.original ?? {};
  return { ...fileInfo(path, value), version, versionId, lock: undefined };
}
