import {
  type CallContext,
  chunkPartition,
  type Clock,
  duplexRoute,
  holds,
  hasTwin,
  invalidArgument,
  type Log,
  may,
  type NodeId,
  nodeId,
  notAllowed,
  QuorumError,
  type Route,
  sameScheme,
  sameShard,
  Semaphore,
  type ServedDuplex,
  unaryRoute,
} from "@quorumfs/core";
import { withinMemoryLimit } from "@quorumfs/platform";
import {
  type AbortUploadRequest,
  type AbortUploadResponse,
  type ChunkHeader,
  ChunkServiceService,
  type CopyChunkRequest,
  type CopyChunkResponse,
  type FindPiecesRequest,
  type FindPiecesResponse,
  type KeepChunksRequest,
  type KeepChunksResponse,
  type ListRunningPutsResponse,
  type ListUploadsRequest,
  type ListUploadsResponse,
  type ReadChunkRequest,
  type ReadChunkResponse,
  type ReceiptKey,
  type StatChunksRequest,
  type StatChunksResponse,
  type WithdrawReceiptRequest,
  type WithdrawReceiptResponse,
  type WriteChunkRequest,
  type WriteChunkResponse,
} from "@quorumfs/proto";
import { ContentProof } from "@quorumfs/security";
import type { ClusterView } from "../../cluster/cluster-view.js";
import { checkQuota } from "../../cluster/quota.js";
import type { ChunkAssembler } from "../../content/pieces/chunk-assembler.js";
import { shardsAtOnce } from "../../content/pieces/chunk-targets.js";
import { applyNotices, type PiecePeers } from "../../content/pieces/piece-peers.js";
import { matchesContent } from "../../content/pieces/piece-search.js";
import type { ChunkTraffic } from "../../observe/chunk-traffic.js";
import type { ChunkKey, FileOwner } from "../../store/chunks/chunk-key.js";
import { type ChunkStore, statChunksMax } from "../../store/chunks/chunk-store.js";
import {
  chunkKeyFromWire,
  ownerFromWire,
  prefixFromWire,
  rangesFromWire,
  uploadFromWire,
  uploadsFromWire,
} from "../../store/chunks/chunk-wire.js";
import type { ChunkContent, ChunkWrite, StoredFragment } from "../../store/chunks/chunk.js";
import type { OwedFiles } from "../../store/chunks/tasks/owed-files.js";
import { queueFullRefusal } from "../../store/chunks/queue-full-refusal.js";
import { checkRanges } from "../../store/chunks/retention/chunk-set.js";
import type { Withdraw } from "../../store/chunks/retention/receipt-issuer.js";
import { callerOf, isFromNode, votingCaller } from "../../vote/replica/caller.js";
import type { ReplicaContext } from "../../vote/replica/replica-context.js";
import { AuditedCaller } from "../audit/audited-caller.js";
import type { FileAudit } from "../audit/file-audit.js";
import type { TaggedReads } from "../files/tagged-reads.js";
import type { ReceiptCheck } from "../large-files/receipt-check.js";
import { ChunkExchange } from "./chunk-exchange.js";
import { ReadCall, type ReadSource } from "./read-call.js";
import { SlowCalls } from "./slow-calls.js";
import { type CallOptions, WriteCall } from "./write-call.js";

/**
 * Limit on concurrent reads. Each buffers up to 768 KiB (3 MiB for the first sixteen): 60 MiB in total.
 */
const readsMax = withinMemoryLimit(32);

/** Beyond this many clients, a longer queue would not serve any of them faster. */
const readsWaitingMax = 4096;

/** Limit on the chunks in all running StatChunks calls. Each result holds a few hundred bytes until it is sent. */
const queriedChunksMax = 4 * statChunksMax;
const queriesWaitingMax = 4096;

const retryAfterMs = 100;

/** A chunk's name says nothing of the version that it belongs to. */
const actionsByUse = {
  read: ["s3:GetObject", "s3:GetObjectVersion"],
  write: ["s3:PutObject"],
  list: ["s3:ListBucketMultipartUploads"],
  abort: ["s3:AbortMultipartUpload"],
} as const;
type Use = keyof typeof actionsByUse;

type BeginWrite = () => Promise<"held" | ChunkWrite>;

