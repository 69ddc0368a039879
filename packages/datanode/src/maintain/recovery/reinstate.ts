/**
 * A recovery, or damage to the only copy, can roll back or lose a versioned file's head (its current version), while the entries of newer versions
 * survive in other partitions. Those would be invisible, and their chunks would be collected. This makes the newest of
 * them current, and has the head list again what is preserved for snapshots (PROTOCOL.md, "Recovery").
 */
import {
  blockOf,
  type CancelSignal,
  type Clock,
  hasTwin,
  type ListedFile,
  parseEntryPath,
  type VersionBlock,
} from "@quorumfs/core";
import { unlessLost } from "../../vote/coordinator/outcome-errors.js";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import { type BucketView, twinOf } from "../../cluster/cluster-view.js";
import { asPromise } from "../../content/files/current-file.js";
import type { VersionHistory } from "../../content/files/history.js";
import type { VersionedChanges } from "../../content/files/versioned-changes.js";
import type { Lister, ListPage } from "../../content/listing/lister.js";
import { type FileRequest, noRequestId } from "../../vote/coordinator/operations.js";
import { withRetries } from "./retries.js";

export interface ReinstateOptions {
  readonly store: ClusterStore;
  readonly lister: Lister;
  readonly history: VersionHistory;
  readonly versions: VersionedChanges;
  readonly clock: Clock;
}

/** The entries of one file, newest first: the copies of its versions in the bucket's hidden twin. */
interface FileEntries {
  readonly path: string;
  readonly blocks: [VersionBlock, ...VersionBlock[]];
}

const entriesPerPage = 1000;

/** Idempotent. @throws QuorumError the errors of a listing or a write */
export async function reinstateVersions(
  options: ReinstateOptions,
  { bucket, isAtRisk }: { readonly bucket: BucketView; readonly isAtRisk: (path: string) => boolean },
  signal: CancelSignal,
): Promise<void> {
  const { clock } = options;
  if (!hasTwin(bucket)) return;
  for await (const { path, blocks } of entriesOf(options, bucket, signal)) {
    if (!isAtRisk(path)) continue;
    await withRetries(clock, signal, (deadlineMs) => reinstate(options, { bucket, path, deadlineMs, blocks }, signal));
  }
}

/** The files that would exist after {@link reinstateVersions} if they had lost their heads. */
export async function* pathsWithOlderVersion(
  options: ReinstateOptions,
  bucket: BucketView,
  signal: CancelSignal,
): AsyncGenerator<string> {
  if (!hasTwin(bucket)) return;
  for await (const { path, blocks } of entriesOf(options, bucket, signal)) {
    const newest = newestVersion(blocks);
    if (newest && !newest.isMarker) yield path;
  }
}

/** What is only preserved for a snapshot is no version. */
function newestVersion(blocks: readonly VersionBlock[]): VersionBlock | undefined {
  return blocks.find(({ original }) => !original);
}

async function reinstate(
  { history, versions }: ReinstateOptions,
  { blocks, ...file }: FileRequest & FileEntries,
  signal: CancelSignal,
): Promise<void> {
  const head = blockOf((await unlessLost(history.read(file, { withContent: true, signal })))?.value);
  // Each entry records a chosen revision of the head, so a higher one proves that the head was rolled back.
  if (blocks.every(({ revision }) => revision <= head.revision)) return;
  const newest = newestVersion(blocks);
  const entry = newest && (await unlessLost(history.entry(file, newest.id, { withContent: true, signal })));
  if (!entry && !blocks[0].original) return;
  // As in S3, a "null version" is one that was written while versioning was off or suspended.
  const nullId = blocks.find(({ isNull }) => isNull)?.id;
  const isHeadCopied = blocks.some(({ id }) => id === head.id);
  const change = { kind: "reinstate", entry: entry?.value, nullId, isHeadCopied } as const;
  const requestFields = { requestId: noRequestId, mayHaveRun: false, mayBeRepeated: false, seenVersion: 0 };
  await versions.change({ ...file, ...requestFields, condition: { kind: "none" }, change }, signal);
}

async function* entriesOf(
  options: ReinstateOptions,
  bucket: BucketView,
  signal: CancelSignal,
): AsyncGenerator<FileEntries> {
  let entries: FileEntries | undefined;
  for await (const page of entryPages(options, bucket, signal)) {
    for (const listedEntry of page) {
      const { path } = parseEntryPath(listedEntry.path);
      if (entries?.path === path) {
        entries.blocks.push(blockOf(listedEntry.value));
        continue;
      }
      if (entries) yield entries;
      entries = { path, blocks: [blockOf(listedEntry.value)] };
    }
  }
  if (entries) yield entries;
}

/** All entries of a bucket that are not lost. */
export async function* entryPages(
  { lister, clock }: ReinstateOptions,
  bucket: BucketView,
  signal: CancelSignal,
): AsyncGenerator<readonly ListedFile[]> {
  let after = "";
  do {
    const query = { prefix: "", delimiter: "", after, limit: entriesPerPage };
    const page = await withRetries(clock, signal, (deadlineMs) =>
      asPromise<ListPage>(
        (done) => lister.list({ bucket: twinOf(bucket), query, deadlineMs, skipsLost: true }, done),
        signal,
      ),
    );
    yield page.files;
    after = page.nextAfter;
  } while (after !== "");
}
