import type { Clock, Log, NodeId, Random } from "@quorumfs/core";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { Peers } from "../../cluster/peers.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import { ChunkAssembler } from "../coding/chunk-assembler.js";
import { PiecePeers } from "../coding/piece-peers.js";
import { ChunkFetch } from "./fetch/chunk-fetch.js";
import { ChunkPeers } from "./chunk-peers.js";
import { ChunkPlaces } from "./chunk-places.js";
import { CurrentFiles } from "./current-file.js";
import { DurabilityCheck } from "./check/durability-check.js";
import { FileChanges } from "../files/file-changes.js";
import { KeepNotices } from "./retention/keep-notices.js";
import { LargePuts } from "./check/large-puts.js";
import { ManifestPages } from "./manifest-pages.js";
import { MissingChunks } from "./fetch/missing-chunks.js";
import { NeededChunks } from "./retention/needed-chunks.js";
import type { FileOwner } from "../../store/chunks/chunk-key.js";
import type { VersionHistory } from "../versions/history.js";
import { VersionedChanges } from "../versions/versioned-changes.js";
import { OwnerChecks } from "./retention/owner-checks.js";
import { OwnerWalks } from "./retention/owner-walks.js";
import { UploadCheck } from "./check/upload-check.js";

export interface LargeContentOptions {
  readonly chunks: ChunkStore;
  readonly coordinator: Coordinator;
  readonly history: VersionHistory;
  readonly replica: LocalReplica;
  readonly peers: Peers;
  readonly store: ClusterStore;
  readonly isLocal: (node: NodeId) => boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** Whether background work should yield to client traffic. */
  readonly isBusy: () => boolean;
  /** Asks the SuperNode for the newest view. */
  readonly refresh: () => Promise<void>;
  /** Rate of the background scans (`ownerWalks`), in files per second. */
  readonly ownersPerSecond: number;
  /** How often to sweep for uploads with expired leases. */
  readonly sweepEveryMs: number;
}

/** Wires together everything a DataNode does for chunked files, apart from storing the chunks. */
export class LargeContent {
  readonly peers: ChunkPeers;
  readonly places: ChunkPlaces;
  readonly pages: ManifestPages;
  readonly fetch: ChunkFetch;
  readonly pieces: PiecePeers;
  readonly assembler: ChunkAssembler;
  /** Finds the chunks that a file still needs. */
  readonly needed: NeededChunks;
  readonly changes: FileChanges;
  readonly versions: VersionedChanges;
  /** Decides when each of the {@link ownerWalks} runs. */
  readonly ownerChecks: OwnerChecks;
  /** Background scans that make up for lost KEEP notices, by checking which chunks each file still needs. */
  readonly ownerWalks: OwnerWalks;
  readonly notices: KeepNotices;
  readonly #missingChunks: MissingChunks;

  constructor(options: LargeContentOptions) {
    const { chunks, coordinator, store, isLocal, clock, log, sweepEveryMs } = options;
    this.peers = new ChunkPeers({ peers: options.peers, chunks, isLocal });
    this.places = new ChunkPlaces({ store, isLocal });
    const { peers, places } = this;
    const pages = (this.pages = new ManifestPages({ peers, places }));
    const current = new CurrentFiles({ coordinator, pages });
    const durability = new DurabilityCheck({ peers, store, clock });
    const check = new UploadCheck({ durability, pages, current });
    const { history } = options;
    const onChunksRemoved = (owner: FileOwner) => this.ownerChecks.sweep(owner);
    const versions = (this.versions = new VersionedChanges({ ...options, onChunksRemoved }));
    const mutate: Coordinator["mutate"] = (request, done) =>
      request.bucket.versioning ? versions.mutate(request, done) : coordinator.mutate(request, done);
    const largePuts = new LargePuts({ coordinator, mutate, check, clock });
    const pieces = (this.pieces = new PiecePeers(options));
    const assembler = (this.assembler = new ChunkAssembler({ ...options, pieces }));
    const fetch = (this.fetch = new ChunkFetch({ peers, places, isLocal, assembler }));
    this.notices = new KeepNotices({ peers, store, clock, log });
    this.#missingChunks = new MissingChunks({ ...options, fetch });
    this.changes = new FileChanges({ mutate, largePuts, notices: this.notices, chunks, history });
    const needed = (this.needed = new NeededChunks({ coordinator, history, current, clock }));
    const walks = (this.ownerWalks = new OwnerWalks({ ...options, current: needed, notices: this.notices }));
    this.ownerChecks = new OwnerChecks({ walks, store, isLocal, clock, log, sweepEveryMs });
  }

  /** Chunks that are known to be missing here and are waiting to be fetched. */
  get missingChunks(): number {
    return this.#missingChunks.size;
  }

  /** Starts catching up on what this node missed while it was down. */
  start(): void {
    this.ownerChecks.start();
  }

  /** Stops background work. Idempotent. */
  async close(): Promise<void> {
    this.notices.close();
    await Promise.all([this.ownerChecks.close(), this.#missingChunks.close()]);
  }
}