export interface ChunkRoutesOptions {
  readonly chunks: ChunkStore;
  readonly context: ReplicaContext;
  readonly view: () => ClusterView;
  readonly clock: Clock;
  readonly traffic: ChunkTraffic;
  readonly audit: FileAudit;
  readonly tagged: Pick<TaggedReads, "mayReadChunk">;
  readonly assembler: Pick<ChunkAssembler, "read" | "copy" | "findShards" | "findPieces">;
  readonly pieces: Pick<PiecePeers, "findHere">;
  readonly receipts: Pick<ReceiptCheck, "withdraw">;
  readonly withdraw: Withdraw;
  readonly listRunningPuts: (holder: NodeId) => ListRunningPutsResponse;
  readonly owedFiles: OwedFiles;
  /** Called when another node asks this one to check whether it has work to do on these chunks. */
  readonly onReview: (chunks: readonly ChunkKey[]) => void;
  readonly log: Log;
}

export interface ChunkRoutes {
  readonly routes: readonly Route[];
  /** Finishes pending calls and ends the ExchangeCalls streams, which would otherwise stay open. Idempotent. */
  drain(): Promise<void>;
}

/** All routes of ChunkService. */
export function chunkRoutes(options: ChunkRoutesOptions): ChunkRoutes {
  const { context, clock, log } = options;
  const service = new ChunkService(options);
  const exchange = new ChunkExchange({ service, clock, log });
  const routes = [
    duplexRoute(ChunkServiceService.writeChunk, (stream, call) => service.writeChunk(stream, call)),
    // This call has one request and many responses. On the wire it is a duplex stream, and serving it as one costs far
    // less per message.
    duplexRoute(ChunkServiceService.readChunk, (stream, call) => service.readChunk(stream, call)),
    unaryRoute(ChunkServiceService.copyChunk, (request, call) => service.copyChunk(request, call)),
    unaryRoute(ChunkServiceService.announceReads, ({ uploads }) => {
      options.chunks.announceReads(uploads.map(uploadFromWire));
      return Promise.resolve({});
    }),
    unaryRoute(ChunkServiceService.statChunks, (request, call) => service.statChunks(request, call)),
    unaryRoute(ChunkServiceService.keepChunks, (request, call) => service.keepChunks([request], call)),
    unaryRoute(ChunkServiceService.findPieces, (request, call) => service.findPieces(request, call)),
    unaryRoute(ChunkServiceService.listUploads, async (request, call) => service.listUploads(request, call)),
    unaryRoute(ChunkServiceService.abortUpload, (request, call) => service.abortUpload(request, call)),
    unaryRoute(ChunkServiceService.listRunningPuts, async (_request, call) =>
      options.listRunningPuts(nodeId(votingCaller(call, context))),
    ),
    duplexRoute(ChunkServiceService.exchangeCalls, (stream, call) => {
      // Throws unless the caller is a DataNode of this cluster.
      votingCaller(call, context);
      exchange.serve(stream, call);
    }),
  ];
  return { routes, drain: () => exchange.drain() };
}

