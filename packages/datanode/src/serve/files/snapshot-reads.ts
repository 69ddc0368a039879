/** Reads and lists files as a snapshot shows them (PROTOCOL.md, "Snapshots"). */
import {
  blockOf,
  type CancelSignal,
  comparePaths,
  ListAssembly,
  type ListQuery,
  QuorumError,
  Semaphore,
  shownBy,
  type Value,
  versionIdText,
} from "@quorumfs/core";
import type { FileInfo, Snapshot } from "@quorumfs/proto";
import type { BucketView } from "../../cluster/cluster-view.js";
import { type Epochs, missingSnapshotError } from "../../cluster/epochs.js";
import { asPromise } from "../../content/files/current-file.js";
import type { ReadOptions, VersionHistory } from "../../content/files/history.js";
import type { Lister, ListPage } from "../../content/listing/lister.js";
import type { FileRequest, ReadResult } from "../../vote/coordinator/operations.js";
import { errorOfOutcome } from "../../vote/coordinator/outcome-errors.js";
import { fileInfo } from "./responses.js";

interface SnapshotReadsOptions {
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
    if (typeof shown === "number") return this.#preserved(file, { snapshot, id: shown }, readOptions);
    return shown && head;
  }

  async list(
    request: { readonly bucket: BucketView; readonly query: ListQuery; readonly deadlineMs: number },
    name: string,
    signal: CancelSignal,
  ): Promise<ListPage> {
    const { bucket, query, deadlineMs } = request;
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
      const read = () =>
        this.#preserved({ bucket, path, deadlineMs }, { snapshot, id }, { withContent: false, signal });
      return { path, value: (await slots.run(read)).value };
    });
    // Preserved files may have more attributes than their heads, and so fill the page sooner.
    const page = new ListAssembly(query);
    for (const file of await Promise.all(reads)) page.add(file);
    if (!page.done) return { ...heads, files: page.files };
    const { files, nextAfter } = page;
    return { files, nextAfter, commonPrefixes: heads.commonPrefixes.filter((one) => comparePaths(one, nextAfter) < 0) };
  }

  async #preserved(
    file: FileRequest,
    { snapshot, id }: { readonly snapshot: Snapshot; readonly id: number },
    readOptions: ReadOptions,
  ): Promise<ReadResult> {
    const { history } = this.#options;
    const entry = await history.entry(file, id, readOptions);
    if (entry) return entry;
    await history.read(file, { ...readOptions, withContent: false });
    this.#requireKept(file.bucket, snapshot);
    const message = `the record of ${file.bucket.name}/${file.path} in snapshot ${snapshot.name} is lost`;
    throw new QuorumError({ code: "corrupt", message });
  }

  /** Call it after a read of heads. They forget a deleted snapshot, but only in an epoch that the read has taught us. */
  #requireKept(bucket: BucketView, { epoch, name }: Snapshot): void {
    if (!this.#snapshotsOf(bucket).some((kept) => kept.epoch === epoch)) throw missingSnapshotError(bucket, name);
  }

  #snapshotsOf(bucket: BucketView): readonly Snapshot[] {
    return this.#options.epochs.current(bucket).snapshots?.list ?? [];
  }
}

/** The same before and after the file is preserved. Locks change in place, so a snapshot shows none. */
export function snapshotFileInfo(path: string, value: Value): FileInfo {
  const block = blockOf(value);
  const { version = value.version.counter, versionId = versionIdText(block) } = block.original ?? {};
  return { ...fileInfo(path, value), version, versionId, lock: undefined };
}
