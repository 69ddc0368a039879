/** What serving and maintenance both need: files, listings and the pieces of chunks, wherever in the cluster they are. */
import { type Clock, type Log, noop, type Random } from "@quorumfs/core";
import type { ClusterStore } from "../cluster/cluster-store.js";
import type { Cluster } from "../cluster/cluster.js";
import type { Jobs } from "../jobs/jobs.js";
import type { FileOwner } from "../store/chunks/chunk-key.js";
import type { ChunkStore } from "../store/chunks/chunk-store.js";
import type { OwedFiles } from "../store/chunks/tasks/owed-files.js";
import type { Voting } from "../vote/vote.js";
import { CurrentFiles } from "./files/current-file.js";
import { VersionHistory } from "./files/history.js";
import { KeepNotices } from "./files/keep-notices.js";
import { KeyFence } from "./files/key-fence.js";
import { ManifestPages } from "./files/manifest-pages.js";
import { NeededChunks } from "./files/needed-chunks.js";
import { OwnerWalks } from "./files/owner-walks.js";
import { VersionedChanges } from "./files/versioned-changes.js";
import { Lister } from "./listing/lister.js";
import { RangeQuorum } from "./listing/range-quorum.js";
import { ChunkAssembler } from "./pieces/chunk-assembler.js";
import { ChunkLocations } from "./pieces/chunk-locations.js";
import { PiecePeers } from "./pieces/piece-peers.js";

export interface ContentOptions {
  readonly chunks: ChunkStore;
  readonly owedFiles: OwedFiles;
  readonly store: ClusterStore;
  readonly cluster: Cluster;
  readonly vote: Voting;
  /** Rate of the background scans (`ownerWalks`), in files per second. */
  readonly ownersPerSecond: number;
  readonly jobs: Jobs;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

export type Content = Readonly<ReturnType<typeof createContent>>;

/** The caller drains `notices`, and closes `versions`. */
export function createContent(options: ContentOptions) {
  const { chunks, owedFiles, store, clock, random, log } = options;
  const { peers, buckets, refresh, follow } = options.cluster;
  const { context, replica, coordinator, epochs, isLocal } = options.vote;

  const locations = new ChunkLocations({ store, isLocal });
  const pieces = new PiecePeers({ peers, chunks, owedFiles, store, isLocal, clock });
  const assembler = new ChunkAssembler({ pieces, locations, chunks, store, isLocal, clock });

  const ranges = new RangeQuorum({ scans: replica.scans, context, isLocal, peers, clock });
  const lister = new Lister({ store, ranges, coordinator, clock, refresh: follow });

  const pages = new ManifestPages({ pieces, locations });
  const current = new CurrentFiles({ coordinator, pages });
  const history = new VersionHistory({ coordinator, lister });
  // A disk failure stops this node anyway.
  const onChunksRemoved = (owner: FileOwner) => void owedFiles.owe([owner], "removed").catch(noop);
  const keyFence = new KeyFence({ buckets, store, current, assembler, clock });
  const versions = new VersionedChanges({
    keyFence,
    checkRoomToRestore: (file) => {
      if (chunks.room.isReserveSpent && !coordinator.hasRoomWithout(isLocal, file)) throw chunks.room.fullError;
    },
    coordinator,
    epochs,
    history,
    isAtRisk: ({ bucket, path }) => store.view.isAtRisk(bucket, path),
    onChunksRemoved,
    clock,
    random,
    log,
  });
  const neededChunks = new NeededChunks({ coordinator, history, current, clock });
  const notices = new KeepNotices({ pieces, store, clock, log });
  const ownerWalks = new OwnerWalks({ ...options, neededChunks, notices, refresh });
  return {
    locations,
    pieces,
    assembler,
    lister,
    pages,
    current,
    history,
    versions,
    keyFence,
    neededChunks,
    notices,
    ownerWalks,
  };
}