class ChunkService {
  readonly #options: ChunkRoutesOptions;
  readonly #slowCalls: SlowCalls;
  readonly #reads = readLimit();
  /**
   * A separate limit for piece reads. Reads that assemble a chunk wait for them, so a shared limit could deadlock two
   * nodes.
   */
  readonly #pieceReads = readLimit();
  readonly #queries = new Semaphore({
    unitsMax: queriedChunksMax,
    waitingMax: queriesWaitingMax,
    refusal: queueFullRefusal("chunk queries", retryAfterMs),
  });

  constructor(options: ChunkRoutesOptions) {
    this.#options = options;
    this.#slowCalls = new SlowCalls(options.clock);
  }

  writeChunk(stream: ServedDuplex<WriteChunkResponse, WriteChunkRequest>, call: CallContext): void {
    new WriteCall({
      ...this.#callOptions(call),
      stream,
      begin: (key, content, header) => this.#begin(key, content, header, call),
      keyOf: (header) => this.#keyToWrite(header, call),
    });
  }

  /**
   * Once a chunk is coded, its replicas no longer have a copy to compare a second upload with, and a CRC is easy to
   * forge. So where older versions must be immutable, a client's chunk is compared with the shards instead.
   *
   * @param source a chunk with the same bytes, whose file the new one may share
   * @returns "held" if the chunk is stored without its bytes being written: already, here or as shards, or by a link
   */
  #begin(
    key: ChunkKey,
    content: ChunkContent,
    { shortLease, freesSpace }: ChunkHeader,
    call: CallContext,
    source?: ChunkKey,
  ): Promise<"held" | ChunkWrite> {
    const { chunks, context } = this.#options;
    const bucket = context.bucket(key.owner.bucket);
    const mustCompare = bucket?.store && hasTwin(bucket) && !isNodeCall(call);
    const sender = { fromClient: !isFromNode(call), shortLease, freesSpace };
    const write = () => chunks.begin(key, content, call.signal, sender);
    const begin: BeginWrite = source
      ? async () => ((await chunks.link({ source, key, content }, call.signal, sender)) ? "held" : write())
      : write;
    if (!mustCompare) return begin();
    return key.shard ? this.#beginIfNew(key, call, begin) : this.#beginUnlessCoded(key, content, call, begin);
  }

  /** An S3 client can repeat a request id with other bytes, whose shards would take the place of the version's pieces. */
  async #beginIfNew(key: ChunkKey, call: CallContext, begin: BeginWrite): Promise<"held" | ChunkWrite> {
    const { assembler } = this.#options;
    const pieces = await assembler.findPieces({ ...key, shard: undefined }, call.signal);
    if (pieces.some(({ kept, shard }) => kept || !sameScheme(shard, key.shard)))
      throw unavailable("this chunk is stored already; write it as copies");
    return begin();
  }

  async #beginUnlessCoded(
    key: ChunkKey,
    content: ChunkContent,
    call: CallContext,
    begin: BeginWrite,
  ): Promise<"held" | ChunkWrite> {
    const { assembler } = this.#options;
    const shards = await assembler.findShards(key, call.signal);
    // A gateway that gives up on its shards sends copies in their place.
    const existingShard = shards.find(({ kept }) => kept) ?? (isGatewayCall(call) ? undefined : shards[0]);
    if (!existingShard) return begin();
    // Shards that no version names may be incomplete, so they neither stand for the chunk nor give way to other bytes.
    if (!existingShard.kept) throw unavailable("this chunk is being stored as shards; try again");
    if (matchesContent(existingShard, content)) return "held";
    throw invalidArgument("a different chunk is already stored under this upload and index");
  }

  readChunk(stream: ServedDuplex<ReadChunkResponse, ReadChunkRequest>, call: CallContext): void {
    new ReadCall({ ...this.#callOptions(call), stream, sourceOf: (request) => this.#sourceOf(request, call) });
  }

  #callOptions(call: CallContext): CallOptions {
    const { clock, traffic } = this.#options;
    return { signal: call.signal, clock, slowCalls: this.#slowCalls, counts: traffic.of(call) };
  }

  #sourceOf(request: ReadChunkRequest, call: CallContext): ReadSource | Promise<ReadSource> {
    const { chunks, assembler, context } = this.#options;
    const key = chunkKeyFromWire(request);
    const { contentProof } = request;
    // `stored` asks for a piece as this node stores it. Nothing is assembled from other nodes.
    if (request.stored) requireNode(call, context);
    const mayAssemble = !request.stored && !key.shard && context.bucket(key.owner.bucket)?.store !== undefined;
    const read: ReadSource["read"] = (fragmentBytes, options) =>
      mayAssemble
        ? assembler.read(key, request, { fragmentBytes, signal: call.signal })
        : chunks.read(key, request, fragmentBytes, options);
    const reads = request.stored ? this.#pieceReads : this.#reads;
    if (this.#hasAnyRight(call, key.owner, ["read"])) return { reads, mayAssemble, read };
    if (!contentProof) return this.#requireByTags(call, key).then(() => ({ reads, mayAssemble, read }));
    this.#requireAnyRight(call, key.owner, ["read", "write"]);
    return {
      reads,
      mayAssemble,
      read: (...args) => this.#readIfProved({ key, contentProof, call }, () => read(...args)),
    };
  }

  async *#readIfProved(
    { key, contentProof, call }: { readonly key: ChunkKey; readonly contentProof: string; readonly call: CallContext },
    read: () => AsyncIterable<StoredFragment>,
  ): AsyncGenerator<StoredFragment, void, undefined> {
    const proof = new ContentProof();
    for await (const fragment of this.#options.chunks.read(key, { offset: 0, length: 0 })) {
      const isSmall = proof.add(fragment.data);
      fragment.release?.();
      if (!isSmall) break;
    }
    if (!proof.matches(contentProof)) this.#requireAnyRight(call, key.owner, ["read"]);
    yield* read();
  }

  async findPieces({ chunks, withBlocks, review }: FindPiecesRequest, call: CallContext): Promise<FindPiecesResponse> {
    const { pieces, context, onReview } = this.#options;
    votingCaller(call, context);
    const keys = chunks.map(chunkKeyFromWire);
    const response = await pieces.findHere(keys, withBlocks);
    if (review) onReview(keys);
    return response;
  }

  async copyChunk(request: CopyChunkRequest, call: CallContext): Promise<CopyChunkResponse> {
    const { target } = request;
    const source = chunkKeyFromWire(request);
    if (!this.#hasAnyRight(call, source.owner, ["read"])) await this.#requireByTags(call, source);
    if (!target) throw invalidArgument("a copy must have a target");
    const key = this.#keyToWrite(target, call);
    await this.#options.assembler.copy(source, {
      into: (content) => this.#begin(key, content, target, call, source),
      expected: { size: target.size, checksum: target.crc32c },
      signal: call.signal,
    });
    return {};
  }

  async statChunks(request: StatChunksRequest, call: CallContext): Promise<StatChunksResponse> {
    const { signal } = call;
    const { owner, ranges, renew, forVote } = request;
    const { chunks, context } = this.#options;
    // Before it carries out an abort, this node asks only the coordinators that it knows.
    if (forVote && isFromNode(call)) callerOf(call, context);
    const file = ownerFromWire(owner);
    this.#requireAnyRight(call, file, renew ? ["write"] : ["read", "write"]);
    const chunkRanges = rangesFromWire(ranges);
    checkRanges(chunkRanges, statChunksMax);
    const chunkCount = chunkRanges.reduce((sum, { count }) => sum + count, 0);
    const release = this.#queries.tryAcquire(chunkCount, signal) ?? (await this.#queries.acquire(chunkCount, signal));
    try {
      // `renew` extends the upload's lease. `forVote` omits chunks that a new version may not use. `reliedOn` keeps an
      // abort of the upload from deleting the chunks that are reported.
      const statOptions = { renew, forVote, reliedOn: forVote || isFromNode(call) };
      const storedChunks = await chunks.stat(file, chunkRanges, statOptions);
      const states = storedChunks.map((chunk) => ({ size: chunk?.size ?? 0, crc32c: chunk?.checksum ?? 0 }));
      if (!request.withShards) return { chunks: states };
      return { chunks: states, shards: { shards: await chunks.statShards(file, chunkRanges, statOptions) } };
    } finally {
      release();
    }
  }

  async keepChunks(requests: readonly KeepChunksRequest[], call: CallContext): Promise<KeepChunksResponse> {
    const { chunks, context, owedFiles } = this.#options;
    votingCaller(call, context);
    const notices = requests.map(({ owner, version, ranges, adds, check, closed }) => {
      if (!version) throw invalidArgument("a notice must have a version");
      return {
        owner: ownerFromWire(owner),
        version,
        ranges: rangesFromWire(ranges),
        adds,
        check,
        closed: closed && uploadsFromWire(closed),
      };
    });
    await applyNotices(notices, { chunks, owedFiles });
    return {};
  }

  receiptKey(call: CallContext): ReceiptKey {
    const { chunks, context } = this.#options;
    requireNode(call, context);
    return chunks.receipts.keyFor(nodeId(votingCaller(call, context)));
  }

  withdrawReceipt(request: WithdrawReceiptRequest, call: CallContext): WithdrawReceiptResponse {
    const { receipts, context } = this.#options;
    return { unused: receipts.withdraw(nodeId(votingCaller(call, context)), request) };
  }

  listUploads({ owner, after }: ListUploadsRequest, call: CallContext): ListUploadsResponse {
    const prefix = prefixFromWire(owner);
    this.#requireAnyRight(call, prefix, ["list"]);
    return this.#options.chunks.listUploads(prefix, after);
  }

  async abortUpload({ owner, upload }: AbortUploadRequest, call: CallContext): Promise<AbortUploadResponse> {
    const file = ownerFromWire(owner);
    this.#requireAnyRight(call, file, ["abort"]);
    const { chunks, owedFiles, withdraw } = this.#options;
    const result = await chunks.abortUpload(file, uploadFromWire(upload), withdraw);
    // A part that has arrived after the completion has no lease, and no KEEP will follow it.
    if (chunks.owners.isUploadKept(file, upload)) await owedFiles.owe([file], "check", { isRoutine: true });
    return result;
  }

  #hasAnyRight(
    { principal }: CallContext,
    { bucket, path }: FileOwner,
    rights: readonly Use[],
    existing?: "later",
  ): boolean {
    if (principal?.kind === "trusted" || principal?.kind === "datanode") return true;
    const { name, versioning } = this.#options.context.bucket(bucket) ?? {};
    if (name === undefined) return false;
    // Conditions on a file's attributes are checked when the file is committed.
    return rights.some((use) =>
      actionsByUse[use].some(
        (action) =>
          (versioning !== undefined || action !== "s3:GetObjectVersion") &&
          may(principal, { action, bucket: name, path, isPartial: use === "write", existing }),
      ),
    );
  }

  /** For a caller that may not read the chunk's file whatever its tags are. */
  async #requireByTags(call: CallContext, key: ChunkKey): Promise<void> {
    const { context, tagged } = this.#options;
    const bucket = this.#hasAnyRight(call, key.owner, ["read"], "later") && context.bucket(key.owner.bucket);
    if (!bucket || !(await tagged.mayReadChunk(bucket.name, key, call)))
      this.#requireAnyRight(call, key.owner, ["read"]);
  }

  #requireAnyRight(call: CallContext, owner: FileOwner, rights: readonly Use[]): void {
    if (this.#hasAnyRight(call, owner, rights)) return;
    const { bucket, path } = owner;
    const knownBucket = this.#options.context.bucket(bucket);
    if (!knownBucket) throw unavailable(`this DataNode does not know bucket ${bucket} yet`);
    const operation = rights.includes("read") || rights.includes("list") ? "read chunks" : "write chunks";
    this.#options.audit.refused(new AuditedCaller(call), { operation, bucket: knownBucket.name, path });
    throw notAllowed(call.principal, `to ${rights.join(" or ")} these chunks`);
  }

  #keyToWrite(header: ChunkHeader, call: CallContext): ChunkKey {
    const { context } = this.#options;
    const key = chunkKeyFromWire(header);
    this.#requireAnyRight(call, key.owner, ["write"]);
    const bucket = context.bucket(key.owner.bucket);
    if (!bucket) throw unavailable(`this DataNode does not know bucket ${key.owner.bucket} yet`);
    if (bucket.deleting) {
      throw new QuorumError({ code: "not_found", message: `bucket ${key.owner.bucket} is being deleted` });
    }
    if (key.shard && isFromNode(call)) {
      // Any node may accept a shard. It counts only on its assigned node, so other nodes pass it on later.
      requireNode(call, context);
      if (bucket.store) return key;
      throw unavailable(`this DataNode does not know yet that bucket ${key.owner.bucket} has shards`);
    }
    if (!isNodeCall(call)) checkQuota(bucket);
    const layout = context.layout();
    if (!layout) throw unavailable("this DataNode has no layout yet");
    if (key.shard) return this.#checkNewShard(key, header, call);
    if (holdsChunk(context, key.upload, key.index)) return key;
    throw unavailable(`this DataNode is not a replica of this chunk in layout ${layout.number}`);
  }

  /** Admits a shard that is written in place of its chunk's copies. */
  #checkNewShard(key: ChunkKey, { whole }: ChunkHeader, call: CallContext): ChunkKey {
    const { self } = this.#options.context;
    const view = this.#options.view();
    // No holder can check parity, since it sees only its own shard.
    if (!isGatewayCall(call)) throw notAllowed(call.principal, "to write shards");
    if (!whole) throw invalidArgument("a shard must come with the size and checksums of its chunk");
    const bucket = view.buckets.get(key.owner.bucket);
    const locations = (bucket && shardsAtOnce(view, bucket, { ...key, bytes: whole.size })) ?? [];
    if (locations.some(({ node, shard }) => node === self && sameShard(shard, key.shard))) return key;
    throw unavailable("this DataNode does not expect this shard; write the chunk as copies");
  }
}

