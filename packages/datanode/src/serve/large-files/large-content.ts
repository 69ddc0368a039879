import { type Clock, type Log, type NodeId, noop, type Random } from "@quorumfs/core";
import type { Jobs } from "../../jobs/jobs.js";
import type { ChunkStore } from "../../store/chunks/chunk-store.js";
import type { OwedFiles } from "../../store/chunks/debts/owed-files.js";
import type { ClusterStore } from "../../cluster/cluster-store.js";
import type { Coordinator } from "../../vote/coordinator/coordinator.js";
import type { Peers } from "../../cluster/peers.js";
import type { LocalReplica } from "../../vote/replica/local-replica.js";
import { ChunkAssembler } from "../../content/pieces/chunk-assembler.js";
import { PiecePeers } from "../../content/pieces/piece-peers.js";
import { ChunkFetch } from "../../content/pieces/chunk-fetch.js";
import { ChunkPeers } from "../../content/pieces/chunk-peers.js";
import { ChunkPlaces } from "../../content/pieces/chunk-places.js";
import { CurrentFiles } from "../../content/files/current-file.js";
import { DurabilityCheck } from "./durability-check.js";
import { ReceiptCheck } from "./receipt-check.js";
import type { Withdraw } from "../../store/chunks/retention/receipt-issuer.js";
import { FileChanges } from "../files/file-changes.js";
import { KeepNotices } from "../../content/files/keep-notices.js";
import { LargePuts } from "./large-puts.js";
import { ManifestPages } from "../../content/files/manifest-pages.js";
import { NeededChunks } from "../../content/files/needed-chunks.js";
import type { FileOwner } from "../../store/chunks/chunk-key.js";
import type { VersionHistory } from "../../content/files/history.js";
import { VersionedChanges } from "../versions/versioned-changes.js";
import { OwnerWalks } from "../../content/files/owner-walks.js";
import { UploadCheck } from "./upload-check.js";

export interface LargeContentOptions {
  readonly chunks: ChunkStore;
  readonly coordinator: Coordinator;
  readonly history: VersionHistory;
  readonly replica: LocalReplica;
  readonly owedFiles: OwedFiles;
  readonly peers: Peers;
  readonly store: ClusterStore;
  readonly isLocal: (node: NodeId) => boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly jobs: Jobs;
  /** Asks the SuperNode for the newest view. */
  readonly refresh: () => Promise<void>;
  /** Rate of the background scans (`ownerWalks`), in files per second. */
  readonly ownersPerSecond: number;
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
  readonly owedFiles: OwedFiles;
  /** Reads files, and keeps or retires their chunks. */
  readonly ownerWalks: OwnerWalks;
  readonly notices: KeepNotices;
  readonly receipts: ReceiptCheck;
  /** Withdraws one of this node's own receipts. */
  readonly withdraw: Withdraw;

  constructor(options: LargeContentOptions) {
    const { chunks, coordinator, store, isLocal, clock, log, owedFiles } = options;
    this.owedFiles = owedFiles;
    this.peers = new ChunkPeers({ peers: options.peers, chunks, owedFiles, isLocal });
    this.places = new ChunkPlaces({ store, isLocal });
    const { peers, places } = this;
    const pages = (this.pages = new ManifestPages({ peers, places }));
    const current = new CurrentFiles({ coordinator, pages });
    const receipts = new ReceiptCheck({ peers, store, clock, validityMs: chunks.receiptValidityMs });
    this.receipts = receipts;
    this.withdraw = async (node, receipt) =>
      isLocal(node) ? receipts.withdraw(node, receipt) : peers.withdrawReceipt(node, receipt);
    const durability = new DurabilityCheck({ peers, receipts, store, clock });
    const check = new UploadCheck({ durability, pages, current });
    const { history } = options;
    // A disk failure stops this node anyway.
    const onChunksRemoved = (owner: FileOwner) => void owedFiles.owe([owner], "removed").catch(noop);
    const versions = (this.versions = new VersionedChanges({ ...options, onChunksRemoved }));
    const mutate: Coordinator["mutate"] = (request, done) =>
      request.bucket.versioning ? versions.mutate(request, done) : coordinator.mutate(request, done);
    const largePuts = new LargePuts({ coordinator, mutate, check, clock });
    const pieces = (this.pieces = new PiecePeers(options));
    const assembler = (this.assembler = new ChunkAssembler({ ...options, pieces }));
    this.fetch = new ChunkFetch({ peers, places, isLocal, assembler });
    this.notices = new KeepNotices({ peers, store, clock, log });
    this.changes = new FileChanges({ ...options, mutate, largePuts, notices: this.notices });
    const needed = (this.needed = new NeededChunks({ coordinator, history, current, clock }));
    this.ownerWalks = new OwnerWalks({ ...options, current: needed, notices: this.notices });
  }
}
