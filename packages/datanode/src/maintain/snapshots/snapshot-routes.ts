/** A DataNode's part in taking and deleting snapshots. The SuperNode remembers what is left to do. */
import {
  blockOf,
  bucketId,
  type CancelSignal,
  entryPath,
  inlineBytesMax,
  isPreservedId,
  isReleased,
  isWithin,
  type ListedFile,
  parseEntryPath,
  QuorumError,
  type Route,
  Semaphore,
  unaryRoute,
} from "@quorumfs/core";
import { type Snapshot, SnapshotServiceService, type SnapshotSpace } from "@quorumfs/proto";
import { type BucketView, twinOf } from "../../cluster/cluster-view.js";
import type { Epochs } from "../../cluster/epochs.js";
import type { Content } from "../../content/content.js";
import { asPromise } from "../../content/files/current-file.js";
import type { ListPage } from "../../content/listing/lister.js";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";
import { byFile } from "../reconcile/grouping.js";
import { withRetries } from "../recovery/retries.js";
import { settleBucket, type SettleOptions } from "./settle-bucket.js";

interface SnapshotRoutesOptions extends SettleOptions, Pick<Content, "lister" | "versions" | "ownerWalks"> {
  readonly context: Pick<ReplicaContext, "newerLayout">;
  readonly epochs: Epochs;
}

const entriesPerPage = 1000;
/** Few enough to leave most of a small cluster's votes to its clients. */
const releasesAtOnce = 8;

export function snapshotRoutes(options: SnapshotRoutesOptions): readonly Route[] {
  const { store, context, epochs, lister, clock } = options;

  async function follow(request: { readonly bucket: number; readonly revision: number }) {
    const find = () => store.view.buckets.get(bucketId(request.bucket));
    const hasArrived = await context.newerLayout(() => (find()?.snapshots?.revision ?? 0) >= request.revision);
    const bucket = find();
    if (hasArrived && bucket?.snapshots) return { bucket, snapshots: bucket.snapshots };
    throw new QuorumError({ code: "unavailable", message: "it has not heard of the bucket's snapshots yet" });
  }

  function requireLayout(layout: number): void {
    if (store.view.layoutNumber === layout) return;
    throw new QuorumError({ code: "unavailable", message: `it does not follow layout ${layout}` });
  }

  return [
    unaryRoute(SnapshotServiceService.followSnapshots, async (request) => {
      const { bucket } = await follow(request);
      return { pausedEpoch: epochs.pausedEpochOf(bucket.id) };
    }),
    unaryRoute(SnapshotServiceService.settleVotes, async (request, { signal }) => {
      const { bucket } = await follow(request);
      requireLayout(request.layout);
      await settleBucket(options, bucket.id, signal);
      requireLayout(request.layout);
      return {};
    }),
    unaryRoute(SnapshotServiceService.reviewPreserved, async (request, { signal }) => {
      const { bucket, snapshots } = await follow(request);
      const query = { prefix: "", delimiter: "", after: request.after, limit: entriesPerPage };
      const { files: entries, nextAfter } = await withRetries(clock, signal, (deadlineMs) =>
        asPromise<ListPage>(
          (done) => lister.list({ bucket: twinOf(bucket), query, deadlineMs, skipsLost: true }, done),
          signal,
        ),
      );
      const released = entries.filter(({ value }) => {
        const { original } = blockOf(value);
        return request.releases && original && isReleased(original, snapshots);
      });
      const slots = new Semaphore({ unitsMax: releasesAtOnce });
      const files = byFile(released, ({ path }) => ({ bucket: bucket.id, path: parseEntryPath(path).path }));
      const releases = files.map(({ owner: { path }, items }) =>
        slots.run(() => release(options, { bucket, path, entries: items }, signal)),
      );
      const failed = (await Promise.allSettled(releases)).find((outcome) => outcome.status === "rejected");
      const error = failed && QuorumError.from(failed.reason);
      const failure = { failure: error?.message ?? "", failureIsLoss: error?.code === "corrupt" };
      return { space: spaceOf(entries, snapshots.list), nextAfter: pastVersions(nextAfter), ...failure };
    }),
  ];
}

/** What is preserved of a file sorts before its versions, so a page that ends among those can skip the rest. */
function pastVersions(after: string): string {
  if (after === "") return after;
  const { path, id } = parseEntryPath(after);
  return isPreservedId(id) ? after : entryPath(path, 0);
}

/** Each entry goes last, since it is what makes the next pass repeat the rest. */
async function release(
  { versions, ownerWalks, clock }: SnapshotRoutesOptions,
  {
    bucket,
    path,
    entries,
  }: { readonly bucket: BucketView; readonly path: string; readonly entries: readonly ListedFile[] },
  signal: CancelSignal,
): Promise<void> {
  // The head drops all of them at once, so one notice will do. It reads all versions of the file.
  let needsNotice = entries.some(({ value }) => value.size > inlineBytesMax);
  const remove = async (entry: ListedFile, deadlineMs: number): Promise<void> => {
    const file = { bucket, path, deadlineMs };
    const head = await versions.releasePreserved(file, signal);
    if (needsNotice) await ownerWalks.announce({ bucket: bucket.id, path }, { isRemoval: true, signal });
    needsNotice = false;
    await versions.removePreserved(file, { head, entry: entry.value }, signal);
  };
  for (const entry of entries) await withRetries(clock, signal, (deadlineMs) => remove(entry, deadlineMs));
}

function spaceOf(entries: readonly ListedFile[], snapshots: readonly Snapshot[]): Map<string, SnapshotSpace> {
  const space = new Map<string, SnapshotSpace>();
  for (const { value } of entries) {
    const { original } = blockOf(value);
    const showing = original ? snapshots.filter(({ epoch }) => isWithin(epoch, original)) : [];
    for (const { name } of showing) {
      const sum = space.getOrInsert(name, { heldBytes: 0, exclusiveBytes: 0 });
      sum.heldBytes += value.size;
      if (showing.length === 1) sum.exclusiveBytes += value.size;
    }
  }
  return space;
}
