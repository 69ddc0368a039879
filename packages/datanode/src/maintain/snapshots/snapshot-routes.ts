/** A DataNode's part in taking and deleting snapshots. The SuperNode remembers what is left to do. */
import {
  blockOf,
  bucketId,
  type CancelSignal,
  inlineBytesMax,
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
import { unlessLost, withRetries } from "../recovery/retries.js";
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
      const releases = released.map((entry) => slots.run(() => release(options, { bucket, entry }, signal)));
      const failed = (await Promise.allSettled(releases)).find((outcome) => outcome.status === "rejected");
      const failure = failed ? QuorumError.from(failed.reason).message : "";
      return { space: spaceOf(entries, snapshots.list), nextAfter, failure };
    }),
  ];
}

/** The entry goes last, since it is what makes the next pass repeat the rest. */
function release(
  { versions, ownerWalks, clock }: SnapshotRoutesOptions,
  { bucket, entry }: { readonly bucket: BucketView; readonly entry: ListedFile },
  signal: CancelSignal,
): Promise<void> {
  const { path } = parseEntryPath(entry.path);
  return unlessLost(
    withRetries(clock, signal, async (deadlineMs) => {
      const file = { bucket, path, deadlineMs };
      const head = await versions.releasePreserved(file, signal);
      if (entry.value.size > inlineBytesMax)
        await ownerWalks.announce({ bucket: bucket.id, path }, { isRemoval: true, signal });
      await versions.removePreserved(file, { head, entry: entry.value }, signal);
    }),
  );
}

function spaceOf(entries: readonly ListedFile[], snapshots: readonly Snapshot[]): Map<string, SnapshotSpace> {
  const space = new Map<string, SnapshotSpace>();
  for (const { value } of entries) {
    const { original } = blockOf(value);
    const showing = original ? snapshots.filter(({ epoch }) => isWithin(epoch, original)) : [];
    for (const { name } of showing) {
      const sum = space.get(name) ?? { heldBytes: 0, exclusiveBytes: 0 };
      sum.heldBytes += value.size;
      if (showing.length === 1) sum.exclusiveBytes += value.size;
      space.set(name, sum);
    }
  }
  return space;
}