/** Whether this node is among the replicas of a chunk, by the newest layout. */
export function holdsChunk(context: ReplicaContext, upload: Uint8Array, index: number): boolean {
  const layout = context.layout();
  return holds(layout, context.self, chunkPartition(layout, upload, index));
}

/** Allows only DataNodes, on routes that clients may also call. */
function requireNode(call: CallContext, context: ReplicaContext): void {
  if (!isNodeCall(call)) throw notAllowed(call.principal, "to handle shards");
  votingCaller(call, context);
}

/**
 * Whether the caller is a DataNode. Unlike with {@link isFromNode}, a caller with an access key cannot claim to be one.
 */
function isNodeCall(call: CallContext): boolean {
  return isFromNode(call) && (call.principal?.kind === "trusted" || call.principal?.kind === "datanode");
}

/** Without TLS, no caller proves who it is, and each has the rights of a gateway. */
function isGatewayCall({ principal }: CallContext): boolean {
  return principal?.kind === "gateway" || principal?.kind === "trusted";
}

function readLimit(): Semaphore {
  const refusal = queueFullRefusal("chunk reads", retryAfterMs);
  return new Semaphore({ unitsMax: readsMax, waitingMax: readsWaitingMax, refusal });
}

function unavailable(message: string): QuorumError {
  return new QuorumError({ code: "unavailable", message, details: { mayHaveRun: false } });
}
